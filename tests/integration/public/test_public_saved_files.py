# SPDX-License-Identifier: Apache-2.0
"""`aurora public` understands the files of earlier releases (tests/releases/make-public)."""

from __future__ import annotations

import json
import re
from pathlib import Path

import pytest

from harness import run
from releases import ROOT
from site_templates import TEMPLATES

pytestmark = pytest.mark.extended("needs jq")

# Loads only definitions, so that nothing can change this machine.
LOAD = """HERE=$0 STATE=$1; for each in settings files node certificate token; do
source "$HERE/$each.bash"; done; NODE_CONF=$1/node.conf; settings_load "$1/settings"; eval "$2" """


@pytest.fixture(name="saved", params=sorted(ROOT.glob("tests/releases/*/public")),
                ids=lambda path: path.parent.name)  # fmt: skip
def saved_fixture(request: pytest.FixtureRequest) -> Path:
    return Path(request.param)


def output_of(saved: Path, command: str) -> str:
    output = run("bash", "-euc", LOAD, TEMPLATES, saved, command)
    return str(output).replace(str(saved), "/var/lib/aurora-public").strip()


def test_options_are_remembered(saved: Path) -> None:
    assert output_of(saved, 'echo "$name $host $origin $relay_limit $public_ip $can"') == (
        "p2p.example.net host1.example.net https://example.net 7 203.0.113.1 read register:browser")


def test_acme_account_and_its_certificates_are_found(saved: Path) -> None:
    assert f"BASEDIR='{output_of(saved, 'acme_folder')}'" in (saved / "dehydrated.conf").read_text()
    assert f'.{output_of(saved, "acme_thumbprint")}"' in (saved / "haproxy.cfg").read_text()


def test_token_is_readable(saved: Path) -> None:
    assert re.fullmatch(r"\d{10}", output_of(saved, "token_claim exp"))
    _, token = output_of(saved, "token_header").split()
    assert f"token {token}" in (saved / "edge.map").read_text()


def test_block_in_node_conf_is_recognized(saved: Path) -> None:
    assert "\nadvertise = 203.0.113.1\n" in (saved / "node.conf").read_text()
    assert not re.search(r"(?m)^\w", output_of(saved, "node_user_lines"))


@pytest.mark.parametrize("path", sorted(ROOT.glob("tests/releases/*/public/site-addresses")),
                         ids=lambda path: path.parts[-3])  # fmt: skip
def test_addresses_of_the_site_become_servers_for_failover(path: Path) -> None:
    at_another_host = 'source "$HERE/failover.bash"; public_ip=203.0.113.2; failover_servers'
    assert output_of(path.parent, at_another_host) == "server 203.0.113.1 203.0.113.1:443"


@pytest.mark.parametrize("is_invited, published", [("", "a*b,db,down"), ("yes", "")])
def test_publish_peers_becomes_names_only_on_the_first_host(saved: Path, is_invited: str,
                                                            published: str) -> None:  # fmt: skip
    peers = [{"archetypes": ["db", "primary"]}, {"archetypes": ["turn"]},
             {"archetypes": [], "peer_id": "a b"}]  # fmt: skip
    services = [{"name": "down", "expected": 1}, {"name": "primary"}]
    listed = json.dumps({"peers": peers, "services": services})
    effects = ("node_validate", "node_write", "node_block", "unit_control", "settings_save")
    stubs = "".join(f"{name}() {{ :; }}; " for name in effects)
    script = f"""source "$HERE/published.bash"; {stubs} aurora() {{ echo '{listed}'; }}
        publish_peers=yes is_invited={is_invited}; published_convert >/dev/null
        echo "$publish|$publish_peers" """
    assert output_of(saved, script) == f"{published}|"
