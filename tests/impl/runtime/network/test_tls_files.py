"""A TLS file that cannot be used is refused with its name and the cause."""

from pathlib import Path

import pytest
from cryptography.hazmat.primitives import serialization

from paxiom.impl.runtime.disk.data_dir import RefusedError
from paxiom.impl.runtime.network.addresses import FILES, Certificates
from support.cluster.in_process import issue_certificates


@pytest.fixture
def directory(tmp_path: Path) -> Path:
    issue_certificates(tmp_path, "n1", "n2")
    return tmp_path / "n1"


def refusal(directory: Path) -> str:
    with pytest.raises(RefusedError) as refused:
        Certificates(directory)
    return str(refused.value)


@pytest.mark.parametrize("name", FILES)
@pytest.mark.parametrize("kept", [0, 100])
def test_a_truncated_file_is_named(directory: Path, name: str, kept: int) -> None:
    file = directory / name
    file.write_bytes(file.read_bytes()[:kept])

    assert refusal(directory).startswith(f"{file} is not a complete ")


@pytest.mark.parametrize("name", FILES)
def test_a_missing_file_is_named(directory: Path, name: str) -> None:
    (directory / name).unlink()

    assert f"cannot read {name}: No such file" in refusal(directory)


@pytest.mark.parametrize("form", ["PKCS8", "TraditionalOpenSSL"])
def test_an_encrypted_key_is_refused_without_a_prompt(directory: Path, form: str) -> None:
    file = directory / "key.pem"
    key = serialization.load_pem_private_key(file.read_bytes(), None)
    encryption = serialization.BestAvailableEncryption(b"secret")
    key_format = getattr(serialization.PrivateFormat, form)
    file.write_bytes(key.private_bytes(serialization.Encoding.PEM, key_format, encryption))

    assert refusal(directory).startswith(f"{file} is encrypted")


def test_the_key_of_another_node_is_named(directory: Path) -> None:
    file = (directory.parent / "n2/key.pem").replace(directory / "key.pem")

    assert refusal(directory).startswith(f"{file} is not the key of the certificate")
