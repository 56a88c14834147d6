# SPDX-License-Identifier: Apache-2.0
"""Which changes `aurora public up` wants confirmed, and how. test_public_changes.py has a site."""

from __future__ import annotations

import os
import pty
import shlex
import subprocess
from pathlib import Path

import pytest

from site_templates import TEMPLATES

# Loads only definitions, so that nothing can change this machine.
SCRIPT = """HERE=$0 STATE=$1; fail() { echo "$*" >&2; exit 3; }
for each in settings node confirmation; do source "$HERE/$each.bash"; done; NODE_CONF=$1/node.conf
read -ra old <<<"name=a.example.net $2"; settings_take "${old[@]}"; is_confirmed=''
confirmation_keep_old_settings; settings_take "${@:3}"; require_confirmation"""


def change(folder: Path, old: str, new: str, conf: str = "",
           stdin: int = subprocess.DEVNULL) -> tuple[int, list[str]]:  # fmt: skip
    """Returns the exit code, and the listed pages."""
    (folder / "node.conf").write_text(conf)
    done = subprocess.run(["bash", "-euo", "pipefail", "-c", SCRIPT, TEMPLATES, folder, old,
                           *shlex.split(new)], stdin=stdin, capture_output=True, text=True,
                          check=False)  # fmt: skip
    return done.returncode, [line[2:] for line in done.stderr.splitlines() if line[:2] == "  "]


@pytest.fixture(name="site")
def site_fixture(tmp_path: Path) -> Path:
    (tmp_path / "token.for").touch()
    return tmp_path


@pytest.mark.parametrize("old, new, pages", [
    ("", "name=b.example.net", "use https://a.example.net"),
    ("host=one.example.net", "host=two.example.net", "use https://one.example.net"),
    ("host=one.example.net", "name=b.example.net", "use https://a.example.net"),
    ("can=read can=rooms", "can=read", "join rooms"),
    ("can=send can=rooms", "can=send", "join rooms"),
    ("can=read can=signalling", "can=read", "PeerJS"),
    ("can=register", "can=register:web", "register peers, except for web"),
    ("can=register:web", "can=register:web/a-*", "match web, except for web/a-*"),
    ("can=register:w*", "can=register:w?", "match w*"),
    ("can=register:a", "can=register:[a]", "match a"),
    ("can=register:web", "can=send:web", "register peers that match web"),
    ("can=send:web", "can=send:web/*", "send to peers that match web"),
    ("", "origin=https://a.net", "any origin other than https://a.net"),
    ("origin=https://a.net,http://[::1]", "origin=https://a.net", "from http://[::1]"),
    ("publish=web,api-*", "publish=web,api-1", "service api-*"),
    ("publish=web", "publish=", "service web"),
    ("", "require-token=", "without an access token"),
    ("", "behind-proxy=", "until your web server"),
])  # fmt: skip
def test_loss_needs_confirmation(site: Path, old: str, new: str, pages: str) -> None:
    status, listed = change(site, old, new)
    assert status == 3 and len(listed) == 1 and pages in listed[0]
    assert change(site, old, f"{new} yes=") == (0, listed)


@pytest.mark.parametrize("old, new", [
    ("", "name=A.example.net relay-limit=5"),
    ("", "host=one.example.net"),
    ("", "name=b.example.net host=a.example.net"),
    ("can=rooms can=read can=public", "can=read can=signalling can=rooms"),
    ("can=register:web/a-* can=send:web/a", "can=register:w* can=send"),
    ("can=register can=send:a/b", "can=register:* can=send:*/b"),
    ("can=register:it's/[a]", "\"can=register:it's/[a]\""),
    ("origin=https://A.net", "origin=https://b.net origin=https://a.NET"),
    ("origin=https://a.net", "origin=*"),
    ("publish=api-1", "publish=api-*"),
    ("require-token=", "can=read"),
    ("require-token= behind-proxy=", "no-require-token= no-behind-proxy="),
])  # fmt: skip
def test_other_changes_need_none(site: Path, old: str, new: str) -> None:
    assert change(site, old, new) == (0, [])


def test_site_that_never_ran_needs_none(tmp_path: Path) -> None:
    assert change(tmp_path, "", "name=b.example.net can=read") == (0, [])


def test_origins_of_node_conf_count(site: Path) -> None:
    conf = "cors-origin = https://a.net, https://b.net\n"
    assert change(site, "", "origin=https://b.net,https://a.net", conf) == (0, [])
    assert change(site, "", "origin=https://a.net", conf)[1] == [
        "pages from https://b.net (--origin)"]  # fmt: skip
    assert "any origin" in change(site, "", "origin=https://a.net", "cors-origin = auto\n")[1][0]


@pytest.mark.parametrize("reply, status", [("y\n", 0), ("Yes\n", 0), ("\n", 3), ("no\n", 3)])
def test_terminal_is_asked(site: Path, reply: str, status: int) -> None:
    keyboard, terminal = pty.openpty()
    try:
        os.write(keyboard, reply.encode())
        assert change(site, "", "name=b.example.net", stdin=terminal)[0] == status
    finally:
        os.close(keyboard)
        os.close(terminal)
