"""Data opens after a service has moved, or its classes have been renamed."""

import asyncio
import re
import shlex
import signal
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from paxiom import RefusedError, connect, init_cluster, serve
from paxiom.impl.runtime import upgrade
from paxiom.impl.runtime.deploy import presets
from paxiom.model_check.targets.load import import_file
from support.cluster.in_process import free_addresses, with_short_timeouts
from support.cluster.one_node import TIMEOUT, OneNode
from support.helpers.command import Run, refused

BANK = """
from dataclasses import dataclass
from enum import Enum

class Tier(Enum):
    BASIC = 1
    GOLD = 2

@dataclass(frozen=True)
class Account:
    cents: int
    tier: Tier

class Bank:
    initial = ()

    def apply(self, state: tuple[Account, ...], cents: int) -> tuple[tuple[Account, ...], str]:
        state = (*state, Account(cents, Tier.GOLD))
        return state, " ".join(f"{account.cents} {account.tier.name}" for account in state)
"""
ALL_RENAMED = {"Bank": "Vault", "Account": "Wallet", "Tier": "Level"}


def renamed_source(names: dict[str, str]) -> str:
    return re.sub(r"\w+", lambda word: names.get(word[0], word[0]), BANK)


def test_the_refusal_shows_the_options_that_open_the_data(tmp_path: Path) -> None:
    node = OneNode(tmp_path)
    (tmp_path / "bank.py").write_text(BANK)
    (tmp_path / "vault.py").write_text(renamed_source(ALL_RENAMED))
    node.init("bank.py:Bank")
    with node.running("bank.py:Bank", end=signal.SIGINT):
        assert node.call("5") == "'5 GOLD'"
    before = node.files()

    error = refused(node.run("start", "vault.py:Vault", "--upgrade"))

    assert node.files() == before
    (options,) = re.findall(r"give each node (.*?), or upgrade=True", error)
    with node.running("vault.py:Vault", *shlex.split(options)):
        assert node.call("6") == "'5 GOLD 6 GOLD'"
    with node.running("vault.py:Vault"):  # after kill -9, and without the options
        assert node.call("7") == "'5 GOLD 6 GOLD 7 GOLD'"


class Versions:
    """Runs versions of the bank on one directory, which has one account of 5 cents."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.data = folder / "data"
        (self.address,) = free_addresses(1)
        bank = self.service("bank.py", BANK)
        init_cluster(bank, name="n1", peers={"n1": self.address}, data=self.data)
        assert self.deposit(bank) == "5 GOLD"

    def service(self, file: str, source: str, name: str = "Bank") -> Any:
        (self.folder / file).write_text(source)
        return getattr(import_file(self.folder / file), name)

    def deposit(self, service: Any, **options: Any) -> Any:
        async def run() -> Any:
            async with (
                serve(service, name="n1", peers={"n1": self.address}, data=self.data, **options),
                connect(service, self.address, timeout=TIMEOUT) as bank,
            ):
                return await bank.call(5)

        return asyncio.run(run())

    def refusal(self, service: Any, **options: Any) -> str:
        before = {file: file.read_bytes() for file in self.data.iterdir()}
        with pytest.raises(RefusedError) as raised:
            self.deposit(service, **options)
        assert {file: file.read_bytes() for file in self.data.iterdir()} == before
        return str(raised.value)


@pytest.fixture
def versions(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Versions:
    quick = replace(presets.RAFT, timing=with_short_timeouts().timing)
    monkeypatch.setitem(presets.PROTOCOLS, "raft", quick)
    return Versions(tmp_path)


def test_a_file_that_has_moved_needs_only_upgrade(versions: Versions) -> None:
    moved = versions.service("ledger.py", BANK)

    assert "has moved to ledger.py:Bank, add --upgrade" in versions.refusal(moved)
    assert versions.deposit(moved, upgrade=True) == "5 GOLD 5 GOLD"
    assert versions.deposit(moved) == "5 GOLD 5 GOLD 5 GOLD"


def test_classes_that_have_moved_need_only_upgrade(versions: Versions) -> None:
    classes, _, bank = BANK.partition("class Bank")
    (versions.folder / "bank_types.py").write_text(classes)
    split = versions.service("bank.py", f"from bank_types import Account, Tier\nclass Bank{bank}")

    assert versions.deposit(split, upgrade=True) == "5 GOLD 5 GOLD"


@pytest.mark.parametrize(
    "names", [{"Account": "Wallet"}, {"Tier": "Level"}, {"Bank": "Vault"}, ALL_RENAMED], ids=str
)
def test_a_renamed_class_needs_its_old_name(versions: Versions, names: dict[str, str]) -> None:
    new = versions.service("bank.py", renamed_source(names), names.get("Bank", "Bank"))
    misspelt = {f"{old}x": name for old, name in names.items()}

    assert f"renamed={names}" in versions.refusal(new, upgrade=True)
    assert "check these names" in versions.refusal(new, upgrade=True, renamed=misspelt)
    assert "needs upgrade=True" in versions.refusal(new, renamed=names)
    assert versions.deposit(new, upgrade=True, renamed=names) == "5 GOLD 5 GOLD"
    assert versions.deposit(new, upgrade=True, renamed=names) == "5 GOLD 5 GOLD 5 GOLD"


def test_the_advice_does_not_choose_between_classes_with_the_same_fields(
    versions: Versions,
) -> None:
    twin = "@dataclass(frozen=True)\nclass Debt:\n    cents: int\n    tier: Tier\nclass Bank"
    source = renamed_source({"Account": "Wallet"}).replace("class Bank", twin)
    new = versions.service("bank.py", source.replace("str]:", "str | Debt]:"))

    assert "--renamed Account=<Debt or Wallet>" in versions.refusal(new, upgrade=True)


@pytest.mark.parametrize(
    ("edit", "reason"),
    [
        (("cents: int\n    tier: Tier", "tier: Tier\n    cents: int"), "may only append fields"),
        (("GOLD", "PLATINUM"), "unexpected 'GOLD'"),
        (("class Bank", "class Account(Enum): A = 1\nclass Bank"), "has a class Account again"),
    ],
)
def test_a_renamed_class_must_still_read_its_values(
    versions: Versions, edit: tuple[str, str], reason: str
) -> None:
    source = renamed_source({"Account": "Wallet"}).replace(*edit)
    hinted = source.replace("str]:", "str | Account]:") if "Account" in source else source
    new = versions.service("bank.py", hinted)

    assert reason in versions.refusal(new, upgrade=True, renamed={"Account": "Wallet"})


def test_a_backup_from_before_a_renaming_can_be_recovered(versions: Versions, paxiom: Run) -> None:
    new = versions.service("vault.py", renamed_source(ALL_RENAMED), "Vault")
    words = "cluster", "recover", "vault.py", "--name=n1", f"--listen={versions.address}"

    error = refused(paxiom(*words, "--data=data"))
    (options,) = re.findall(r"give each node (.*?), or upgrade=True", error)

    assert paxiom(*words, "--data=data", *options.split()).code == 0
    assert versions.deposit(new) == "5 GOLD 5 GOLD"


def test_an_upgrade_that_ends_between_its_writes_can_be_repeated(versions: Versions) -> None:
    new = versions.service("vault.py", renamed_source(ALL_RENAMED), "Vault")

    def crash(*_: object) -> None:
        raise OSError("the power has failed")

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(upgrade, "record_service", crash)
        with pytest.raises(RefusedError, match="power"):
            versions.deposit(new, upgrade=True, renamed=ALL_RENAMED)

    assert versions.deposit(new, upgrade=True, renamed=ALL_RENAMED) == "5 GOLD 5 GOLD"


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ("--renamed A=B", "--renamed needs --upgrade"),
        ("--upgrade --renamed A=B,C", "invalid entry 'C' in --renamed; expected OLD=NEW"),
        ("--upgrade --renamed a.py=b.py", "invalid entry 'a.py=b.py' in --renamed"),
    ],
)
def test_an_invalid_hint_is_refused(paxiom: Run, options: str, message: str) -> None:
    assert message in refused(paxiom("cluster", "start", "kv", *options.split()))
