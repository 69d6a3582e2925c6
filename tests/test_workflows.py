"""The workflows of this repository."""

import pytest
import yaml

from support.helpers.checkout import SOURCE

WORKFLOWS = sorted((SOURCE / ".github" / "workflows").glob("*.yml"))
NODE = {"uses": "actions/setup-node@v7", "with": {"node-version": 26}}


@pytest.mark.parametrize("workflow", WORKFLOWS, ids=lambda path: path.name)
def test_every_job_sets_up_the_same_node(workflow):
    jobs = yaml.safe_load(workflow.read_text())["jobs"]
    own = {name: job for name, job in jobs.items() if "steps" in job}  # others call a workflow

    assert own
    assert [name for name, job in own.items() if NODE not in job["steps"]] == []
