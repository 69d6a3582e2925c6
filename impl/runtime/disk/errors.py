"""What the operator is told when the system refuses a file of a data directory."""

import os
import pwd
import shlex
import stat
from errno import EIO
from pathlib import Path

READ_WRITE = stat.S_IRUSR | stat.S_IWUSR


def explain(error: OSError, *directories: Path) -> str:
    """Return the file and the cause of an error in one of ``directories``, and any remedy."""
    file = Path(error.filename or directories[0]).absolute()
    if isinstance(error, NotADirectoryError):
        file = _nearest_existing(file)
    problem = f"{file} cannot be used: {error.strerror or error}"
    if error.errno == EIO:
        return f"{problem}. Its disk has failed"
    if isinstance(error, PermissionError):
        return problem + _advice_on_access(file, [path.resolve() for path in directories])
    return problem


def _advice_on_access(file: Path, directories: list[Path]) -> str:
    """Return the sentences that say what denies access to ``file``, if an owner or a mode does."""
    obstacle = _nearest_existing(file.resolve())
    if obstacle.is_file() and _is_usable(obstacle):  # so it could not be removed or replaced
        obstacle = obstacle.parent
    if _is_usable(obstacle):
        return ""
    status = obstacle.stat()
    if status.st_uid == os.geteuid():
        command = shlex.join(["chmod", "u+rwX", str(obstacle)])
        return f". {obstacle} has mode {stat.S_IMODE(status.st_mode):03o}: run `{command}`"
    owner = _user_name(status.st_uid)
    user = _user_name(os.geteuid())
    cause = f". {obstacle} belongs to the user {owner}, and this process runs as {user}"
    if any(map(obstacle.is_relative_to, directories)):
        command = shlex.join(["sudo", "chown", "-R", user, *map(str, directories)])
        return (
            f"{cause}. A start or an init as another user, as with sudo, does that. If --data is "
            f"right, and {user} is meant to run the node, run `{command}`"
        )
    # A directory above the data, such as /var/lib, must keep its owner.
    if not os.access(obstacle, os.X_OK, effective_ids=True):
        return f"{cause}. Check --data, or allow {user} to enter that directory"
    command = shlex.join(["sudo", "install", "-d", "-o", user, "NEW_DIRECTORY"])
    return f"{cause}. Give --data a directory that {user} may write, such as one from `{command}`"


def _nearest_existing(file: Path) -> Path:
    """Return ``file``, or the last directory on the way to it that this process can see."""
    return next(path for path in (file, *file.parents) if path.exists())


def _is_usable(path: Path) -> bool:
    """Return whether ``path`` is this user's, with a mode that allows all that a node does."""
    status = path.stat()
    needed = stat.S_IRWXU if path.is_dir() else READ_WRITE
    return status.st_uid == os.geteuid() and status.st_mode & needed == needed


def _user_name(uid: int) -> str:
    try:
        return pwd.getpwuid(uid).pw_name
    except KeyError:  # as in many containers
        return str(uid)
