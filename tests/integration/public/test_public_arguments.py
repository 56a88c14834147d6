# SPDX-License-Identifier: Apache-2.0
"""`aurora public` accepts no value that would be more than text in a generated file."""

from __future__ import annotations

from pathlib import Path

import pytest

from harness import AURORA, run
from hosts import ROOT

# Only the validation is loaded, so that even a fault in it cannot make this machine public.
VALIDATE = 'fail_usage() { echo "$*" >&2; exit 1; }; source "$0"; settings_take "$@"'
GOOD = ["name=P2P.example.net", "host=one.example.net", "origin=https://a.net, http://[::1]:5173",
        "acme=https://ca.example.org:14000/dir", "relay-limit=5"]  # fmt: skip


def validate(option: str, status: int) -> str:
    settings = ROOT / "packaging/public/settings.bash"
    return str(run("bash", "-euc", VALIDATE, settings, option, status=status))


@pytest.mark.parametrize("option", GOOD)
def test_special_characters_are_rejected(option: str) -> None:
    validate(option, 0)
    for special in "\n \"'$`#%@\\;{&":
        assert "is not valid; expected" in validate(f"{option}{special}1", 1)


def test_published_names_stay_one_word_of_the_nodes_line() -> None:
    assert output_of('echo "$publish"', "publish=web,api-*", "publish=café") == "web,api-*,café"
    for special in "\n \"\\":
        assert "is not valid; expected" in validate(f"publish=web{special}1", 1)


@pytest.mark.parametrize("permission", ["admin", "read admin", "register:turn", "register:stun/a"])
def test_visitors_cannot_get_an_operators_permission(permission: str) -> None:
    assert validate(f"can={permission}", 1).startswith("--can: ")


@pytest.mark.parametrize("can, status", [("read", 0), ("rooms", 0), ("register:a send:a", 0),
                                         ("signalling", 0), ("send", 1),
                                         ("register:send", 1)])  # fmt: skip
def test_visitors_must_be_able_to_reach_somebody(can: str, status: int) -> None:
    options = ["name=a.example.net", "agree-tos=", *(f"can={one}" for one in can.split())]
    run("bash", "-euc", f"{VALIDATE}; settings_require_complete",
        ROOT / "packaging/public/settings.bash", *options, status=status)  # fmt: skip


def output_of(command: str, *options: str) -> str:
    return str(run("bash", "-euc", f"{VALIDATE}; {command}",
                   ROOT / "packaging/public/settings.bash", *options)).strip()  # fmt: skip


def test_only_new_sites_grant_signalling() -> None:
    saved = ROOT / "tests/releases/1.10.0/public/settings"
    assert "signalling" in output_of('echo "$can"').split()
    assert output_of(f'settings_load "{saved}"; echo "$can"') == "read register:browser"
    assert output_of("settings_suggest_signalling") == ""
    assert output_of("settings_suggest_signalling", "can=read", "require-token=") == ""


def test_suggested_command_adds_signalling_and_keeps_the_rest(tmp_path: Path) -> None:
    present = ["read", "register:browser/*", "send:it's/$HOME;{a,b}"]
    (tmp_path / "register:browser").mkdir()
    (tmp_path / "register:browser/file").touch()  # which an unquoted pattern would match
    hint = output_of("settings_suggest_signalling", *(f"can={each}" for each in present))
    words = run("bash", "-c", f'sudo() {{ printf "%s\\n" "$@"; }}; {hint.splitlines()[-1]}',
                cwd=tmp_path).split()  # fmt: skip
    assert words[:3] == ["aurora", "public", "up"] and set(words[3::2]) == {"--can"}
    assert words[4::2] == [*present, "signalling"]


@pytest.mark.parametrize("switch", ["require-token", "behind-proxy"])
def test_contradicting_options_are_rejected(switch: str) -> None:
    assert "contradict" in run("bash", "-euc", VALIDATE, ROOT / "packaging/public/settings.bash",
                               f"{switch}=", f"no-{switch}=", status=1)  # fmt: skip


@pytest.mark.parametrize("words, error", [
    ("start", "unknown action"), ("invite", "missing"), ("check now", "unexpected argument"),
    ("check --can read", "belongs to"), ("check --json", "no JSON"),
])  # fmt: skip
def test_wrong_command_lines_are_explained(words: str, error: str) -> None:
    assert error in run(AURORA, "public", *words.split(), status=1)
