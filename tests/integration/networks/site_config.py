# SPDX-License-Identifier: Apache-2.0
"""The configuration of a public site's hosts. Only this file knows that it comes from the guide.

docs/test_public_site.py follows the same guide under systemd, which takes much longer.
"""

from __future__ import annotations

import re
from pathlib import Path
from typing import NamedTuple

import manual
from harness import run
from operator_hosts import commands_of

SETUP = "public-site-setup"
TURN_USER = "turnserver"
# Of the guide's commands, only those that write files are run.
PREAMBLE = """sudo() { case $1 in tee | mkdir | install) "$@" ;; esac; }
aurora() { :; }
"""


class Files(NamedTuple):
    node: Path
    coturn: Path
    haproxy: Path
    firewall: Path
    certificate: Path  # for the caller to write


def with_own_values(commands: str, number: int) -> str:
    values = f"name=host{number}.example.net private=10.0.0.{number} public=203.0.113.{number}"
    return re.sub("(?m)^name=.*", f"{values} secret={'5a' * 32}", commands)


def write_files(folder: Path, number: int, host_count: int) -> Files:
    """Writes one host's files into the folder, which stands for /etc."""
    files = Files(*(folder / name for name in (
        "aurora/node.conf", "turnserver.conf", "haproxy/haproxy.cfg", "aurora-relay.nft",
        "ssl/private/aurora.pem")))  # fmt: skip
    for file in files:
        file.parent.mkdir(parents=True, exist_ok=True)
    # Debian's files, without their logs and paths.
    files.coturn.write_text("no-rfc5780\n")
    files.haproxy.write_text("defaults\n mode http\n timeout connect 5s\n"
                             " timeout client 50s\n timeout server 50s\n")  # fmt: skip
    script = "\n".join(commands_of(block.language, block.text)[1] for block in manual.blocks(SETUP))
    script = re.sub(rf".*server host[{host_count + 1}-9].*\n", "", with_own_values(script, number))
    run("sh", "-ec", PREAMBLE + script.replace("/etc/", f"{folder}/").replace("-o aurora ", ""))
    return files


def open_ports() -> list[tuple[str, str]]:
    """Returns what the provider's firewall admits, such as ("udp", "49152-65535")."""
    rows = re.findall(r"[|;] (\d+(?: to \d+)?), ([^|;]*)", manual.page(SETUP))
    return [(protocol.lower(), ports.replace(" to ", "-"))
            for ports, text in rows for protocol in re.findall("TCP|UDP", text)]  # fmt: skip


def promised_calls() -> int:
    (count,) = re.findall(r"one address gets (\d+) relayed calls", manual.page(SETUP))
    return int(count)


def page(token: str) -> str:
    return manual.example("public-site-page").replace("TOKEN", token)
