"""Three processes share the guarded lock: python examples/lock_service/service.py DIRECTORY.

Each takes the lock three times, and dies with it the last time. They all append to log.jsonl in the
directory, which must be new. This file stands for your system, and does not use paxiom.
"""

import json
import os
import sys
import time
from argparse import ArgumentParser
from contextlib import suppress
from multiprocessing import Process
from pathlib import Path

LEASE = 3600  # after this many seconds, a lock is stale


class Client:
    """One process. Each action returns what the process does next.

    A client logs after it has taken the lock, but before it gives a lock up or removes one. The
    lines of the shared log are thus in the order of their system calls.
    """

    def __init__(self, directory: Path, name: str, *, has_bug: bool) -> None:
        self.directory = directory
        self.name = name
        self.has_bug = has_bug

    def acquire(self) -> str:
        """Try to create the lock."""
        if not create(self.directory / "lock"):
            return "guard"
        self.log("acquire")
        return "holding"

    def release(self) -> str:
        """Remove the client's own lock."""
        self.log("release")
        delete(self.directory / "lock")
        return "acquire"

    def die(self) -> str:
        """Leave the lock behind, and backdate it so that nobody has to wait for the lease."""
        self.log("die")
        with suppress(FileNotFoundError):
            os.utime(self.directory / "lock", (0, 0))
        return "dead"

    def guard(self) -> str:
        """Try to create the guard."""
        return "inspect" if create(self.directory / "guard") else "acquire"

    def inspect(self) -> str:
        """Read the age of the lock."""
        try:
            is_stale = time.time() - (self.directory / "lock").stat().st_mtime > LEASE
        except FileNotFoundError:
            is_stale = self.has_bug  # the seeded bug: another client may create it at any moment
        return "remove" if is_stale else "unguard"

    def remove(self) -> str:
        """Remove the lock of a dead client."""
        self.log("remove")
        delete(self.directory / "lock")
        return "unguard"

    def unguard(self) -> str:
        """Remove the guard."""
        delete(self.directory / "guard")
        return "acquire"

    def log(self, event: str) -> None:
        """Append one line, in one write."""
        line = {"client": self.name, "event": event, "time": round(time.time(), 3)}
        with (self.directory / "log.jsonl").open("a") as file:
            file.write(json.dumps(line) + "\n")

    def run(self) -> None:
        """Compete for the lock, in whatever order the operating system chooses."""
        for finish in self.release, self.release, self.die:
            pc = "acquire"
            while pc != "holding":
                time.sleep(0.001)
                pc = getattr(self, pc)()
            time.sleep(0.003)  # the work that needs the lock
            finish()

    def obey(self) -> None:
        """Take each action that a line of the input names, and print what comes next."""
        for line in sys.stdin:
            pc = getattr(self, line.strip())()
            print(pc, flush=True)
            if pc == "dead":
                return


def create(path: Path) -> bool:
    """Create a directory; return False if it exists."""
    try:
        path.mkdir()
    except FileExistsError:
        return False
    return True


def delete(path: Path) -> None:
    """Remove a directory, if it exists."""
    with suppress(FileNotFoundError):
        path.rmdir()


def main() -> None:
    """Run the three clients, or one that a test controls."""
    parser = ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path)
    parser.add_argument("--bug", action="store_true", help="take an absent lock for a stale one")
    parser.add_argument("--obey", metavar="NAME", help="be one client, and read its actions")
    options = parser.parse_args()
    if options.obey:
        Client(options.directory, options.obey, has_bug=options.bug).obey()
    elif create(options.directory):
        for name in "n1", "n2", "n3":  # Python waits for them before it exits
            Process(target=Client(options.directory, name, has_bug=options.bug).run).start()
    else:
        parser.error(f"{options.directory} exists: name a new directory")


if __name__ == "__main__":
    main()
