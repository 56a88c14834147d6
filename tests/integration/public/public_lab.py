# SPDX-License-Identifier: Apache-2.0
"""Empty servers with systemd at separate providers, Pebble as their certificate authority, and
visitors, on an internet of network namespaces. Needs root."""

from __future__ import annotations

import contextlib
import json
import os
import socket
import ssl
from pathlib import Path
from types import SimpleNamespace
from typing import Any, Iterator

import pytest

from certificates import Authority
from harness import BUILD, run, wait_until
from hosts import Host
from internet import Device, Internet, Machine, Router
from relay_streams import RTP, Stream
from rtc_peers import TIMEOUT_S, Runtime
from turn_client import TurnClient

NAME, ACME = "p2p.example.net", "https://acme.example.org:14000/dir"
URL, UP = f"https://{NAME}", f"up {NAME} --agree-tos --acme {ACME}"
INSTALLER, STATE = BUILD / "static/install", "/var/lib/aurora-public"
NEARBY = "192.0.2.50"  # a public address that a host's own router can take
UNITS = "aurora aurora-edge aurora-turn"
REQUIREMENTS = [
    pytest.mark.skipif(not INSTALLER.exists(), reason="made by `make static`"),
    pytest.mark.skipif(os.geteuid() != 0, reason="only root can make namespaces"),
]


class PublicHost(Host):
    """A server behind one-to-one NAT, and a firewall with only the ports that the help names."""

    def __init__(self, lab: Lab, number: int) -> None:
        super().__init__(lab.folder / f"host{number}")
        lab.cleanup.callback(self.end)
        self.address, self.dns_name = f"203.0.113.{number}", f"host{number}.example.net"
        self.gateway = Machine(lab.internet, f"gateway{number}", self.address)
        self.gateway.ip(f"link add lan type veth peer name lan netns {self.pid}",
                        "address add 10.0.0.1/24 dev lan", "link set lan up")  # fmt: skip
        self.gateway.nft(f"""table ip cloud {{
            chain inward {{ type filter hook prerouting priority -300
                ip daddr {self.address} ip daddr set 10.0.0.2; }}
            chain outward {{ type filter hook postrouting priority 300
                ip saddr 10.0.0.2 ip saddr set {self.address}; }}
            chain closed {{ type filter hook forward priority 0; }}
            chain firewall {{ type filter hook forward priority 1
                iifname eth0 tcp flags == syn tcp dport != {{ 80, 443, 3479, 4747 }} drop
                iifname eth0 udp dport != {{ 3478, 3479, 4747, 49152-65535 }} udp sport != 3479 drop
            }}
        }}""")
        for line in ("link set lo up", "link set lan up", "address add 10.0.0.2/24 dev lan",
                     "route add default via 10.0.0.1"):  # fmt: skip
            self.ip(*line.split())
        etc = self.folder / "etc"
        (etc / "ssl/certs").mkdir(parents=True)
        (etc / "ssl/certs/ca-certificates.crt").write_text(lab.roots.read_text())
        for name in ("ssl/openssl.cnf", "protocols"):
            (etc / name).write_text(Path("/etc", name).read_text())
        (etc / "host.conf").write_text("multi on\n")
        os.link(lab.records, etc / "hosts")
        sudo = self.folder / "run/bin/sudo"  # the machine lacks the real one's configuration
        sudo.write_text('#!/bin/sh\nexec "$@"\n')
        sudo.chmod(0o755)

    def public(self, words: str, status: int = 0) -> str:
        """Returns both the output and the errors of `aurora public`."""
        output = self.sh(f"aurora public {words} {'>&2' if status else '2>&1'}", status=status)
        print(f"{self.name}$ aurora public {words}\n{output}")
        return output

    def hourly_run(self, hours_ahead: int = 0) -> int:
        """Runs the timer's service, in its sandbox. Returns its exit code."""
        clock, unit = self.folder / "etc/clock.bash", "aurora-public.service"
        clock.write_text(f"now=$EPOCHSECONDS; unset EPOCHSECONDS; "
                         f"EPOCHSECONDS=$((now + {hours_ahead * 3600}))")  # fmt: skip
        if hours_ahead:
            self.sh("systemctl set-environment BASH_ENV=/etc/clock.bash")
        self.sh(f"journalctl -qn0 --cursor-file /run/cursor; systemctl start {unit}; "
                "systemctl unset-environment BASH_ENV")  # fmt: skip
        print(self.sh(f"journalctl --sync; journalctl -o cat --cursor-file /run/cursor -u {unit}"))
        return int(self.sh(f"systemctl show --value -p ExecMainStatus {unit}"))

    def move_to(self, address: str) -> None:
        """Makes the provider give this host another public address."""
        network, old = self.gateway.internet.ipv4, socket.inet_aton(self.address)
        network.hosts = {socket.inet_aton(address) if key == old else key: each
                         for key, each in network.hosts.items()}  # fmt: skip
        self.gateway.ip(f"address del {self.address}/24 dev eth0",
                        f"address add {address}/24 dev eth0", "route replace default dev eth0")
        self.gateway.nft(f"""flush chain ip cloud inward; flush chain ip cloud outward
            add rule ip cloud inward ip daddr {address} ip daddr set 10.0.0.2
            add rule ip cloud outward ip saddr 10.0.0.2 ip saddr set {address}""")
        self.address = address

    def snapshot(self) -> str:
        """Returns what changes if a file is rewritten, or a server is restarted or reloaded."""
        return self.sh(f"find /etc {STATE} ! -type d ! -name edge.map -printf '%p %T@ %m\\n' | sort"
                       f"; systemctl show -p MainPID {UNITS}"
                       "; sort /sys/fs/cgroup/system.slice/aurora-edge.service/cgroup.procs")

    @contextlib.contextmanager
    def closed(self, ports: str, verdict: str = "reject") -> Iterator[None]:
        """Makes the provider reject the packets that match an nftables expression."""
        self.gateway.nft(f"add rule ip cloud closed {ports} {verdict}")
        try:
            yield
        finally:
            self.gateway.nft("flush chain ip cloud closed")


class Lab:
    def __init__(self, folder: Path, cleanup: contextlib.ExitStack) -> None:
        self.folder, self.cleanup = folder, cleanup
        self.records, self.roots = folder / "records", folder / "roots.pem"
        names = {f"host{number}.example.net": f"203.0.113.{number}" for number in (1, 2, 3)}
        names.update({NAME: "203.0.113.1", "acme.example.org": "192.0.2.1"})
        self.internet = Internet(folder, cleanup, names)
        self.record_copies = [self.records]
        for name, address in {"localhost": "127.0.0.1", **names}.items():
            self.add_record(name, address)
        self.authority = Authority(folder / "ca")
        self._start_pebble()
        self.visitor = self.device("visitor", "home NAT")

    def add_record(self, name: str, address: str) -> None:
        for path in self.record_copies:
            with open(path, "a", encoding="ascii") as records:
                print(address, name, file=records)

    def change_record(self, name: str, address: str) -> None:
        for path in self.record_copies:
            lines = path.read_text().splitlines(keepends=True)
            path.write_text("".join(line for line in lines if line.split()[1] != name))
        self.add_record(name, address)

    def _share_records(self, machine: Machine) -> None:
        machine.replace_file("hosts", self.records.read_text())
        self.record_copies.append(machine.folder / "hosts")

    def _start_pebble(self) -> None:
        machine = Machine(self.internet, "pebble", "192.0.2.1")
        self._share_records(machine)
        certificate, key = self.authority.sign("acme", "DNS:acme.example.org")
        (machine.folder / "config").write_text(json.dumps({"pebble": {
            "listenAddress": ":14000", "managementListenAddress": ":15000", "httpPort": 80,
            "certificate": str(certificate), "privateKey": str(key),
            "certificateValidityPeriod": 90 * 86400}}))  # fmt: skip
        machine.spawn("env", "-i", "PEBBLE_VA_NOSLEEP=1", "PEBBLE_WFE_NONCEREJECT=0",
                      "PEBBLE_AUTHZREUSE=0", "pebble", "-config", machine.folder / "config")
        machine.wait_listening(14000)
        machine.wait_listening(15000)
        root = machine.run("curl", "-fsSk", "--noproxy", "*", "https://127.0.0.1:15000/roots/0")
        (self.folder / "pebble.pem").write_text(root)
        self.roots.write_text(root + Path(self.authority.file).read_text())

    def installed_host(self) -> PublicHost:
        host = PublicHost(self, 1)
        host.do(INSTALLER)
        return host

    def device(self, name: str, network: str) -> Device:
        device = Device(name, Router(self.internet, network))
        self._share_records(device)
        return device

    def browser(self, name: str, network: str, kind: str = "chromium",
                has_camera: bool = False) -> Runtime:  # fmt: skip
        device = self.device(name, network)
        database = device.folder / (".pki/nssdb" if kind == "chromium" else "")
        database.mkdir(parents=True, exist_ok=True)
        for root in (self.folder / "pebble.pem", self.authority.file):
            run("certutil", "-A", "-d", f"sql:{database}", "-n", root, "-t", "C,,", "-i", root)
        with device.entered():
            runtime = Runtime(kind, device.folder, prefix=device.prefix, has_camera=has_camera)
        self.cleanup.callback(runtime.close)
        return runtime

    def request(self, path: str, *options: str, url: str = URL) -> tuple[int, str]:
        """Returns the status and body of a visitor's request. The status is 0 if there is none."""
        output = self.visitor.run("sh", "-c", 'curl "$@" || true', "-", "-sm", 60, "--noproxy", "*",
                                  "--cacert", self.roots, "-w", "%{http_code}", *options,
                                  url + path)  # fmt: skip
        return int(output[-3:]), output[:-3]

    def status(self, path: str, *options: str, url: str = URL) -> int:
        return self.request(path, *options, url=url)[0]

    def relay_login(self) -> dict[str, Any]:
        """Waits until the site lists a relay."""

        def listed() -> list[dict[str, Any]]:
            status, body = self.request("/v1/ice")
            servers = json.loads(body)["ice_servers"] if status == 200 else []
            return [each for each in servers if "credential" in each]

        return dict(wait_until(listed, TIMEOUT_S, "a relay is listed")[0][-1])

    def allocate(self, host: PublicHost, tls: ssl.SSLContext | None = None) -> TurnClient:
        login = json.loads(self.request("/v1/ice")[1])["ice_servers"][-1]
        return TurnClient(self.visitor, SimpleNamespace(public=host.address), login, tls=tls)

    def stream(self, host: PublicHost, kbit_per_s: float, content: bytes = RTP) -> Stream:
        """Both ends are at the provider's router, so that only the host can lose packets."""
        host.gateway.ip(f"address replace {NEARBY}/32 dev lo")
        return Stream(host.gateway, NEARBY, "10.0.0.2", self.relay_login(), kbit_per_s, content)

    def register(self, peer_id: str, archetype: str) -> int:
        """Registers as the original service's clients do."""
        body = {"peer_id": peer_id, "archetypes": [archetype], "address": "192.0.2.9", "port": 1}
        return self.status("/dev/register", "-d", json.dumps(body))


@contextlib.contextmanager
def public_lab(folder: Path) -> Iterator[Lab]:
    with contextlib.ExitStack() as cleanup:
        yield Lab(folder, cleanup)
