"""The connection to a Ray cluster (https://docs.ray.io), and tasks on its machines."""

import os
import re
import sys
from collections.abc import Callable, Iterator
from concurrent.futures import Future
from contextlib import contextmanager
from functools import partial
from logging import ERROR
from subprocess import CalledProcessError, TimeoutExpired, run
from typing import Any, NamedTuple

import ray
from ray.exceptions import OutOfMemoryError, RayError, RayTaskError
from ray.util.scheduling_strategies import NodeAffinitySchedulingStrategy

from paxiom.impl.interruptions import OUT_OF_MEMORY, Exhausted
from paxiom.impl.runtime.imports import safe_path_options
from paxiom.model_check.base.errors import UserError
from paxiom.model_check.explore.interrupts import keeping_signals
from paxiom.model_check.explore.workers.loading import (
    NotSentError,
    file_digests,
    installed_user_packages,
)
from paxiom.model_check.semantics.purity.calls import describe_error

CONNECT_TIMEOUT = 20.0  # seconds
PROBLEMS = {  # by a pattern in Ray's error
    "AuthenticationError|InvalidAuthToken|Unauthenticated": (
        "cannot authenticate this machine: copy the output of 'ray get-auth-token' on the head "
        "node to ~/.ray/auth_token here, and give RAY_AUTH_MODE the value that it has there"
    ),
    "Version mismatch": (
        "has another version of Ray or of Python: install the same versions on all machines, and "
        "restart Ray there"
    ),
    "No node info found": (
        "has no node on this machine: run paxiom on one of its nodes, or first join it "
        "with 'ray start --address ADDRESS --num-cpus 0'"
    ),
}

Machine = dict[str, Any]


@contextmanager
def connected(address: str | None) -> Iterator[None]:
    """Connect to a Ray cluster, unless already connected. Without an address, start one here."""
    if ray.is_initialized():
        yield
        return
    os.environ.setdefault("RAY_USAGE_STATS_ENABLED", "0")
    require_reachable(address)
    with keeping_signals():
        ray.init(
            address or "local", log_to_driver=False, logging_level=ERROR, include_dashboard=False
        )
    try:
        yield
    finally:
        ray.shutdown()


def require_reachable(address: str | None) -> None:
    """Raise UserError, with a remedy, if this process could not connect to a cluster.

    The address is probed in a subprocess with a timeout, because Ray would retry for minutes.
    """
    if not address or ray.is_initialized():
        return
    os.environ.setdefault("RAY_USAGE_STATS_ENABLED", "0")
    probe = [sys.executable, *safe_path_options("ray"), "-c", f"import ray; ray.init({address!r})"]
    # By default, Ray looks for a node on this machine for a minute before it says there is none.
    variables = os.environ | {"RAY_gcs_server_request_timeout_seconds": "5"}
    try:
        run(probe, env=variables, timeout=CONNECT_TIMEOUT, check=True, capture_output=True)  # noqa: S603 - runs our own interpreter
    except (CalledProcessError, TimeoutExpired) as error:
        output = (error.stderr or b"").decode(errors="replace").strip()
        for pattern, problem in PROBLEMS.items():
            if re.search(pattern, output):
                raise UserError(f"the Ray cluster at {address} {problem}") from None
        has_reason = output and isinstance(error, CalledProcessError)
        reason = f" ({output.splitlines()[-1]})" if has_reason else ""
        raise UserError(
            f"no Ray cluster answers at {address}{reason}; on the head node, 'ray start --head' "
            "prints the address, whose port must be open to this machine"
        ) from None


def machines() -> list[Machine]:
    """Return the machines that are alive and offer CPUs."""
    nodes: list[Machine] = ray.nodes()
    usable = [node for node in nodes if node["Alive"] and node["Resources"].get("CPU")]
    if not usable:
        raise UserError("the Ray cluster has no machine with a CPU: add one with 'ray start'")
    return usable


def placed_on(machine: Machine) -> dict[str, Any]:
    """Return Ray's options for a task or an actor that runs on this machine, however busy it is."""
    strategy = NodeAffinitySchedulingStrategy(machine["NodeID"], soft=False)
    return {"num_cpus": 0, "scheduling_strategy": strategy}


def require_same_files() -> None:
    """Raise UserError if a machine has another version of paxiom or of a package of the user's."""
    packages = ["paxiom", *installed_user_packages()]
    task = ray.remote(file_digests)
    answers = [
        (machine, task.options(**placed_on(machine)).remote(packages)) for machine in machines()
    ]
    ours = file_digests(packages)
    remedy = "install the same code on all machines, and restart Ray there"
    for machine, answer in answers:
        where = f"the machine {machine['NodeManagerAddress']}"
        try:
            theirs = ray.get(answer)
        except RayTaskError as error:
            raise UserError(
                f"{where} cannot compare its files with yours. If its paxiom is missing or old, "
                f"{remedy}\n  {describe_error(error.cause)}"
            ) from error.cause
        except RayError:  # the machine was just lost
            continue
        if changed := sorted(name for name in ours if theirs.get(name) != ours[name]):
            raise UserError(f"{where} lacks your version of {changed[0]}: {remedy}")


class TaskPool(NamedTuple):
    """The number of cores of each machine, and a function that starts a task on one of them."""

    cores: list[int]
    submit: Callable[..., Future[Any]]


@contextmanager
def tasks(function: Callable[..., Any], address: str | None) -> Iterator[TaskPool]:
    """Yield a pool whose tasks run ``function`` on the cluster at ``address``.

    Ray retries a task whose machine is lost. A future fails with the exception that ``function``
    raised, with Exhausted if Ray has killed the task to free memory, or with UserError if Ray gives
    up for another reason. Tasks that are still running at the end are killed.
    """
    with connected(address):
        require_same_files()
        remote = ray.remote(function)
        unfinished: dict[Future[Any], Any] = {}  # Ray's reference to each task

        def finish(future: Future[Any], done: Future[Any]) -> None:
            del unfinished[future]
            if error := done.exception():
                future.set_exception(_own_error(error))
            else:
                future.set_result(done.result())

        def submit(*arguments: object) -> Future[Any]:
            future = Future[Any]()
            future.set_running_or_notify_cancel()
            unfinished[future] = remote.remote(*arguments)
            unfinished[future].future().add_done_callback(partial(finish, future))
            return future

        try:
            cores = [max(1, int(machine["Resources"]["CPU"])) for machine in machines()]
            yield TaskPool(cores, submit)
        finally:
            for reference in unfinished.copy().values():
                ray.cancel(reference, force=True)


@contextmanager
def actors(kind: type, *arguments: object) -> Iterator[list[Callable[..., Any]]]:
    """Create a callable object on each machine, and yield functions that call these objects.

    A call waits for its result. It raises NotSentError if the object has been lost.
    """
    remote = ray.remote(kind)
    handles = [remote.options(**placed_on(machine)).remote(*arguments) for machine in machines()]

    def call(handle: Any, *arguments: object) -> Any:
        try:
            return ray.get(handle.__call__.remote(*arguments))
        except RayTaskError as error:
            raise error.cause from None
        except RayError as error:
            raise NotSentError(describe_error(error)) from None

    try:
        yield [partial(call, handle) for handle in handles]
    finally:
        for handle in handles:
            ray.kill(handle)


def _own_error(error: BaseException) -> BaseException:
    """Return what a task has raised, without Ray's traceback; or else say why it has no result."""
    if isinstance(error, RayTaskError):
        cause: BaseException = error.cause
        return cause
    if isinstance(error, OutOfMemoryError):
        return Exhausted(OUT_OF_MEMORY)
    return UserError(
        f"the cluster could not finish a task ({type(error).__name__}): check its machines with "
        "'ray status', and set --max-memory if they ran out of memory"
    )
