"""The folders in stored/ are unchanged, and have a file in each format that paxiom writes today.

Users keep traces, baselines and data directories for years, and every later release must open them.
A test that writes a file and reads it back cannot show that: it still passes when the writer and
the reader change together. So stored/ has a folder for each release, with files that this release
wrote, and the models and services that they belong to. The folders have the same names in them, so
that each test runs on all. 0.2.0/how_written.py is the script that wrote that folder.

Never edit these files, and never write them again. If one no longer opens, fix paxiom. To change a
format:

1. Increase its version, and keep reading the old one.
2. Write files of the new version into a new folder of stored/, named for the next release.
3. Append their sums, in stored/: ``find FOLDER -type f | sort | xargs sha256sum >> SHA256SUMS``.
4. Add the folder to ``RELEASES`` in support/helpers/stored.py. Open each new kind of file in
   test_stored_files.py or test_stored_directories.py, in a test that is marked with ``since``.
"""

import re

import pytest

from paxiom.impl.runtime.disk import data_dir, journal
from paxiom.model_check.adapters.processes import processes
from paxiom.model_check.report import baseline
from paxiom.model_check.traces import format as trace_format
from support.helpers.stored import RELEASES, STORED, checksums, load

ADD_A_FOLDER = "no stored file has this version: add a folder, as the top of this file describes"


def test_no_stored_file_has_been_written_again() -> None:
    lines = (STORED / "SHA256SUMS").read_text().splitlines()
    listed = {name: checksum for checksum, name in map(str.split, lines)}
    found = checksums(STORED)
    del found["SHA256SUMS"]

    assert len(listed) == len(lines), "a file is listed twice"
    assert found == listed
    assert {name.partition("/")[0] for name in listed} == set(RELEASES)


@pytest.mark.parametrize(
    ("pattern", "key", "version"),
    [
        pytest.param("*/trace_*.json", "version", trace_format.VERSION, id="trace"),
        pytest.param("*/baseline_*.json", "version", baseline.VERSION, id="baseline"),
        pytest.param("*/*/*/owner.json", "format", data_dir.FORMAT, id="disk"),
    ],
)
def test_a_file_of_the_current_version_is_stored(pattern: str, key: str, version: int) -> None:
    assert version in {load(file)[key] for file in STORED.glob(pattern)}, ADD_A_FOLDER


def test_a_journal_of_the_current_version_is_stored() -> None:
    journals = [file.read_bytes() for file in STORED.glob("*/*/*/journal")]

    assert any(content.startswith(journal.FORMAT) for content in journals), ADD_A_FOLDER


def test_a_program_of_the_current_node_protocol_is_stored() -> None:
    programs = "".join(file.read_text() for file in STORED.glob("*/node.py"))

    assert str(processes.VERSION) in re.findall(r'"protocol": (\d+)', programs), ADD_A_FOLDER
