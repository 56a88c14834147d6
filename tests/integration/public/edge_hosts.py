# SPDX-License-Identifier: Apache-2.0
"""A site's nodes behind the HAProxy templates, without systemd. Needs its own network namespace."""

from __future__ import annotations

import contextlib
import http.client
import json
import re
import socket
import ssl
import subprocess
import tempfile
from pathlib import Path

from certificates import Authority
from harness import Cluster, aurora, run, secret_file, wait_until
from releases import ROOT
from site_templates import haproxy, render, replaced, with_failover

NAME, SECRET = "site.example.net", "5ec2e7"
ANN, BEN = "198.51.100.1", "198.51.100.2"
TIMEOUT_S = 60
CONNECTIONS_MAX = 20  # for each address, in place of the template's 1200
UPGRADE = {"Connection": "upgrade", "Upgrade": "websocket", "Sec-WebSocket-Version": "13",
           "Sec-WebSocket-Key": "A" * 22 + "=="}  # fmt: skip


class EdgeHost:
    def __init__(self, site: EdgeSite, number: int) -> None:
        self.site, self.address, self.name = site, f"203.0.113.{number}", f"host{number}"
        self.node = site.cluster.add(self.name, ["--http", f"127.0.{number}.1:4780"])
        self.folder = Path(site.stack.enter_context(tempfile.TemporaryDirectory(dir="/tmp")))
        self.behind = f"127.0.{number}.1"

    def start_proxy(self, others: list[EdgeHost], secret: str = SECRET, certified: str = NAME,
                    authority: Authority | None = None, release: str = "") -> None:  # fmt: skip
        """With `release`, HAProxy gets the configuration that this release has generated."""
        files = (authority or self.site.authority).sign(self.name, f"DNS:{certified}")
        secret_file(self.folder / "site.pem", "".join(Path(file).read_text() for file in files))
        text = haproxy(self.folder, self.site.token) + render("haproxy-behind.cfg")
        if release:
            text = (ROOT / f"tests/releases/{release}/public/haproxy.cfg").read_text()
            text = replaced("/var/lib/aurora-public|/run/aurora-edge", str(self.folder), text)
        else:
            text = with_failover(text, self.folder, NAME, secret, [one.address for one in others])
            text = replaced(r"ca-file \S+", f"ca-file {self.site.authority.file}", text)
            text = replaced("global\n", f"global\n stats socket {self.folder}/admin.sock\n", text)
            text = replaced("127.0.0.1:4779", f"{self.behind}:4779", text)
            text = replaced("(default-server) check", rf"\1 source {self.address} check", text)
        text = replaced("bind :", f"bind {self.address}:", text)
        text = replaced("127.0.0.1:4780", self.node.http, text)
        text = replaced("gt 1200", f"gt {CONNECTIONS_MAX}", text)
        config = self.folder / "haproxy.cfg"
        config.write_text(text)
        process = subprocess.Popen(["haproxy", "-db", "-n", "400", "-f", config])
        self.site.stack.callback(process.wait)
        self.site.stack.callback(process.kill)

        def is_listening() -> bool:
            assert process.poll() is None
            with socket.socket() as probe:
                is_bound = probe.connect_ex((self.address, 443)) == 0
            return is_bound and (self.folder / "admin.sock").exists()

        wait_until(is_listening, TIMEOUT_S, f"{self.name}'s HAProxy listens")

    def statistics(self, other: EdgeHost) -> dict[str, str]:
        """Returns what this host's HAProxy knows about the other host."""
        with socket.socket(socket.AF_UNIX) as admin:
            admin.connect(str(self.folder / "admin.sock"))
            admin.sendall(b"show stat\n")
            names, *rows = (line.split(",") for line in admin.makefile().read().split("\n") if line)
        return next(dict(zip(names, row)) for row in rows if row[1] == other.address)

    def wait_for_check(self, other: EdgeHost, status: str, result: str) -> None:
        def has_result() -> bool:
            row = self.statistics(other)
            return row["status"] == status and re.search(result, row["check_status"]) is not None

        wait_until(has_result, TIMEOUT_S, f"{self.name}'s check of {other.name} is {result}")

    def connect(self, visitor: str = ANN) -> http.client.HTTPConnection:
        context = ssl._create_unverified_context()
        connection = http.client.HTTPSConnection(self.address, 443, timeout=TIMEOUT_S,
                                                 source_address=(visitor, 0), context=context)
        self.site.stack.callback(connection.close)
        return connection

    def request(self, path: str, headers: dict[str, str] | None = None, body: object = None,
                over: http.client.HTTPConnection | None = None) -> tuple[int, str]:  # fmt: skip
        """Sends a request for the site's name. Closes the connection, unless it is given."""
        connection = over or self.connect()
        connection.request("POST" if body else "GET", path, json.dumps(body) if body else None,
                           {"Host": NAME, **(headers or {})})  # fmt: skip
        response = connection.getresponse()
        result = response.status, response.read().decode()
        if not over:
            connection.close()
        return result


class EdgeSite:
    def __init__(self, folder: Path, stack: contextlib.ExitStack, count: int,
                 options: list[str]) -> None:  # fmt: skip
        self.stack, self.authority = stack, Authority(folder / "authority")
        for network in ("203.0.113.0/24", "198.51.100.0/24"):
            run("ip", "route", "add", "local", network, "dev", "lo")
        secret_file(folder / "keys", aurora("key", "new") + "\n")
        self.cluster = Cluster(folder, ["--key-file", str(folder / "keys"), "--access", "all",
                                        "--trust-proxy", "127.0.0.0/8", *options])  # fmt: skip
        stack.callback(self.cluster.close)
        self.hosts = [EdgeHost(self, number + 1) for number in range(count)]
        for host in self.hosts:
            aurora("status", "--wait", "--min-nodes", str(count), "--data", str(host.node.data))
        self.token = self.new_token("public", "read", "register", "signalling")

    def new_token(self, *permissions: str) -> str:
        return str(aurora("token", "new", *(f"--can={each}" for each in permissions),
                          "--data", str(self.hosts[-1].node.data)))  # fmt: skip
