# SPDX-License-Identifier: Apache-2.0
"""The hosts that `aurora public` sets up, each in a network namespace. Needs root.

The calling thread moves to a namespace that stands for the internet, and has no route out. It owns
all of PAGE_NETWORK, which the hosts reach through one router, so their neighbour tables stay small.
"""

from __future__ import annotations

import contextlib
import math
import os
import pathlib
import re
import resource
import shutil
import socket
import subprocess
import tempfile
from typing import Any, Iterator

import npm
from certificates import ECDSA, Authority
from harness import BUILD, Node, aurora, run, secret_file, wait_until
from loads import require
from measure import Missing
from own_network import own_loopback
from public_site import is_ready
from site_templates import TEMPLATES, haproxy, render, replaced, with_failover
from wide_network import NAMESPACE, entered

PAGE_NETWORK = "198.18.0.0/15"
ROUTER = "203.0.113.254"
ORIGIN = "https://example.net"
SITE_NAME = "discovery.example.net"
NODE_PORT = 4780
FILES = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
# Each connection takes two of HAProxy's open files.
PROXY_CONNECTIONS = FILES // 2 - 200
# A page that has just arrived also has a connection for its HTTP requests.
CONNECTIONS_PER_PAGE = 1.5
START_S = 60
KEPT = BUILD / "bench-public"


def ip(*lines: str) -> None:
    run("ip", "-batch", "-", input="\n".join(lines) + "\n")


def address_of(number: int) -> str:
    return f"203.0.113.{number}"


def mac_of(number: int) -> str:
    return f"02:00:00:00:00:{number:02x}"


def neighbours(count: int, device: str) -> list[str]:
    """With these permanent entries, no failed ARP request reveals that a host has died."""
    return [f"neighbour replace {address_of(number)} lladdr {mac_of(number)} dev {device}"
            for number in range(1, count + 1)]  # fmt: skip


def default_permissions() -> list[str]:
    found = re.search(r"(?m)^can='([^']+)'", (TEMPLATES / "settings.bash").read_text())
    assert found, "settings.bash no longer has the default permissions"
    return [f"--can={word}" for word in ["public", *found[1].split()]]


class Host:
    """A server, which is a node or PeerServer, behind its own HAProxy."""

    def __init__(self, site: Site, number: int, count: int) -> None:
        self.site, self.name, self.address = site, f"host{number}", address_of(number)
        self.node = Node(self.name, site.folder)
        self.server: subprocess.Popen[bytes] | None = None
        self.proxies: list[subprocess.Popen[bytes]] = []
        self.is_alive = True
        with own_loopback():
            self.namespace = os.open(NAMESPACE, os.O_RDONLY)
        site.stack.callback(os.close, self.namespace)
        ip(f"link add {self.name} type veth peer name wan address {mac_of(number)} "
           f"netns /proc/{os.getpid()}/fd/{self.namespace}",
           f"link set {self.name} master switch up")  # fmt: skip
        with entered(self.namespace):
            ip(f"address add {self.address}/24 dev wan", "link set wan up",
               f"route add default via {ROUTER}", *neighbours(count, "wan"))  # fmt: skip

    def node_options(self) -> list[str]:
        """The relays are listed, but not checked, since no coturn runs. Without DNS, the host's
        address is also its name."""
        text = render("node.conf", PUBLIC_IP=self.address, HOST=self.address, ORIGIN=ORIGIN,
                      STATE=self.site.folder)  # fmt: skip
        options = ["--http", f"127.0.0.1:{NODE_PORT}", "--key-file", str(self.site.folder / "keys")]
        for name, value in re.findall(r"(?m)^([\w-]+) = (.*)$", text):
            if name == "service":
                value = re.sub(r" (check|check-port|path)=\S+", "", value) + " check=none"
            options += [f"--{name}", value]
        return options + os.environ.get("NODE_FLAGS", "").split()

    def start_node(self) -> None:
        self.node.options = self.node_options()
        with entered(self.namespace):
            self.node.start([other.address for other in self.site.hosts if other is not self])
        self.server = self.node.process

    def start_peerserver(self) -> None:
        with entered(self.namespace):
            self.server = self.site.launch(
                self.name, "node", npm.PACKAGES / "peer/dist/bin/peerjs.js", "--host", "127.0.0.1",
                "--port", NODE_PORT, "--concurrent_limit", 1000000, stdout=subprocess.DEVNULL,
            )  # fmt: skip
        self.wait_for_port(NODE_PORT)

    def start_proxies(self) -> None:
        with entered(self.namespace):
            command = ("haproxy", "-db", "-f", self.site.folder / f"{self.name}.cfg")
            self.proxies = [self.site.launch(f"{self.name}-haproxy", *command)
                            for _ in range(self.site.proxy_count)]  # fmt: skip

    def wait_for_port(self, port: int) -> None:
        def is_listening() -> bool:
            with entered(self.namespace), socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", port)) == 0

        wait_until(is_listening, START_S, f"{self.name} listens on port {port}")

    def is_ready(self) -> bool:
        with entered(self.namespace):
            return bool(is_ready(self.node))

    def metric(self, name: str) -> float:
        with entered(self.namespace):
            return float(self.node.metric(name))

    def command(self, *words: str) -> str:
        with entered(self.namespace):
            return str(aurora(*words, "--data", self.node.data))

    def restart(self) -> None:
        """Does what `systemctl restart aurora` does."""
        self.command("drain")
        self.node.stop(timeout_s=START_S)
        self.start_node()
        wait_until(self.is_ready, START_S, f"{self.name} is ready again")

    def kill_proxies(self) -> None:
        for process in self.proxies:
            process.kill()
        for process in self.proxies:
            process.wait()

    def power_off(self) -> None:
        """Unplugs the host first, so that not even a TCP reset tells of its death."""
        ip(f"link set {self.name} nomaster")
        self.is_alive = False
        self.kill()

    def kill(self) -> None:
        self.kill_proxies()
        if self.server:
            self.server.kill()
            self.server.wait()


class Site:
    """`pages_per_host` decides how many HAProxy processes share a host's port. A real host has one,
    which may open more files than this machine may allow."""

    def __init__(self, folder: pathlib.Path, stack: contextlib.ExitStack, host_count: int,
                 pages_per_host: int) -> None:  # fmt: skip
        self.folder, self.stack = folder, stack
        self.is_peerserver = False
        self.proxy_count = max(1, math.ceil(CONNECTIONS_PER_PAGE * pages_per_host
                                            / PROXY_CONNECTIONS))  # fmt: skip
        ip(f"link add switch address {mac_of(254)} type bridge", "link set switch up",
           f"address add {ROUTER}/24 dev switch", f"route add local {PAGE_NETWORK} dev lo",
           *neighbours(host_count, "switch"))  # fmt: skip
        self.hosts = [Host(self, number + 1, host_count) for number in range(host_count)]
        for host in self.hosts:
            stack.callback(host.kill)
        self.authority = Authority(folder / "authority")

    def launch(self, name: str, *command: object, **options: Any) -> subprocess.Popen[bytes]:
        """Starts a program that ends with the site, and logs to NAME.log."""
        with open(self.folder / f"{name}.log", "ab") as log:
            streams = {"stdin": subprocess.DEVNULL, "stdout": log, "stderr": log}
            process = subprocess.Popen(list(map(str, command)), **{**streams, **options})
        self.stack.callback(process.wait)
        self.stack.callback(process.kill)
        return process

    def living(self) -> list[Host]:
        return [host for host in self.hosts if host.is_alive]

    def start_nodes(self) -> None:
        secret_file(self.folder / "keys", aurora("key", "new") + "\n")
        secret_file(self.folder / "turn-secret", os.urandom(32).hex() + "\n")
        for host in self.hosts:
            host.start_node()
        wait_until(lambda: all(map(Host.is_ready, self.hosts)), START_S, "all nodes are ready")
        admin = self.hosts[0].command("token", "new", "--can=admin")
        for host in self.hosts:
            host.node.session.headers["X-Api-Key"] = admin
        for host in self.hosts:
            self.wait_for_relays(host)
        self.start_proxies(self.hosts[0].command("token", "new", *default_permissions()))

    def wait_for_relays(self, host: Host) -> None:
        def lists_all() -> bool:
            servers = host.node.get("/v1/ice").text
            return all(f"turn:{each.address}:" in servers for each in self.hosts)

        with entered(host.namespace):
            wait_until(lists_all, START_S, f"{host.name} lists the relays of all hosts")

    def start_peerserver(self) -> None:
        (host,) = self.hosts
        self.is_peerserver = True
        host.start_peerserver()
        self.start_proxies("none")

    def write_certificate(self) -> None:
        assert "KEY_ALGO=prime256v1" in (TEMPLATES / "dehydrated.conf").read_text()
        names = ",".join(["DNS:*.example.net", *(f"IP:{host.address}" for host in self.hosts)])
        files = self.authority.sign("site", names, kind=ECDSA)
        secret_file(self.folder / "site.pem", "".join(pathlib.Path(f).read_text() for f in files))

    def add_failover(self, config: str, host: Host) -> str:
        others = [other.address for other in self.hosts if other is not host]
        if not others:
            return config
        sockets = self.stack.enter_context(tempfile.TemporaryDirectory())
        config = with_failover(config, pathlib.Path(sockets), SITE_NAME, "secret", others)
        return replaced(r"ca-file \S+", f"ca-file {self.authority.file}", config)

    def start_proxies(self, token: str) -> None:
        self.write_certificate()
        threads = max(1, len(os.sched_getaffinity(0)) // self.proxy_count)
        limits = f"global\n    nbthread {threads}\n    maxconn {PROXY_CONNECTIONS}"
        text = replaced(r"(?m)^global$", limits, haproxy(self.folder, token))
        for host in self.hosts:
            (self.folder / f"{host.name}.cfg").write_text(self.add_failover(text, host))
            host.start_proxies()
        for host in self.hosts:
            host.wait_for_port(443)


def keep_logs(folder: pathlib.Path) -> None:
    shutil.rmtree(KEPT / folder.name, ignore_errors=True)
    (KEPT / folder.name).mkdir(parents=True)
    for log in folder.glob("*.log"):
        shutil.copy(log, KEPT / folder.name)


@contextlib.contextmanager
def running_site(folder: pathlib.Path, host_count: int, pages_per_host: int,
                 is_peerserver: bool = False) -> Iterator[Site]:  # fmt: skip
    """Yields a site without pages. Creates the folder, and afterwards copies its logs to KEPT."""
    require("haproxy", "haproxy")
    resource.setrlimit(resource.RLIMIT_NOFILE, (FILES, FILES))
    if is_peerserver:  # now, while the package registry can be reached
        require("npm", "npm")
        npm.install(npm.SHARED, npm.PACKAGES.parent)
    folder.mkdir()
    with contextlib.ExitStack() as stack:
        try:
            stack.enter_context(own_loopback())
        except PermissionError as error:
            raise Missing("network namespaces", command="run it as root") from error
        stack.callback(keep_logs, folder)
        site = Site(folder, stack, host_count, pages_per_host)
        if is_peerserver:
            site.start_peerserver()
        else:
            site.start_nodes()
        yield site
