"""Test suites as JUnit XML, following the schema of Jenkins's xunit plugin (junit-10.xsd).

A case with the outcome UNKNOWN is reported as an error, so that no dashboard counts it as passed.
Non-printable characters, including those that XML forbids, are escaped.
"""

from collections.abc import Sequence
from xml.etree import ElementTree as ET

from paxiom.model_check.model.json_values import plain_lines
from paxiom.model_check.view.reports.suites import Case, CaseOutcome, Suite

TAGS = {CaseOutcome.FAILED: "failure", CaseOutcome.UNKNOWN: "error", CaseOutcome.SKIPPED: "skipped"}
COUNT_ATTRIBUTES = {
    "failures": CaseOutcome.FAILED,
    "errors": CaseOutcome.UNKNOWN,
    "skipped": CaseOutcome.SKIPPED,
}


def junit(suites: Sequence[Suite]) -> bytes:
    """Return the suites as a JUnit XML document."""
    root = ET.Element("testsuites", name="paxiom")
    for suite in suites:
        _add_suite(root, suite)
    for name in ("tests", "failures", "errors"):
        root.set(name, str(sum(int(each.get(name, 0)) for each in root)))
    root.set("time", f"{sum(each.seconds for each in suites):.3f}")
    ET.indent(root)
    content: bytes = ET.tostring(root, encoding="utf-8", xml_declaration=True)
    return content + b"\n"


def _add_suite(root: ET.Element, suite: Suite) -> None:
    element = ET.SubElement(
        root, "testsuite", name=plain_lines(suite.name), tests=str(len(suite.cases))
    )
    for name, outcome in COUNT_ATTRIBUTES.items():
        element.set(name, str(len(suite.with_outcome(outcome))))
    element.set("time", f"{suite.seconds:.3f}")
    properties = ET.SubElement(element, "properties")
    for name, value in suite.metadata.items():
        ET.SubElement(properties, "property", name=plain_lines(name), value=plain_lines(value))
    for case in suite.cases:
        _add_case(element, suite, case)
    if suite.warnings:
        lines = [f"warning: {each}" for each in suite.warnings]
        ET.SubElement(element, "system-out").text = plain_lines("\n".join(lines))


def _add_case(parent: ET.Element, suite: Suite, case: Case) -> None:
    element = ET.SubElement(
        parent, "testcase", name=plain_lines(case.name), classname=plain_lines(suite.name)
    )
    if case.seconds is not None:
        element.set("time", f"{case.seconds:.3f}")
    if tag := TAGS.get(case.outcome):
        message = f"{case.verdict}: {case.description}" if case.description else case.verdict
        child = ET.SubElement(
            element, tag, type=plain_lines(case.verdict), message=plain_lines(message)
        )
        child.text = plain_lines(case.detail)
