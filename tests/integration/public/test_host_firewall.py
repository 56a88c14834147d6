# SPDX-License-Identifier: Apache-2.0
"""The warning about a host's own firewall agrees with what the kernel does to real packets, and its
commands open the ports."""

from __future__ import annotations

import contextlib
import os
import re
import select
import shutil
import socket
from pathlib import Path
from typing import Iterator

import pytest

from internet import Internet, Machine
from site_templates import TEMPLATES

pytestmark = [pytest.mark.extended("needs root, iptables and ufw"),
              pytest.mark.skipif(os.geteuid() != 0, reason="only root can make namespaces")]

HOST, OPEN_PORT = "203.0.113.1", 22
PORTS = {"tcp/80": 80, "tcp/443": 443, "tcp/3479": 3479, "udp/3478": 3478, "udp/3479": 3479,
         "udp/49152-65535": 65535}  # fmt: skip
WARN = f"""HERE={TEMPLATES} behind_proxy= public_ip={HOST}; warn() {{ echo "$*"; }}
source $HERE/files.bash; source $HERE/host-firewall.bash; host_firewall_warn 2>&1"""


def nft(rules: str, policy: str = "drop", more: str = "", family: str = "inet") -> str:
    return (f"nft 'table {family} own {{ {more} chain in {{ type filter hook input priority 0; "
            f"policy {policy}; tcp dport 22 accept; {rules}; }}; }}'")  # fmt: skip


def iptables(*rules: str) -> str:
    rules = ("-A INPUT -p tcp --dport 22 -j ACCEPT", *rules)
    return " && ".join(f"iptables {rule}" for rule in rules)


USUAL = "iif lo accept; ct state established,related accept; ct state invalid drop"
UFW = "ufw logging off && ufw allow 22 && ufw limit 443/tcp && ufw allow 80/tcp && ufw -f enable"
FIREWALLS = {
    "none": "true",
    "nft-empty": nft("counter", "accept"),
    "nft-web": nft(f"{USUAL}; tcp dport {{ 80, 443 }} accept"),
    "nft-all": nft(f"{USUAL}; tcp dport {{ 80, 443, 3479 }} ct state new counter accept; "
                   "udp dport 3478-3479 accept; udp dport >= 49152 accept"),
    "nft-short-range": nft("meta l4proto tcp accept; udp dport 1-60000 accept", family="ip"),
    "nft-final-reject": nft("meta l4proto { tcp, udp } th dport 3479 accept; reject", "accept"),
    "nft-one-source": nft("ip saddr 10.0.0.0/8 accept; iifname \"wg*\" accept"),
    "nft-banned": nft("ip saddr 192.0.2.99 drop; tcp dport 443 limit rate over 99/second drop",
                      "accept"),
    "nft-sets": nft("tcp dport @web accept; ip protocol . th dport { udp . 3478 } accept",
                    more="set web { type inet_service; elements = { 80, 443 }; };"),
    "nft-maps": nft("ct state vmap { established : accept, invalid : drop }; "
                    "iifname vmap { lo : accept, eth0 : jump outer }; udp dport 3478 accept",
                    more="chain outer { udp dport 3479 return; udp dport != 3478 accept; };"),
    "nft-ipv6": nft("counter", family="ip6"),
    "iptables-docker": iptables("-P FORWARD DROP"),
    "iptables-oracle": iptables("-A INPUT -m state --state RELATED,ESTABLISHED -j ACCEPT",
                                "-A INPUT -i lo -j ACCEPT",
                                "-A INPUT -j REJECT --reject-with icmp-host-prohibited"),
    "iptables-chain": iptables("-P INPUT DROP", "-N own", "-A INPUT ! -i lo -j own",
                               "-A own -s 10.0.0.0/8 -j ACCEPT",
                               "-A own -p udp -m multiport --dports 3478,49152:65535 -m comment "
                               "--comment 'was -j DROP' -j ACCEPT"),
    "both": f"{iptables('-A INPUT -p udp --dport 3478 -j DROP')} && "
            f"{nft('udp dport 1-9999 accept')}",
    "ufw": UFW,
    "ufw-all": f"{UFW} && ufw allow 3478:3479/udp && ufw allow 3479 && ufw allow 49152:65535/udp",
}  # fmt: skip


@pytest.fixture(name="machines")
def machines_fixture(tmp_path: Path) -> Iterator[tuple[Machine, Machine]]:
    with contextlib.ExitStack() as cleanup:
        internet = Internet(tmp_path, cleanup, {})
        host = Machine(internet, "host", HOST)
        # ufw keeps its state in /etc, and would otherwise load modules and change sysctls.
        shutil.copytree("/etc/ufw", host.folder / "ufw")
        host.prefix += ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/ufw && exec "$@"',
                        str(host.folder / "ufw")]  # fmt: skip
        settings = Path("/etc/default/ufw").read_text() + "IPV6=no\nIPT_SYSCTL=\nIPT_MODULES=\n"
        (host.folder / "default").mkdir()
        host.replace_file("default/ufw", settings)
        yield host, Machine(internet, "visitor", "198.51.100.7")


def closed_ports(host: Machine, visitor: Machine) -> set[str]:
    """Packets keep their order, so a port is closed if the open one has been reached after it."""
    with contextlib.ExitStack() as stack:
        listeners = {}
        for name, port in {**PORTS, "tcp/last": OPEN_PORT}.items():
            kind = socket.SOCK_STREAM if name.startswith("tcp") else socket.SOCK_DGRAM
            with host.entered():
                listener = listeners[name] = stack.enter_context(socket.socket(type=kind))
            listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            listener.bind((HOST, port))
            with visitor.entered():
                sender = stack.enter_context(socket.socket(type=kind))
            if kind == socket.SOCK_STREAM:
                listener.listen()
                sender.setblocking(False)
                sender.connect_ex((HOST, port))
            else:
                sender.sendto(b"x", (HOST, port))
        assert select.select([listeners["tcp/last"]], [], [], 60)[0]
        reached = select.select(listeners.values(), [], [], 0)[0]
        return {name for name in PORTS if listeners[name] not in reached}


@pytest.mark.parametrize("firewall", FIREWALLS)
def test_warning_names_the_closed_ports_and_opens_them(
    machines: tuple[Machine, Machine], firewall: str
) -> None:
    host, visitor = machines
    host.run("sh", "-ec", FIREWALLS[firewall])
    rules = host.run("nft", "-s", "list", "ruleset")
    output = host.run("bash", "-euo", "pipefail", "-c", WARN)
    print(output)
    assert host.run("nft", "-s", "list", "ruleset") == rules
    closed = closed_ports(host, visitor)
    assert set(re.findall(r"\b(?:tcp|udp)/[\d-]+", output)) == closed
    assert bool(output) == bool(closed)
    for command in re.findall(r"(?m)^ +sudo (.*)", output):
        assert firewall == "both" or command.startswith(firewall.partition("-")[0])
        host.run("sh", "-c", command)
    assert not closed_ports(host, visitor)
    assert not host.run("bash", "-euo", "pipefail", "-c", WARN)
