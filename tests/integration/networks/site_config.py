# SPDX-License-Identifier: Apache-2.0
"""The configuration of a public site's hosts, from the templates of `aurora public`."""

from __future__ import annotations

import re
from pathlib import Path
from typing import NamedTuple

import manual
from harness import run, secret_file
from site_templates import TEMPLATES, haproxy, render, replaced

PAGE = "public-site-page"
TURN_USER = "turnserver"
TURN_SECRET = "5a" * 32
RELAY_LIMIT_MBIT = 20  # the default of --relay-limit
# Runs the code of `aurora public` that writes the relay's files, with stand-ins for the host.
WRITE_RELAY_FILES = """HERE=$0 CONFIG=$1 STATE=$1 relay_limit=$2 public_ip=$3 private=$4 hosts=$5
name=discovery.example.net; source "$HERE/files.bash"; source "$HERE/servers.bash"
node_member_addresses() { echo "$hosts"; }
ip() { echo "[{\\"prefsrc\\": \\"$private\\"}]"; }
chgrp() { :; }
firewall_write; relay_write"""


class Files(NamedTuple):
    node: Path
    coturn: Path
    haproxy: Path
    firewall: Path
    certificate: Path  # for the caller to write


def write_files(folder: Path, number: int, host_count: int) -> Files:
    """Writes one host's files. Its node gossips in the private network, and pages bring a token."""
    files = Files(*(folder / name for name in (
        "node.conf", "turnserver.conf", "haproxy.cfg", "relay.nft", "site.pem")))  # fmt: skip
    values = {
        "NAME": "discovery.example.net", "HOST": f"host{number}.example.net", "ORIGIN": "*",
        "PRIVATE_IP": f"10.0.0.{number}", "PUBLIC_IP": f"203.0.113.{number}", "STATE": folder,
    }  # fmt: skip
    files.node.write_text(replaced(r"(?m)^(bind|advertise) .*", "", render("node.conf", **values)))
    write_relay_files(folder, number, host_count)
    files.haproxy.write_text(haproxy(folder))
    return files


def write_relay_files(folder: Path, number: int = 1, host_count: int = 1,
                      limit_mbit: int = RELAY_LIMIT_MBIT) -> None:  # fmt: skip
    """Writes relay.nft, turnserver.conf and turn-secret."""
    secret_file(folder / "turn-secret", TURN_SECRET)
    hosts = ", ".join(f"203.0.113.{index + 1}" for index in range(host_count))
    run("bash", "-euc", WRITE_RELAY_FILES, TEMPLATES, folder, limit_mbit, f"203.0.113.{number}",
        f"10.0.0.{number}", hosts)  # fmt: skip
    rules = folder / "relay.nft"
    rules.write_text(replaced('"aurora-turn"', f'"{TURN_USER}"', rules.read_text()))


def open_ports() -> list[tuple[str, str]]:
    """Returns what the provider's firewall admits, such as ("udp", "49152-65535")."""
    rows = re.findall(r"[|;] (\d+(?: to \d+)?), ([^|;]*)", manual.page("public-site-up"))
    return [(protocol.lower(), ports.replace(" to ", "-"))
            for ports, text in rows for protocol in re.findall("TCP|UDP", text)]  # fmt: skip


def promised_calls() -> int:
    text = (manual.DOCS / "reference/relays.md").read_text()
    (count,) = re.findall(r"(\d+) relayed calls for one address", text)
    return int(count)


def page(token: str) -> str:
    """Returns the WebRTC guide's page, with the endpoints of three hosts."""
    options = f"{manual.example('public-site-endpoints')} apiKey: '{token}' || undefined,"
    return replaced("endpoints: .*", options, manual.example(PAGE))
