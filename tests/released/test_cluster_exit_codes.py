"""The commands that talk to a cluster keep the exit codes of every release.

The list of public facts has the other exit codes. These need a running node.
"""

import asyncio
from collections.abc import Callable
from pathlib import Path

from paxiom.impl.names import node_ids
from support.cluster.in_process import configs, running, with_short_timeouts
from support.helpers.command import Run


def test_call_status_and_member(paxiom: Run, tmp_path: Path) -> None:
    first, second = configs(tmp_path, 2)
    pair = with_short_timeouts(node_ids(2))

    async def code(*words: str, timeout: str = "60") -> int:  # noqa: ASYNC109 - of the command
        options = "--endpoints", first.listen, "--timeout", timeout
        return (await asyncio.to_thread(paxiom, "cluster", *words, *options)).code

    async def repeat(is_done: Callable[[int], bool], *words: str) -> int:
        """Repeat a command whose result may depend on the load of the machine."""
        async with asyncio.timeout(60):
            while not is_done(found := await code(*words, timeout="0.3")):
                pass
        return found

    async def run() -> None:
        assert await code("call", "Get('x')") == await code("status") == 2  # nobody answers
        async with running(pair, first):
            assert await code("status") == 1  # a node is down
            assert await repeat(lambda found: found != 2, "call", "Put('x', '1')") == 3
            async with running(pair, second):
                assert await code("call", "Put('x', '1')") == 0
                assert await code("call", "Put('x', '2')", "--stale") == 1  # it is rejected
                assert await repeat(lambda found: found == 0, "status") == 0
                assert await code("member", "remove", "n9") == 2
                assert await code("member", "remove", "n2") == 0

    asyncio.run(run())
