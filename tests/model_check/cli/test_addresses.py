"""--peers and --endpoints are read as people type them, or refused with the cause."""

import pytest

from paxiom import RefusedError, UserError
from paxiom.model_check.cli.addresses import parse_endpoints, parse_peers
from support.helpers.command import Run, refused

SPELLINGS = [
    "n1=a:1,n2=[::1]:2",
    "n1=a:1, n2=[::1]:2",
    " n1 = a:1 ,\tn2= [::1]:2 ",
    "n1=a:1,,n2=[::1]:2, ",
    "n1=a:1\r\nn2=[::1]:2\r\n",
    "n1=a:1,\N{NO-BREAK SPACE}n2=[::1]:2",
]


@pytest.mark.parametrize("text", SPELLINGS)
def test_spaces_and_empty_entries_mean_nothing(text: str) -> None:
    without_names = text.replace("n1", "").replace("n2", "").replace("=", "")

    assert parse_peers(text) == {"n1": "a:1", "n2": "[::1]:2"}
    assert parse_endpoints(text) == parse_endpoints(without_names) == ["a:1", "[::1]:2"]


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("n1=a:1 n2=b:2", "separate its entries with commas"),
        ("n1=a:1;n2=b:2", "separate its entries with commas"),
        ("n1=a:1,n1=b:2", "lists n1 twice, at a:1 and b:2"),
        ("n1=a:1,=b:2", "expected NAME=HOST:PORT"),
        ("n1=a:1,n2=", "expected NAME=HOST:PORT"),
        ("n1=a:1,b:2", "expected NAME=HOST:PORT"),
        ("\ufeffn1=a:1", "ufeffn1=a:1' in --peers"),
        ("n1=a:1,n2=n3=b:2", "'n3=b:2' is not an address"),
        ("n1=a:1,n2=http://b:2", "'http://b:2' is not an address"),
        ("n1=a:1,n2=b", "'b' is not an address"),
    ],
)
def test_ambiguous_peers_are_refused(text: str, cause: str) -> None:
    with pytest.raises((UserError, RefusedError), match=cause):
        parse_peers(text)


@pytest.mark.parametrize(
    ("words", "cause"),
    [
        ([" , "], "--endpoints is empty"),
        (["127.0.0.1:1 127.0.0.1:2"], "separate its entries with commas"),
        (["127.0.0.1:1,7002"], "'7002' is not an address"),
        (["127.0.0.1:1,", "127.0.0.1:2"], "write a list without spaces, or put it in quotes"),
    ],
)
def test_ambiguous_endpoints_are_refused(paxiom: Run, words: list[str], cause: str) -> None:
    assert cause in refused(paxiom("cluster", "status", "--endpoints", *words))
