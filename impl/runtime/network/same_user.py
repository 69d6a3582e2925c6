"""Without TLS, a node admits only the processes of the user who runs it.

Every user of a machine can connect to a loopback port, but only one can read a node's data
directory. So at each start, a node writes a random *secret* there. The *dialer*, which is a client
or another node, must show that it has read the secret:

    dialer                                    node
      Hello                               ->
                                          <-  Challenge(directory, node's nonce)
      Proof(dialer's nonce, digest)       ->
                                          <-  Proof(dialer's nonce, digest), Welcome

Tor's control port authenticates in much the same way (SAFECOOKIE). The challenge says where the
secret is, so a dialer needs no option, no variable and no home directory.

While a node is down, another user may listen on its port. That listener gains nothing:

- The secret is never sent. A digest is an HMAC of both nonces, and of the role of its sender.
- The digest also covers both addresses of the connection, so a real node rejects one that was
  relayed. No proxy can therefore stand between the two ends.
- The dialer accepts only a secret that belongs to its own user and is private, so the listener
  cannot name a file of its own.
- The dialer sends nothing but its Hello and its proof until the node has sent a proof too.

A node with ``--insecure`` is *open*: it admits everybody. Another user could run one at the
loopback address that a client dials, so the client asks for the proof there too, unless it is
insecure itself. An open node therefore keeps a secret as well, and challenges those who ask.
"""

import hmac
import logging
import os
import shlex
import stat
from collections.abc import Callable
from contextlib import suppress
from errno import EIO, ELOOP, EMFILE, ENFILE
from functools import partial
from pathlib import Path
from secrets import token_bytes

from paxiom.impl.runtime.disk.data_dir import RefusedError
from paxiom.impl.runtime.disk.disk import naming
from paxiom.impl.runtime.disk.errors import explain
from paxiom.impl.runtime.encoding.codec import Codec
from paxiom.impl.runtime.messages import Challenge, Proof, Refusal, Welcome
from paxiom.impl.runtime.network.frames import CLOSED, Connection, ignore

log = logging.getLogger("paxiom")

SECRET_FILE = "secret"  # noqa: S105 - the name of a file
MAGIC = b"paxiom secret\n"  # so that a listener cannot have some other file used as the key
RANDOM_BYTES = 32  # in a secret, and in a nonce
ROOT = 0  # its user ID
REMEDY = (
    "use --certificates, or trust everybody: give --insecure to all nodes and clients (in Python, "
    "insecure=True)"
)
RELAYED = f"the connection passes through a proxy or a tunnel. To allow that, {REMEDY}"
RESTART = (
    "Restart the node, which writes a new secret. If its journal was restored too, first read "
    '"Restore a backup" in docs/cluster/operations.md'
)
CHANGED = (
    "the file with that node's secret has changed since the node started, as by a restore from a "
    f"backup. {RESTART}"
)
UNPROVEN = "the listener there does not prove that it is a node of this user"
NO_PROOF = f"{UNPROVEN}. It may be another user's. If you mean to reach it, {REMEDY}"
NO_CHALLENGE = (
    f"{UNPROVEN}. It may be another user's, run an older paxiom, or be a peer that was started "
    f"with --insecure. Start all nodes as one user and without that option, or {REMEDY}"
)
NO_ANSWER = f"{CLOSED} without an answer: if the node there uses TLS, give --certificates"

CODEC = Codec(Challenge, Proof, Refusal, Welcome)
decode_first_reply = CODEC.decoder(Challenge | Refusal | Welcome)
decode_second_reply = CODEC.decoder(Proof | Refusal)
decode_proof = CODEC.decoder(Proof)


class InvalidSecretError(PermissionError):
    """A file can be opened, but is not a secret that only this user can read."""


class ExposedSecretError(InvalidSecretError):
    """A file is a real secret of this user, but its mode lets others use it."""


class Secret:
    """The secret of the node whose data is in ``directory``, and its end of the handshake."""

    def __init__(self, directory: Path, *, is_open: bool = False) -> None:
        self.directory = directory.resolve()
        self.is_open = is_open
        self.key = MAGIC + token_bytes(RANDOM_BYTES)

    def publish(self) -> None:
        """Write the secret for this user's processes. Unless the node is open, that must succeed.

        Raises:
            RefusedError: The secret cannot be written, or would not be private.
        """
        file = self.directory / SECRET_FILE
        try:
            file.unlink(missing_ok=True)  # a restored file may have another owner or mode
            with naming(file), open(file, "xb", opener=partial(os.open, mode=0o600)) as stream:
                stream.write(self.key)
            read_secret(self.directory)  # some file systems ignore owners and modes
        except InvalidSecretError as error:
            problem = f"the node cannot keep a secret in {file} ({error})"
            advice = (
                f", which it needs to tell its user from others. Use another directory, or {REMEDY}"
            )
        except OSError as error:
            problem = explain(error, self.directory)
            advice = ""
        else:
            return
        if not self.is_open:
            raise RefusedError(problem + advice)
        log.warning("%s. Without a secret, the node can give its clients no proof", problem)

    def is_published(self) -> bool:
        """Return whether the file still has the key that this node holds."""
        try:
            return hmac.compare_digest(read_secret(self.directory), self.key)
        except OSError:
            return False

    def challenge(self, connection: Connection, admit: Callable[[], object]) -> None:
        """Ask a dialer for its proof, and call ``admit`` if that is right."""
        nonce = token_bytes(RANDOM_BYTES)
        connection.receive = partial(self._on_proof, connection, admit, nonce)
        connection.send(CODEC.encode(Challenge(os.fsencode(self.directory), nonce, self.is_open)))

    def _on_proof(
        self, connection: Connection, admit: Callable[[], object], nonce: bytes, payload: bytes
    ) -> None:
        proof = decode_proof(payload)
        own, remote = _addresses(connection)
        digest = partial(_digest, self.key, nonce, proof.nonce, own, remote)
        if hmac.compare_digest(proof.digest, digest("dialer")):
            connection.send(CODEC.encode(Proof(proof.nonce, digest("node"))))
            admit()
        else:
            connection.send(CODEC.encode(Refusal(RELAYED if self.is_published() else CHANGED)))
            connection.close()


class Dialer:
    """The dialer's end of the handshake. Afterwards, ``receive`` gets the node's messages.

    If ``needs_proof`` is set, a node that sends no challenge is rejected, and is not believed
    either. ``on_private`` is called once a node that is not open has proved that it runs as this
    user. ``has_failed`` says whether the connection has ended for want of a proof.
    """

    def __init__(
        self,
        connection: Connection,
        receive: Callable[[bytes], object],
        *,
        needs_proof: bool,
        on_private: Callable[[], object] = ignore,
    ) -> None:
        self.connection = connection
        self.receive = receive
        self.needs_proof = needs_proof
        self.on_private = on_private
        self.has_failed = False

    def greet(self, hello: bytes) -> None:
        """Begin the handshake."""
        self.connection.receive = self._on_first_reply
        if not self.connection.transport.get_extra_info("ssl_object"):
            self.connection.reason = NO_ANSWER
        self.connection.send(hello)

    def _on_first_reply(self, payload: bytes) -> None:
        self.connection.reason = CLOSED
        reply = decode_first_reply(payload)
        if isinstance(reply, Challenge):
            self._answer(reply)
        elif self.needs_proof:
            self._fail(_quoted(reply) if isinstance(reply, Refusal) else NO_CHALLENGE)
        else:
            self.connection.receive = self.receive
            self.receive(payload)

    def _answer(self, challenge: Challenge) -> None:
        directory = Path(os.fsdecode(challenge.directory))
        try:
            key = read_secret(directory)
        except OSError as error:
            self._fail(_explain_secret(error, directory, is_open=challenge.is_open))
            return
        nonce = token_bytes(RANDOM_BYTES)
        own, remote = _addresses(self.connection)
        digest = partial(_digest, key, challenge.nonce, nonce, remote, own)
        self.connection.receive = partial(self._on_second_reply, challenge, digest("node"))
        self.connection.send(CODEC.encode(Proof(nonce, digest("dialer"))))

    def _on_second_reply(self, challenge: Challenge, expected: bytes, payload: bytes) -> None:
        reply = decode_second_reply(payload)
        if isinstance(reply, Refusal):
            self._fail(reply.reason if reply.reason in (RELAYED, CHANGED) else _quoted(reply))
        elif hmac.compare_digest(reply.digest, expected):
            self.connection.receive = self.receive
            if not challenge.is_open:
                self.on_private()
        else:
            self._fail(f"{UNPROVEN}: its proof is wrong. Find out which program has that port")

    def _fail(self, reason: str) -> None:
        self.has_failed = True
        self.connection.close(reason)


def read_secret(directory: Path) -> bytes:
    """Return the secret in a directory, or raise OSError unless only this user can read it."""
    # A stranger may have chosen the directory, and put a link or a named pipe there.
    file = os.open(directory / SECRET_FILE, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK)
    try:
        status = os.fstat(file)
        if status.st_uid != os.geteuid():
            raise InvalidSecretError("it belongs to another user")
        key = os.read(file, len(MAGIC) + RANDOM_BYTES) if stat.S_ISREG(status.st_mode) else b""
    finally:
        os.close(file)
    if not key.startswith(MAGIC) or len(key) < len(MAGIC) + RANDOM_BYTES:
        raise InvalidSecretError("it is not the secret of a node")
    # This comes last, so that nobody is told to change the mode of some other file.
    if status.st_mode & (stat.S_IRWXG | stat.S_IRWXO):
        raise ExposedSecretError("it is open to other users")
    return key


def _explain_secret(error: OSError, directory: Path, *, is_open: bool) -> str:
    """Return why a dialer cannot use the secret in ``directory``, and the remedy.

    A stranger may have chosen the directory. So its name is quoted, and is part of a command only
    if no stranger can put a link to another file there.
    """
    file = str(directory / SECRET_FILE)
    cause = "it is a link" if error.errno == ELOOP else error.strerror or str(error)
    problem = f"that node's secret, {file!r}, cannot be used ({cause})"
    owner = _owner(directory)
    if error.errno in (EMFILE, ENFILE, EIO):  # these say nothing about the node
        return problem
    if isinstance(error, ExposedSecretError) and owner in (os.geteuid(), ROOT):
        command = shlex.join(["chmod", "600", file if file.isprintable() else "FILE"])
        return (
            f"{problem}. Run `{command}`. If somebody may have read it, also restart the node, "
            "which writes a new secret"
        )
    if owner == os.geteuid() and not os.access(directory, os.X_OK, effective_ids=True):
        return f"{problem}, because its owner may not enter the directory. Give that the mode 700"
    if owner == os.geteuid():
        return (
            f"{problem}, although the directory is this user's. A restore or a clean-up under a "
            f"running node does that, and so does a start with sudo. {RESTART}"
        )
    no_access = (
        f"that node admits only the user who runs it, and this process has no access to its secret "
        f"in {str(directory)!r} ({cause}). Run as that user, on its machine, or {REMEDY}"
    )
    message = NO_PROOF if is_open else no_access
    if isinstance(error, FileNotFoundError) and owner is None:
        message += (
            ". But if the node's directory was moved or deleted while it ran, restart the node, "
            "with --data where its data is now"
        )
    return message


def _owner(directory: Path) -> int | None:
    """Return who owns a directory, unless it is missing, or not resolved as that of a node is."""
    with suppress(OSError):
        if directory.resolve() == directory and directory.is_dir():
            return directory.stat().st_uid
    return None


def _quoted(refusal: Refusal) -> str:
    """Return the words of a listener that has given no proof, marked as its own."""
    return f"{UNPROVEN}, and refuses the connection with the words {refusal.reason!r}"


def _addresses(connection: Connection) -> tuple[str, str]:
    """Return the IP address and port of this end of a connection, and those of the other end."""
    own = connection.transport.get_extra_info("sockname")
    remote = connection.transport.get_extra_info("peername")
    return f"{own[0]}:{own[1]}", f"{remote[0]}:{remote[1]}"


def _digest(
    key: bytes,
    node_nonce: bytes,
    dialer_nonce: bytes,
    node_address: str,
    dialer_address: str,
    sender: str,
) -> bytes:
    transcript = sender, node_nonce, dialer_nonce, node_address, dialer_address
    return hmac.digest(key, CODEC.encode(transcript), "sha256")
