"""Advice for a user who has changed a protocol: what a verdict on the variant does not show.

A *variant* is the user's subclass of a built-in protocol. It may keep every *guarantee*, such as
agreement, and yet break a *rule*: a property that only states how our implementation works. A
*waiver* is the option that leaves out such a rule, or the check of refinement or liveness.
"""

import shlex
from collections.abc import Iterable
from functools import partial

from paxiom.model_check.base.command_line import flags
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.source import layers
from paxiom.model_check.parameters.options import (
    LIVENESS,
    REFINEMENT,
    REQUIRED,
    option_values,
    parse_options,
)
from paxiom.model_check.parameters.rows import suite_of
from paxiom.model_check.protocols import MODELS
from paxiom.model_check.protocols.mutant import built_in_base
from paxiom.model_check.refinement.facts import WATCHED
from paxiom.model_check.report.report import Report
from paxiom.model_check.semantics.purity.user_code import module_of
from paxiom.model_check.targets.lookup import find
from paxiom.model_check.targets.target import Target

NO_REFINEMENT = f"--no-{REFINEMENT}"
NO_LIVENESS = f"--no-{LIVENESS}"
MAY_BE_SAFE = "may be safe"  # the label of a row


def variant_in(model: Model) -> type | None:
    """Return the user's subclass of a built-in protocol that a model runs, if any."""
    kinds = map(type, layers(model.protocol))
    return next((kind for kind in kinds if _is_users(kind) and built_in_base(kind)), None)


def _is_users(definition: object) -> bool:
    return not module_of(definition).startswith("paxiom.")


def waiver(model: Model, violated: str | None, *, is_mutant: bool = False) -> str:
    """Return the option that leaves out a property which a safe variant may violate, or "".

    With ``is_mutant``, the class was given with ``--mutant``, and may be one of paxiom's own.
    """
    if violated is None or not (is_mutant or variant_in(model)):
        return ""
    if model.refinement:
        from paxiom.model_check.refinement.refinement import refines  # noqa: PLC0415 - the logic

        system = model.refinement.scope.system
        if system.module.startswith("paxiom.") and violated in (refines(system), WATCHED):
            return NO_REFINEMENT
    if any(prop.name == violated and prop.is_implementation_rule for prop in model.all_properties):
        return flags({"without": violated})
    return ""


def with_waivers(report: Report, waivers: Iterable[str]) -> Report:
    """Say that a variant has broken only rules that these options leave out, if there are any."""
    options = " ".join(dict.fromkeys(filter(None, waivers)))
    if not options:
        return report
    rows = [(label, text) for label, text in report.overview if label != MAY_BE_SAFE]
    note = (
        "The variant breaks a rule of paxiom's implementation, not a guarantee, so it may still be "
        "safe. But the harm that a rule prevents may need larger bounds, so read the trace first."
    )
    advice = f"To check the other properties, run paxiom check with:\n  {options}"
    snippet = f"{report.snippet}\n{advice}".lstrip()
    return report.replace(overview=((MAY_BE_SAFE, note), *rows), snippet=snippet)


def with_suite_advice(report: Report, target: Target, model: Model) -> Report:
    """Point from a variant's HOLDS in one configuration to the suite of its model."""
    variant = target.mutant.protocol if target.mutant else variant_in(model)
    if report.verdict is not Verdict.HOLDS or variant is None or not _is_users(variant):
        return report
    if isinstance(target.source, Model) and _is_built_in(model):
        target = Target.of(partial(find(model.name).function(), protocol=variant))
    advice = "Declare more with @paxiom.suite."
    if suite_of(target.source):
        command = target.command("--suite", options=_options_beside_suite(target))
        advice = f"Check the model's whole suite:\n  {command or 'suite=True'}"
    return report.with_snippet(f"For a variant, these bounds are weak evidence. {advice}")


def _is_built_in(model: Model) -> bool:
    return model.name in MODELS and not any(
        _is_users(prop.predicate) for prop in model.all_properties
    )


def _options_beside_suite(target: Target) -> list[str]:
    """Return the given options that the suite needs, because it does not choose their values."""
    options = target.options()
    words = {arg.partition("=")[0] for row in suite_of(target.source) for arg in row.args}
    kept = {}
    for option, value in parse_options(target.label, options, target.args).items():
        is_chosen = any(option.is_spelled(word.removeprefix("--")) for word in words)
        if option.default is REQUIRED or not is_chosen:
            kept[option] = value
    return shlex.split(flags(option_values(kept)))
