"""The commands of ``paxiom``; the module of a command is imported when it is called."""

import sys
from collections.abc import Sequence

from cyclopts import App, CycloptsError, Parameter, UnusedCliTokensError

from paxiom.model_check.cli.exit_codes import INTERRUPTED, SUCCESS, USAGE
from paxiom.model_check.cli.output import say
from paxiom.model_check.model.model import UserError
from paxiom.model_check.model.options import UnknownOptionError, suggestion
from paxiom.model_check.traces.format import own_version
from paxiom.model_check.view.reports.github import refusal

COMMANDS = {
    "check": "Visit every state of a model, and check its properties.",
    "simulate": "Walk through a model at random, when it has too many states to visit.",
    "explore": "Step through a model in the browser.",
    "tour": "Show what a model does, in one run.",
    "models": "List the built-in models and their options.",
    "bugs": "List mutants, or show the counterexample of one.",
    "claims": "Judge what is said about consensus, and show why.",
    "why": "Explain a rule of a protocol by what goes wrong without it.",
    "prove": "Prove specs for any number of nodes.",
    "verify": "Verify that code refines a spec, and that the spec is safe.",
    "compare": "Compare the protocols: delays, messages, faults tolerated.",
    "quorums": "Compare quorum systems: which intersect, how many nodes each can lose.",
    "generals": "Ask whether Byzantine generals can agree, whatever traitors say.",
    "chaos": "Run a replicated service while things go wrong, and judge what clients see.",
    "histories": "Decide whether recorded histories are linearizable.",
    "flp": "Show why no protocol without a coin or a clock always decides.",
    "trace": "Show a saved counterexample, or convert it to another format.",
    "replay": "Replay a saved counterexample on the current model.",
    "shrink": "Find the smallest bounds that show a saved counterexample.",
    "graph": "Draw all states of a small model.",
    "run": "Run a replicated service.",
    "call": "Call a running service.",
    "member": "Add, remove or replace a node of a running service.",
    "recover": "Let one node go on alone when most are lost for good.",
    "status": "Show how the nodes of a running service are.",
}

HELP = ("-h", "--help")
OPTIONS = (*HELP, "--version")
CLUSTER = "--cluster"

app = App(
    name="paxiom",
    help="Model-check consensus protocols written in plain Python.",
    help_epilogue="Exit codes, unless a command lists its own: 0 success, 1 a property is "
    "violated, 2 the command or the model is wrong, 3 the search is incomplete, 130 interrupted, "
    "70 a bug in paxiom.",
    group_parameters="Options",
    help_flags=HELP,
    version=lambda: f"paxiom {own_version()}",
    default_parameter=Parameter(
        negative=(), show_default=lambda value: getattr(value, "value", value) or None
    ),
    suppress_keyboard_interrupt=False,
)
for number, (name, summary) in enumerate(COMMANDS.items()):
    app.command(f"{__package__}.commands.{name}:{name}", help=summary, sort_key=number)


def run(words: Sequence[str]) -> int:
    """Run a command and return its exit code."""
    words = _with_address(words)
    try:
        command, rest = _find_command(words)
        code = app(words, exit_on_error=False, print_error=False, result_action="return_value")
        if command and not set(HELP).isdisjoint(rest):
            _show_options_of_model(command, rest[0])
    except (CycloptsError, UserError) as error:
        message = _describe(error, words)
        say(f"error: {message}")
        if "--github" in words:
            sys.stderr.write(f"{refusal(message)}\n")
        return USAGE
    except KeyboardInterrupt:
        say("interrupted")
        return INTERRUPTED
    except RecursionError:
        say("error: a value of this model is nested too deeply to be written")
        return USAGE
    return code if isinstance(code, int) else SUCCESS


def _with_address(words: Sequence[str]) -> Sequence[str]:
    """Give --cluster an empty address if it has none."""
    at = words.index(CLUSTER) + 1 if CLUSTER in words else 0
    if at and (at == len(words) or words[at].startswith("-")):
        return [*words[:at], "", *words[at:]]
    return words


def _find_command(words: Sequence[str]) -> tuple[App | None, Sequence[str]]:
    """Find the command in ``words``, if any, and what follows it."""
    _, apps, rest = app.parse_commands(words)
    if len(apps) > 1:
        apps[1].help, apps[1].help_epilogue = None, ""  # the docstring of the command has both
        return apps[1], rest
    if rest and rest[0] not in OPTIONS:
        hint = suggestion(rest[0], [*COMMANDS, *OPTIONS])
        raise UserError(f"no command {rest[0]!r}{hint}; paxiom -h lists them")
    return None, rest


def _describe(error: Exception, words: Sequence[str]) -> str:
    """Return the message of an error as part of a line."""
    if isinstance(error, UnknownOptionError):  # perhaps a misspelt option of the command itself
        options = app[words[0]].assemble_argument_collection()
        return error.describe(name for option in options for name in option.names)
    if isinstance(error, UnusedCliTokensError) and error.unused_tokens:
        return f"unexpected argument {error.unused_tokens[0]!r}"
    text = str(error)
    return text[:1].lower() + text[1:] if isinstance(error, CycloptsError) else text


def _show_options_of_model(command: App, target: str) -> None:
    """Add the options of a model to the help of a command that takes one: check paxos -h."""
    if target not in HELP and command.assemble_argument_collection()[0].name == "MODEL":
        from paxiom.model_check.cli.model_options import show_model  # noqa: PLC0415 - rarely needed

        show_model(target)
