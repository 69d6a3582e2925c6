"""An output file may be a mount point, another user's file, or any name of a descriptor."""

import errno
import os
import stat
import subprocess
import sys
from pathlib import Path

import pytest

from paxiom.model_check.base import files
from paxiom.model_check.base.files import FileError, is_stream, require_writable, write_file
from support.helpers.mounts import after_mounting, failing, refuse_new_files

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="needs the devices of Linux")

FILE = Path("file")
OLD = "the old text"
OWNER = 1234
STRANGER = 4321
PRELUDE = f"from {files.__name__} import *; import resource\n"


@pytest.fixture(autouse=True)
def old_file(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    FILE.write_text(OLD)


def contents():
    return {path.name: path.read_text() for path in Path().iterdir()}


def python(code):
    return sys.executable, "-P", "-c", PRELUDE + code


def in_shell(script, code):
    """Run a script in which "$@" runs this Python code."""
    command = ["/bin/sh", "-c", script, "sh", *python(code)]
    return subprocess.run(command, capture_output=True, text=True, check=False)  # noqa: S603


def seem_foreign(monkeypatch):
    """Make the file seem to have another owner and group."""
    fields = list(FILE.stat())
    fields[stat.ST_UID] = OWNER
    fields[stat.ST_GID] = OWNER + 1
    monkeypatch.setattr(files, "_writable_status", lambda _: os.stat_result(fields))


# --- in place ----------------------------------------------------------------------------------


@pytest.mark.parametrize("text", ["", "short", "longer than the old text"])
@pytest.mark.parametrize("number", [errno.EBUSY, errno.EPERM], ids=["mount", "sticky"])
def test_a_file_that_cannot_be_replaced_is_written_in_place(monkeypatch, number, text):
    monkeypatch.setattr(Path, "replace", failing(number))

    write_file(FILE, text)

    assert contents() == {"file": text}


@pytest.mark.parametrize("number", [errno.EROFS, errno.EACCES])
def test_only_an_old_file_is_writable_in_a_directory_that_is_not(monkeypatch, number):
    refuse_new_files(monkeypatch, Path(), number)

    require_writable(FILE)
    write_file(FILE, "new")

    with pytest.raises(FileError, match=os.strerror(number)):
        require_writable(Path("other"))
    with pytest.raises(FileError, match=os.strerror(number)):
        write_file(Path("other"), "new")
    assert contents() == {"file": "new"}


def test_all_hard_links_get_the_new_content():
    Path("link").hardlink_to(FILE)

    write_file(FILE, "new")

    assert contents() == {"file": "new", "link": "new"}


@pytest.mark.parametrize("number", [errno.ENOSPC, errno.EDQUOT, errno.EIO])
def test_a_failing_disk_is_no_reason_to_write_in_place(monkeypatch, number):
    monkeypatch.setattr(Path, "replace", failing(number))

    with pytest.raises(FileError, match=os.strerror(number)):
        write_file(FILE, "new")
    assert contents() == {"file": OLD}


@pytest.mark.parametrize("size", [100, 100_000], ids=["buffered", "direct"])
def test_a_file_that_cannot_grow_in_place_keeps_its_content(size):
    Path("link").hardlink_to(FILE)
    limit = "resource.setrlimit(resource.RLIMIT_FSIZE, (50, 50))"

    ran = in_shell('"$@"', f"{limit}; write_file(Path('file'), 'x' * {size})")

    assert "cannot write file: File too large" in ran.stderr
    assert contents() == {"file": OLD, "link": OLD}


@pytest.mark.thorough
@pytest.mark.parametrize("target", ["disk/file", "file"], ids=["replaced", "mounted"])
def test_a_full_disk_leaves_the_old_content(target):
    script = (
        "mkdir disk; mount -t tmpfs -o size=8k none disk; cp file disk; mount -B disk/file file"
    )
    code = f"try: write_file(Path('{target}'), 'x' * 100_000)\nfinally: print(open('file').read())"
    command = after_mounting(script, python(code))

    ran = subprocess.run(command, capture_output=True, text=True, check=False)  # noqa: S603

    assert "No space left on device" in ran.stderr
    assert ran.stdout == f"{OLD}\n"


# --- owners ------------------------------------------------------------------------------------


def test_the_new_file_gets_its_owner_before_its_content(monkeypatch):
    calls = []
    seem_foreign(monkeypatch)
    monkeypatch.setattr(os, "fchown", lambda file, *ids: calls.append((os.fstat(file), ids)))

    write_file(FILE, "x" * 1_000_000)

    [(status, ids)] = calls
    assert (status.st_ino, status.st_size, ids) == (FILE.stat().st_ino, 0, (OWNER, OWNER + 1))


@pytest.mark.parametrize("number", [errno.EPERM, errno.EINVAL, errno.ENOTSUP])
def test_a_file_whose_owner_cannot_be_set_is_written_in_place(monkeypatch, number):
    inode = FILE.stat().st_ino
    seem_foreign(monkeypatch)
    monkeypatch.setattr(os, "fchown", failing(number))

    write_file(FILE, "new")

    assert (contents(), FILE.stat().st_ino) == ({"file": "new"}, inode)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("user", "directory_mode"),
    [(0, 0o755), (STRANGER, 0o777), (STRANGER, 0o1777), (STRANGER, 0o755)],
    ids=["root", "shared directory", "sticky directory", "foreign directory"],
)
def test_another_users_file_keeps_its_owner(user, directory_mode):
    Path().chmod(directory_mode)
    # Only root may pass through the directories above this one.
    become = f"os.chroot('.'); os.setgid({user}); os.setuid({user})"
    FILE.chmod(0o622)
    if in_shell('"$@"', f"os.chown('file', {OWNER}, {OWNER + 1}); {become}").returncode:
        pytest.skip("needs the privilege to act as other users")

    ran = in_shell(
        '"$@"', f"{become}; require_writable(Path('file')); write_file(Path('file'), 'new')"
    )

    status = FILE.stat()
    assert (ran.stderr, contents()) == ("", {"file": "new"})
    assert (status.st_uid, status.st_gid, status.st_mode & 0o777) == (OWNER, OWNER + 1, 0o622)


# --- descriptors -------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("name", "redirection"),
    [
        ("/dev/fd/1", "> file"),
        ("-", "> file"),
        ("/proc/self/fd/1", "> file"),
        ("link", "> file"),
        ("file", "> file"),
        ("/dev/fd/1", "| cat > file"),
        ("link", "| cat > file"),
    ],
)
def test_any_name_of_standard_output_is_written_in_order(name, redirection):
    Path("link").symlink_to("/dev/stdout")

    ran = in_shell(
        f'unset PYTHONUNBUFFERED; "$@" {redirection}',
        f"print(1); require_writable(Path('{name}')); write_file(Path('{name}'), '2\\n'); print(3)",
    )

    assert (ran.stderr, FILE.read_text()) == ("", "1\n2\n3\n")


def test_the_file_of_standard_error_is_written_in_order():
    code = "sys.stderr.write('1'); write_file(Path('file'), '2'); sys.stderr.write('3')"

    in_shell('"$@" 2> file', code)

    assert FILE.read_text() == "123"


@pytest.mark.parametrize("name", ["/dev/fd/{}", "/proc/self/fd/{}", "link"])
@pytest.mark.parametrize(("mode", "kept"), [("wb", ""), ("ab", OLD)])
def test_another_descriptor_loses_nothing(name, mode, kept):
    with FILE.open(mode, buffering=0) as file:
        Path("link").symlink_to(f"/dev/fd/{file.fileno()}")
        path = Path(name.format(file.fileno()))
        file.write(b"1")
        require_writable(path)
        write_file(path, "2")
        file.write(b"3")

        assert is_stream(path)
    assert FILE.read_text() == f"{kept}123"


def test_the_descriptor_of_another_process_is_appended_to():
    with (
        FILE.open("a") as log,
        subprocess.Popen(["/bin/cat"], stdin=subprocess.PIPE, stdout=log) as other,
    ):
        write_file(Path(f"/proc/{other.pid}/fd/1"), "1")
        other.communicate(b"2")

    assert FILE.read_text() == f"{OLD}12"


def test_a_file_that_is_merely_open_is_replaced():
    with FILE.open("a"):
        write_file(FILE, "new")

    assert contents() == {"file": "new"}


def test_a_descriptor_for_reading_is_refused():
    with FILE.open() as file, pytest.raises(FileError, match="Bad file descriptor"):
        require_writable(Path(f"/dev/fd/{file.fileno()}"))


@pytest.mark.parametrize("name", ["/dev/fd/999", "/proc/self/fd/999", "/dev/fd/x"])
def test_a_closed_descriptor_is_refused(name):
    with pytest.raises(FileError, match="No such file"):
        require_writable(Path(name))
    with pytest.raises(FileError, match="No such file"):
        write_file(Path(name), "new")


@pytest.mark.parametrize(
    ("name", "script"), [("file", '"$@" >&- 2>&-'), ("/dev/stderr", '"$@" >&- 2> file')]
)
def test_closed_standard_output_is_no_obstacle(name, script):
    ran = in_shell(script, f"write_file(Path('{name}'), 'new')")

    assert (ran.returncode, contents()) == (0, {"file": "new"})


# --- the test before a search ------------------------------------------------------------------


def test_the_test_changes_nothing_and_waits_for_no_reader():
    os.mkfifo("pipe")
    before = FILE.stat()

    for name in ("file", "missing", "pipe", os.devnull):
        require_writable(Path(name))

    assert {path.name for path in Path().iterdir()} == {"file", "pipe"}
    assert (FILE.stat(), FILE.stat().st_mtime_ns) == (before, before.st_mtime_ns)


@pytest.mark.parametrize(
    ("target", "cause"), [("no/file", "No such file"), ("link", "Too many levels")]
)
def test_a_link_that_leads_nowhere_is_refused(target, cause):
    Path("link").symlink_to(target)

    with pytest.raises(FileError, match=cause):
        require_writable(Path("link"))
