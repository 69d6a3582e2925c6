"""Which seeded bugs the suite of etcd's raft library finds; it needs Go.

The bugs are model-written, without sight of the suite. benchmarks/README.md has the results.
"""

import argparse
from collections.abc import Callable
from functools import partial
from pathlib import Path

from paxiom import Report
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.model.selection import Selection
from paxiom.model_check.parameters.rows import SuiteRow, suite_of
from paxiom.model_check.report.acceptance import concluded
from paxiom.model_check.suites.check import check_suite
from paxiom.model_check.targets.load import import_file
from paxiom.model_check.targets.target import Target

EXAMPLE = Path(__file__).parents[1] / "examples/existing_code/etcd_raft/model.py"

# For each bug: a file of the library, a pattern in it, and the replacement.
BUGS: dict[str, tuple[str, str, str]] = {
    # Votes
    # A vote is not written to disk unless the term or the commit index changes with it.
    "lone-vote-unsaved": ("node.go", r" && a\.Vote == \S+", ""),
    # A node forgets its vote when it restarts or changes role within a term.
    "same-term-clears-vote": ("raft.go", r"(r\.Term) != (term)\b", r"\1 <= \2"),
    # A voter accepts any log that is as long as its own, even one that ends in an older term.
    "longer-log-wins": ("log.go", r"term == \S+ && (?=lasti)", ""),
    # A candidate still counts the answers that it collected in its earlier elections.
    "tally-kept": ("raft.go", r"\S+ResetVotes\S+(?=\s+\S+Visit)", ""),
    # Log repair
    # A follower takes its own entry for the leader's if its own has a later term.
    "later-term-matches": ("log.go", r"(return t) ==", r"\1 >="),
    # The storage keeps the first conflicting entry when it replaces the end of a log.
    "truncate-one-late": ("storage.go", r"\[:offset(?=\])", r"\g<0>+1"),
    # A follower skips the consistency check for an append that carries no entries.
    "empty-append-unchecked": ("log.go", r"l\.matchTerm\(index", r"len(ents) == 0 || \g<0>"),
    # Commits
    # A follower adopts the commit index of an append even if the entries stop short of it.
    "append-commit-uncapped": ("log.go", r"min\((committed), \w+\)", r"\1"),
    # A leader commits an entry that is one copy short of a majority.
    "minority-commits": ("quorum/majority.go", r"(pos :=) n .*", r"\1 n/2 + 1"),
    # A leader that is elected again trusts what its followers acknowledged in its earlier term.
    "match-kept": ("raft.go", r"(Match: +)0", r"\1pr.Match"),
    # A leader counts entries towards a commit as soon as it has sent them.
    "sent-counts-as-acked": ("tracker/tracker.go", r"(Index\(pr\.)Match", r"\1Next - 1"),
    # Stale messages
    # A candidate counts a vote that arrives late from an earlier term.
    "old-vote-counted": ("raft.go", r"< r\.Term(?=:)", r"\g<0> && m.Type != pb.MsgVoteResp"),
    # A leader believes an answer to an append of an earlier term.
    "old-ack-counted": ("raft.go", r"< r\.Term(?=:)", r"\g<0> && m.Type != pb.MsgAppResp"),
    # A follower that receives entries it already has drops everything after them.
    "repeat-append-truncates": ("log.go", r"ci == 0:", r"\g<0> l.append(ents...)"),
    # A late message moves a follower's commit index backwards.
    "commit-goes-back": ("log.go", r"(committed) < (tocommit)", r"\1 != \2"),
}
# The same for each feature, by the option that turns the feature on.
FEATURE_BUGS: dict[str, dict[str, tuple[str, str, str]]] = {
    "--snapshots": {
        # A follower whose log is merely long enough skips the snapshot and commits its own tail.
        "snapshot-skipped-by-length": (
            "raft.go",
            r"matchTerm\((s\.Metadata\.Index), [^)]*\)",
            r"lastIndex() >= \1",
        ),
        # A snapshot takes the term of the newest entry, so its receiver looks too up to date.
        "snapshot-term-from-tail": (
            "storage.go",
            r"\[i-offset\](\.Term\n)",
            r"[ms.lastIndex()-offset]\1",
        ),
        # The transport's report that a snapshot was sent counts as the follower's acknowledgment.
        "snapshot-report-as-ack": (
            "raft.go",
            r"!m\.Reject \{",
            r"\g<0> pr.MaybeUpdate(pr.PendingSnapshot);",
        ),
    },
    "--changes": {
        # A learner does not record its vote, so one promoted unawares can vote twice in a term.
        "learner-vote-unrecorded": ("raft.go", r"(== pb\.MsgVote) \{", r"\1 && !r.isLearner {"),
        # Half of an even group may commit, which can miss a majority of the previous group.
        "half-commits-in-even-group": ("quorum/majority.go", r"(pos := ).*", r"\1n / 2"),
        # Only a demoted leader refuses proposals, so a removed one appends and panics.
        "removed-leader-proposes": ("raft.go", r"r\.prs\.Progress\[r\.id\] == nil", r"r.isLearner"),
    },
    "--reads": {
        # Heartbeat replies are counted by number, so a learner can vouch for a deposed leader.
        "read-acks-count-learners": (
            "raft.go",
            r"(r\.prs\.Voters)\.VoteResult(\(.*\)) != \S+",
            r"len\2 <= len(\1[0])/2",
        ),
        # Unconfirmed reads outlive the term and get their old index when the node leads again.
        "reads-survive-term": ("raft.go", r"r\.readOnly = .*", r""),
        # A lagging follower lowers the leader's read index to its own commit index.
        "follower-clamps-read-index": (
            "raft.go",
            r"(ReadState\{Index: )(m\.Index)",
            r"\1min(\2, r.raftLog.committed)",
        ),
    },
}


def finding(bug: str, is_chosen: Callable[[SuiteRow], bool], without: list[str]) -> Report:
    """Check the library with a bug in some rows of the suite."""
    example = import_file(EXAMPLE)
    for bugs in (BUGS, *FEATURE_BUGS.values()):
        example.BUGS.update(bugs)
    rows = [*filter(is_chosen, suite_of(example.model))]
    target = Target.of(partial(example.model, bug=bug))
    select = partial(Selection.of, without=without)
    # With the defaults, the rows of the refinement would get credit for what the invariants find.
    return concluded(check_suite(target, rows, select, Options(workers=1), adds_defaults=False))


def summary(report: Report) -> str:
    """Return the violation, or else the verdict."""
    return report.summary if report.violated else report.verdict.name


def may_have(option: str, row: SuiteRow) -> bool:
    """Whether a row turns a feature on, or may draw it."""
    may_draw = "--draws" in row.text and option.replace("--", "--no-") not in row.args
    return may_draw or option in row.args


def is_plain(row: SuiteRow) -> bool:
    """Whether a row has neither a feature nor the refinement."""
    return not any(may_have(option, row) for option in FEATURE_BUGS) and not is_refining(row)


def is_refining(row: SuiteRow) -> bool:
    """Whether a row checks the refinement."""
    return "--refinement" in row.args


def main() -> None:
    """Print the rows of both tables. The library's own violation of one rule does not count."""
    parser = argparse.ArgumentParser(description=__doc__)
    features = {bug: option for option, bugs in FEATURE_BUGS.items() for bug in bugs}
    parser.add_argument("bugs", nargs="*", default=[*BUGS, *features], help="only these")
    for bug in parser.parse_args().bugs:
        if bug in features:
            report = finding(bug, partial(may_have, features[bug]), without=[])
            row = report.suite and report.suite.failed
            print(f"| `{bug}` | {summary(report)} | {row or ''} |", flush=True)
        else:
            plain = finding(bug, is_plain, without=["next above match"])
            refined = finding(bug, is_refining, without=[])
            print(f"| `{bug}` | {summary(plain)} | {summary(refined)} |", flush=True)


if __name__ == "__main__":
    main()
