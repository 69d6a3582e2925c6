"""A report as JUnit XML, following the schema of Jenkins's xunit plugin (junit-10.xsd).

Non-printable characters, including those that XML forbids, are escaped.
"""

from collections.abc import Iterator
from xml.etree import ElementTree as ET

from msgspec import structs

from paxiom.model_check.base.json_values import plain_lines
from paxiom.model_check.base.layout import BULLET
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.report.report import Report

TOTALS = {"tests": "testcase", "failures": "*/failure", "errors": "*/error", "skipped": "*/skipped"}


def suites(report: Report) -> Iterator[Report]:
    """Flatten a report into reports whose parts have no parts. The first has the warnings."""
    cases = tuple(part for part in report.parts if not part.parts)
    has_own_claim = bool(cases or report.suite) or not report.parts
    if has_own_claim:
        yield report.replace(parts=cases)
    warnings = () if has_own_claim else report.warnings
    for part in report.parts:
        if part.parts:
            yield from suites(part.replace(name=f"{report.name}: {part.name}", warnings=warnings))
            warnings = ()


def metadata(report: Report) -> dict[str, str]:
    """Return the verdict, the rows and the counts of a report, by name."""
    rows: dict[str, list[str]] = {"verdict": [report.verdict.name]}
    name = "note"
    for label, text in (*report.overview, *report.details):
        name = label or name  # a row without a label continues the one before
        rows.setdefault(name, []).append(text.removeprefix(BULLET))
    if report.stopped:
        rows["stopped"] = [report.stopped]
    if report.location:
        rows["source"] = [f"{report.location.file}:{report.location.line}"]
    counts = structs.asdict(report.counts) if report.counts else {}
    numbers = {field: str(value) for field, value in counts.items() if not isinstance(value, dict)}
    return {label: "; ".join(texts) for label, texts in rows.items()} | numbers


def junit(report: Report) -> bytes:
    """Return a document with a test case for each property, proof obligation and axiom."""
    root = ET.Element("testsuites", name="paxiom", time=f"{report.seconds:.3f}")
    root.extend([_suite(suite) for suite in suites(report)])
    for name in ("tests", "failures", "errors"):
        root.set(name, str(len(root.findall(f"*/{TOTALS[name]}"))))
    ET.indent(root)
    content: bytes = ET.tostring(root, encoding="utf-8", xml_declaration=True)
    return content + b"\n"


def _suite(suite: Report) -> ET.Element:
    element = ET.Element("testsuite", name=plain_lines(suite.name), time=f"{suite.seconds:.3f}")
    properties = ET.SubElement(element, "properties")
    for name, value in metadata(suite).items():
        ET.SubElement(properties, "property", name=plain_lines(name), value=plain_lines(value))
    element.extend([_case(suite, part) for part in suite.parts or (suite,)])
    for name, path in TOTALS.items():
        element.set(name, str(len(element.findall(path))))
    if suite.warnings:
        text = "\n".join(f"warning: {warning}" for warning in suite.warnings)
        ET.SubElement(element, "system-out").text = plain_lines(text)
    return element


def _case(suite: Report, case: Report) -> ET.Element:
    """Return the test case for one claim.

    If the whole suite is INCOMPLETE, an undecided claim is an error, so that no dashboard counts it
    as a success. If another claim has failed, the undecided one is only skipped.
    """
    names = {"name": plain_lines(case.name), "classname": plain_lines(suite.name)}
    element = ET.Element("testcase", names, time=f"{case.seconds:.3f}")
    if case:
        return element
    if case.verdict is not Verdict.INCOMPLETE:
        tag = "failure"
    elif suite.verdict is Verdict.INCOMPLETE:
        tag = "error"
    else:
        tag = "skipped"
    message = ": ".join(filter(None, (case.verdict.name, case.summary, case.description)))
    problem = ET.SubElement(element, tag, type=case.verdict.name, message=plain_lines(message))
    if tag != "skipped":
        problem.text = plain_lines(str(case if case.overview else suite))
    return element
