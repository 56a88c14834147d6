# SPDX-License-Identifier: Apache-2.0
"""The configuration of a public site's hosts, from the templates of `aurora public`."""

from __future__ import annotations

import re
from pathlib import Path
from typing import NamedTuple

import manual
from harness import secret_file
from site_templates import haproxy, render, replaced

PAGE = "public-site-page"
TURN_USER = "turnserver"
TURN_SECRET = "5a" * 32
RELAY_BYTES_PER_S = 2_500_000  # the default of --relay-limit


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
        "HOST_IPS": ", ".join(f"203.0.113.{index + 1}" for index in range(host_count)),
        "TURN_USER": TURN_USER, "TURN_SECRET": TURN_SECRET, "RELAY_BYTES_PER_S": RELAY_BYTES_PER_S,
    }  # fmt: skip
    files.node.write_text(replaced(r"(?m)^(bind|advertise) .*", "", render("node.conf", **values)))
    for file in (files.coturn, files.firewall):
        file.write_text(render(file.name, **values))
    files.haproxy.write_text(haproxy(folder))
    secret_file(folder / "turn-secret", TURN_SECRET)
    return files


def open_ports() -> list[tuple[str, str]]:
    """Returns what the provider's firewall admits, such as ("udp", "49152-65535")."""
    rows = re.findall(r"[|;] (\d+(?: to \d+)?), ([^|;]*)", manual.page(PAGE))
    return [(protocol.lower(), ports.replace(" to ", "-"))
            for ports, text in rows for protocol in re.findall("TCP|UDP", text)]  # fmt: skip


def promised_calls() -> int:
    text = (manual.DOCS / "reference/relays.md").read_text()
    (count,) = re.findall(r"(\d+) relayed calls for one address", text)
    return int(count)


def page(token: str) -> str:
    """Returns the guide's page, with the endpoints of three hosts."""
    options = f"{manual.example('public-site-endpoints')} apiKey: '{token}' || undefined,"
    return replaced("endpoints: .*", options, manual.example(PAGE))
