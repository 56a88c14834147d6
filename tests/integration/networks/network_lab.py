# SPDX-License-Identifier: Apache-2.0
"""A public site with real nodes, HAProxy and coturn, and its visitors. Needs root."""

from __future__ import annotations

import contextlib
import functools
import itertools
import json
import os
import subprocess
import time
from pathlib import Path
from typing import Any, Callable, Iterator

import pytest

import site_config
from certificates import Authority
from harness import AURORA, Node, aurora, ended, run, secret_file, wait_until
from internet import NETWORKS, Device, Internet, Machine, Router
from rtc_peers import TIMEOUT_S, Channel, Peer, Runtime

TURN_PORT = 3479
ALLOCATIONS_MAX = 5  # that one side of a call makes on one host; the quotas are derived from it


class Server(Machine):
    """A host behind a cloud's one-to-one NAT. Its firewall trusts the site's other hosts."""

    def __init__(self, site: Site, number: int) -> None:
        super().__init__(site.internet, f"host{number}")
        self.site, self.name = site, f"host{number}.example.net"
        self.private, self.public = f"10.0.0.{number}", f"203.0.113.{number}"
        self._connect(number)
        self.replace_file("hosts", "".join(f"{ip} {name}\n" for name, ip in site.names.items()))
        self.files = site_config.write_files(self.folder, number, site.host_count)
        self.start_coturn()
        self.start_haproxy()
        options = ["--config", str(self.files.node), "--key-file", site.key_file,
                   "--bind", self.private, "--http", f"127.0.0.1,{self.private}",
                   "--cors-origin", "*", "--cluster", "site"]  # fmt: skip
        self.node = Node(f"host{number}", self.folder, options, [*self.prefix, *site.trusting])
        with self.entered():
            self.node.start(["10.0.0.1"] * (number > 1), wait=False)
        site.internet.cleanup.callback(self.node.kill)

    def _connect(self, number: int) -> None:
        gateway = Machine(self.internet, f"gateway{number}", self.public)
        gateway.plug_into(self.site.lan, f"10.0.0.25{number}/24")
        gateway.nft(f"""table ip cloud {{
            chain inward {{ type filter hook prerouting priority -300
                ip daddr {self.public} ip daddr set {self.private}; }}
            chain outward {{ type filter hook postrouting priority 300
                ip saddr {self.private} ip saddr set {self.public}; }}
        }}""")
        self.interface = self.plug_into(self.site.lan, f"{self.private}/24", f"fd00::{number}/64")
        self.ip(f"route add default via 10.0.0.25{number}")
        self.nft(f"""table ip provider {{ chain input {{
            type filter hook input priority 0
            {'; '.join(f'{kind} dport {ports} accept' for kind, ports in site_config.open_ports())}
            ip saddr 198.51.100.0/24 ct state new drop; }}; }}""")

    def start_coturn(self) -> None:
        self.run("nft", "-f", self.files.firewall)
        # With --proc-user, the UDP listeners would belong to root, and escape the firewall's limit.
        # The capability lets coturn read its configuration in the test's folder.
        user = site_config.TURN_USER
        self.coturn = self.spawn("setpriv", f"--reuid={user}", f"--regid={user}", "--clear-groups",
                                 "--inh-caps=+dac_read_search", "--ambient-caps=+dac_read_search",
                                 "turnserver", "-c", self.files.coturn, "--pidfile=",
                                 "--log-file=stdout", "--db=:memory:")  # fmt: skip
        self.wait_listening(TURN_PORT)
        self.wait_listening(TURN_PORT, "--udp")  # coturn opens this one later

    def start_haproxy(self, certificate_days: float = 30) -> None:
        names = ",".join(f"DNS:{name}" for name in self.site.names)
        files = self.site.authority.sign("site", names, begins=-2, ends=certificate_days)
        self.files.certificate.write_text("".join(Path(file).read_text() for file in files))
        self.haproxy = self.spawn("haproxy", "-db", "-n", 2000, "-f", self.files.haproxy)
        self.wait_listening(443)

    def aurora(self, *words: str) -> str:
        with self.entered():
            return str(ended(AURORA, "--data", self.node.data, *words).stdout.strip())


class Site:
    def __init__(self, folder: Path, cleanup: contextlib.ExitStack, host_count: int) -> None:
        numbers = range(1, host_count + 1)
        self.host_count = host_count
        self.names = {f"host{number}.example.net": f"203.0.113.{number}" for number in numbers}
        self.names["discovery.example.net"] = "203.0.113.1"
        self.internet = Internet(folder, cleanup, self.names)
        self.authority = Authority(folder / "ca")
        self.trusting = ["env", "no_proxy=*", *(f"{name}={self.authority.file}" for name in (
            "SSL_CERT_FILE", "CURL_CA_BUNDLE", "REQUESTS_CA_BUNDLE"))]  # fmt: skip
        self.key_file = secret_file(folder / "keys", aurora("key", "new"))
        self.lan = Machine(self.internet, "lan")
        self.lan.add_bridge()
        self.servers = [Server(self, number) for number in numbers]
        self.outsider = self.device("outsider", "home NAT")
        self.runtimes: dict[str, Runtime] = {}
        self.devices: dict[Runtime, Device] = {}
        self.peers: list[Peer] = []
        self.peer_numbers = itertools.count()
        permissions = [f"--can={name}" for name in ("public", "read", "register", "send")]
        self.token, _ = wait_until(lambda: self.servers[0].aurora("token", "new", *permissions),
                                   TIMEOUT_S, "the node issues a token")  # fmt: skip
        self.reader_token = self.servers[0].aurora("token", "new", "--can=read")
        self.wait_healthy()

    def get(self, path: str, server: Server, device: Device | None = None) -> dict[str, Any]:
        """Returns the body of a visitor's request, or an empty one after an error."""
        text = (device or self.outsider).run(
            "sh", "-c", 'curl -fsm 10 "$@" || echo {}', "-",
            "-H", f"X-Api-Key: {self.token}", f"https://{server.name}{path}")  # fmt: skip
        return dict(json.loads(text))

    def relay_urls(self, server: Server) -> set[str]:
        return {url for entry in self.get("/v1/ice", server).get("ice_servers", [])
                for url in entry["urls"] if url.startswith("turn")}  # fmt: skip

    def wait_healthy(self) -> None:
        """Waits until each node lists each relay, and each proxy passes requests on."""

        def is_healthy(server: Server) -> bool:
            text = server.run("sh", "-c", 'curl -s --noproxy "*" "$@" || true', "-",
                              "-H", f"X-Api-Key: {self.reader_token}",
                              "127.0.0.1:4780/v1/peers?archetype=turn&health=healthy")
            return text.count('"peer_id"') == 2 * self.host_count and bool(self.relay_urls(server))

        wait_until(lambda: all(map(is_healthy, self.servers)), TIMEOUT_S, "all relays are listed")

    def allocations(self) -> set[str]:
        """Returns the addresses of coturn's relay sockets, according to the kernel."""
        return {line.split()[3] for server in self.servers
                for line in server.run("ss", "-Huanp", "sport >= 49152").splitlines()
                if f"pid={server.coturn.pid}," in line}  # fmt: skip

    def device(self, name: str, network: str) -> Device:
        device = Device(name, Router(self.internet, network))
        device.prefix += self.trusting
        return device

    def runtime(self, program: str, network: str) -> Runtime:
        """Starts a program at its first use, behind its own router. Its name has the form
        KIND[ ROLE], such as "python" or "firefox laptop". The role "camera" gets a full browser
        with permission to use a camera, whose candidates contain its private addresses."""
        name, kind = f"{program} {network}", program.split()[0]
        has_camera = program.endswith(" camera")
        if name not in self.runtimes:
            device = self.device(name, network)
            if kind != "python":
                self._trust_authority(device.folder / (".pki/nssdb" if kind == "chromium" else ""))
            with device.entered():
                # Firefox uses only the route to its page, so that must be of the network's family.
                runtime = Runtime(kind, device.folder, prefix=device.prefix,
                                  has_camera=has_camera, is_full=has_camera,
                                  is_ipv6=not NETWORKS[network].has_ipv4)  # fmt: skip
            self.internet.cleanup.callback(runtime.close)
            self.runtimes[name], self.devices[runtime] = runtime, device
        return self.runtimes[name]

    def _trust_authority(self, database: Path) -> None:
        database.mkdir(parents=True, exist_ok=True)
        run("certutil", "-A", "-d", f"sql:{database}", "-n", "test", "-t", "C,,",
            "-i", self.authority.file)  # fmt: skip

    def peer(self, program: str, network: str) -> Peer:
        """Returns a new visitor. Successive ones have ascending IDs, and prefer different hosts."""
        number = next(self.peer_numbers)
        endpoints = [f"https://{self.servers[(number + offset) % self.host_count].name}"
                     for offset in range(self.host_count)]  # fmt: skip
        runtime = self.runtime(program, network)
        self.peers.append(runtime.peer(f"visitor-{number:04}", endpoints, self.token))
        return self.peers[-1]

    def close_peers(self) -> None:
        peers, self.peers = self.peers, []
        for wait in [peer.runtime.start("close", peer.id) for peer in peers]:
            wait()

    def direct_call(self, caller: str, callee: str) -> Channel:
        """Returns a call between two homes for which coturn has allocated nothing. On a busy
        machine, a direct path can take so long that the client adds relays, so this tries again."""
        for _ in range(10):
            one, other = self.peer(caller, "home NAT"), self.peer(callee, "home NAT")
            before = self.allocations()
            channel = one.connect(other.id)
            channel.ping()
            if self.allocations() <= before:
                return channel
            self.close_peers()
        raise AssertionError("every direct call has allocated a relay")

    def move(self, channel: Channel, network: str) -> float:
        """Moves the channel's device, and returns the seconds until data flows again. Firefox fails
        a connection that sends from a lost address, so only the other side sends meanwhile."""
        (other,) = (peer for peer in self.peers if peer.id == channel.state()["peer_id"])
        device, router = self.devices[channel.peer.runtime], Router(self.internet, network)
        device.wait_quiet()
        started = time.monotonic()
        device.move_to(router)
        other.accept().ping()
        return time.monotonic() - started


def stop(process: subprocess.Popen[bytes]) -> None:
    process.kill()
    process.wait()


@pytest.fixture(scope="module")
def sites(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Callable[[int], Site]]:
    """Returns the site with this number of hosts, which the tests of a file share."""
    if os.geteuid() != 0:
        pytest.skip("only root can make namespaces")
    with contextlib.ExitStack() as cleanup:
        yield functools.cache(lambda count: Site(tmp_path_factory.mktemp("site"), cleanup, count))


@pytest.fixture(name="site")
def site_fixture(sites: Callable[[int], Site], request: pytest.FixtureRequest) -> Iterator[Site]:
    """The optional parameter is the number of hosts."""
    shared = sites(getattr(request, "param", 3))
    yield shared
    for browser in {peer.runtime for peer in shared.peers if peer.runtime.kind != "python"}:
        print(f"--- {browser.log_path}", *browser.call("take_report")["trace"], sep="\n")
    shared.close_peers()
