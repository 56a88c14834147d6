# SPDX-License-Identifier: Apache-2.0
"""Sets up a public site by hand, and migrates to it, on three hosts behind one-to-one NAT.

The tests follow both today's manual and that of 1.9.0, whose sites must work with today's nodes.
Two visitors have their own network namespaces, with routes to those hosts but not to each other.
"""

import contextlib
import gzip
import json
import os
import re
import shutil
import socket
import sys
from pathlib import Path

import pytest

import manual
import npm
import operator_hosts
import pages
import site_config
from certificates import Authority
from dialogue import Program
from harness import run, wait_until
from hosts import ROOT, connected_hosts
from releases import RELEASES
from site_templates import TEMPLATES

pytestmark = [
    pytest.mark.extended("needs root and a browser"),
    pytest.mark.release_check("boots six machines, and starts a browser ten times"),
    pytest.mark.skipif(os.geteuid() != 0, reason="only root can make namespaces"),
]

BROWSER = ROOT / "tests/integration/console/browser"
NAME, VISITORS = "discovery.example.net", ("198.51.100.7", "198.51.100.8")
PUBLIC = {f"host{number}": f"203.0.113.{number}" for number in (1, 2, 3)}
SITES = ("example.net", "www.example.net", "other.example.net")
TIMEOUT_S = 60
SITE_SERVER = """import http.server, ssl, sys
server = http.server.ThreadingHTTPServer(("127.0.0.1", 443), http.server.SimpleHTTPRequestHandler)
context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain(*sys.argv[1:])
server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
print("listening", flush=True)
server.serve_forever()
"""
STUN_COOKIE = bytes.fromhex("2112a442")
STUN_CLIENT = f"""import socket, sys
udp = socket.socket(type=socket.SOCK_DGRAM)
udp.settimeout({TIMEOUT_S})
udp.connect((sys.argv[1], 3478))
udp.send(bytes([0, 1, 0, 0]) + {STUN_COOKIE} + bytes(12))
print(udp.recv(1500).hex())
"""


def released_examples(version):
    if not (ROOT / ".git").exists():
        pytest.skip("the released guides come from the git history, and this tree has none")
    (commit,) = (release.commit for release in RELEASES if release.version == version)
    guides = (f"{commit}:docs/start/{name}.md" for name in ("public-site", "migrating"))
    return manual.parse(run("git", "show", *guides, cwd=ROOT))


def with_own_values(commands, name):
    values = f"name={name}.example.net private=10.0.0.{name[-1]} public={PUBLIC[name]}"
    commands = re.sub(".*secret=SECRET", f"{values} secret={'5a' * 32}", commands)
    return re.sub("(?m)^templates=.*", "templates=/var/templates", commands)


def put_behind_nat(host):
    public, private = PUBLIC[host.name], f"10.0.0.{host.name[-1]}"
    host.ip("route", "add", "198.51.100.0/24", "dev", "lan")
    run("nsenter", "--target", host.pid, "--net", "nft",
        "table ip nat { chain inward { type nat hook prerouting priority -100; "
        f"ip daddr {public} dnat to {private}; }}; "
        "chain outward { type nat hook postrouting priority 100; "
        f"ip daddr 198.51.100.0/24 snat to {public}; }}; }}")  # fmt: skip


class Visitor:
    """A machine on the internet. `prefix` runs a command on it."""

    def __init__(self, host, address, folder, authority):
        self.address, self.folder = address, folder
        host.ip("address", "flush", "dev", "lan")
        host.ip("address", "add", address, "dev", "lan")
        host.ip("route", "add", "unreachable", "198.51.100.0/24")
        # Chromium gathers ICE candidates only on the interface of the default route.
        host.ip("route", "add", "default", "dev", "lan")
        for name, public in PUBLIC.items():
            host.ip("route", "add", public, "via", f"10.0.0.{name[-1]}", "dev", "lan", "onlink")
        self.prefix = ["nsenter", "--target", host.pid, "--net", "unshare", "--mount",
                       "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', f"{folder}/names",
                       "env", "no_proxy=*", f"PYTHONPATH={ROOT}/clients/python",
                       *(f"{name}={authority.file}" for name in
                         ("SSL_CERT_FILE", "CURL_CA_BUNDLE", "REQUESTS_CA_BUNDLE"))]  # fmt: skip

    def curl(self, path, token, *options, host="discovery"):
        return run(*self.prefix, "curl", "-sSm", TIMEOUT_S, *options,
                   "-H", f"X-Api-Key: {token}", f"https://{host}.example.net{path}")  # fmt: skip

    def request(self, path, token="", body=None, method=None, host="discovery"):
        """Returns the status and the body."""
        options = ["-d", json.dumps(body)] if body else ["-X", method or "GET"]
        output = self.curl(path, token, "-w", "%{http_code}", *options, host=host)
        return int(output[-3:]), output[:-3]

    def register(self, token, peer_id, archetype):
        body = {"peer_id": peer_id, "archetypes": [archetype], "address": self.address, "port": 1}
        base = f"/dev/access_token={token}" if token else "/dev"
        return self.request(f"{base}/register", body=body)[0]

    def run_python(self, token):
        program = manual.example("migration-python", "python").replace("TOKEN", token)
        return run(*self.prefix, sys.executable, "-c", program)

    def open_page(self, site):
        return Program(*self.prefix, "node", str(BROWSER / "windows.mjs"),
                       str(npm.installed(BROWSER)), str(self.folder / "chromium"),
                       f"https://{site}/", "1")  # fmt: skip


class Deployment:
    """What the guide expects before it starts: a cluster, names and a certificate."""

    def __init__(self, folder, stack, version):
        self.folder, self.is_current = folder, version == "today"
        self.released = [] if self.is_current else released_examples(version)
        machines = stack.enter_context(connected_hosts(folder, 5))
        self.hosts = machines[:3]
        authority = Authority(folder / "ca")
        certified = NAME, *SITES, *(f"{name}.example.net" for name in PUBLIC)
        self.certificate = authority.sign("site", ",".join(f"DNS:{name}" for name in certified))
        self.visitors = [Visitor(host, address, folder, authority)
                         for host, address in zip(machines[3:], VISITORS)]  # fmt: skip
        for host in self.hosts:
            put_behind_nat(host)
            host.install_like_the_packages()
            operator_hosts.prepare(host)
            operator_hosts.add_coturn(host)
            shutil.copytree(TEMPLATES, host.folder / "var/templates")
            # As on many Debian hosts, the host's own name resolves to a loopback address.
            operator_hosts.write(host.folder / "etc/hosts", "127.0.0.1 localhost\n"
                                 f"127.0.1.1 {host.name}.example.net {host.name}\n")  # fmt: skip
            operator_hosts.write(host.folder / "etc/ssl/private/aurora.pem",
                                 "".join(Path(file).read_text() for file in self.certificate))
        names = "".join(f"{public} {NAME} {name}.example.net\n" for name, public in PUBLIC.items())
        (folder / "names").write_text(f"127.0.0.1 localhost {' '.join(SITES)}\n{names}")
        script = f'#!/bin/sh\nexec {pages.headless_chromium()} --ignore-certificate-errors "$@"\n'
        operator_hosts.write(folder / "chromium", script, 0o755)
        for host in self.hosts[1:]:
            host.sh(self.hosts[0].sh("aurora invite --bind 10.0.0.1"))
        self.terminals = {host.name: operator_hosts.log_in(host, stack) for host in self.hosts}

    def blocks(self, name):
        if self.is_current:
            return manual.blocks(name)
        return [block for block in self.released if block.name == name]

    def new_token(self, example="public-site-token"):
        command = self.blocks(example)[0].text.strip()
        return self.terminals["host1"].run(f"{command} 2>/dev/null").strip()

    def wait_ready(self):
        for name, terminal in self.terminals.items():
            terminal.run("aurora status --wait --min-nodes 3 --timeout 60")
            wait_until(lambda: self.visitors[0].request("/ready", host=name)[0] == 200, TIMEOUT_S,
                       f"{name} serves HTTPS")  # fmt: skip

    @contextlib.contextmanager
    def disconnected(self, host):
        nft = "nsenter", "--target", host.pid, "--net", "nft"
        chains = (f"chain {hook} {{ type filter hook {hook} priority 0; policy drop; }};"
                  for hook in ("input", "output"))  # fmt: skip
        run(*nft, f"table ip dead {{ {' '.join(chains)} }}")
        try:
            yield
        finally:
            run(*nft, "delete table ip dead")
            self.wait_ready()

    @contextlib.contextmanager
    def site(self, example, token):
        """Serves the example's page to both visitors."""
        html = self.blocks(example)[0].text.replace("TOKEN", token)
        if self.is_current and example == site_config.PAGE:
            html = site_config.page("")
        (self.folder / "index.html").write_text(html)
        with contextlib.ExitStack() as stack:
            for visitor in self.visitors:
                command = *visitor.prefix, sys.executable, "-c", SITE_SERVER, *self.certificate
                stack.enter_context(Program(*command, cwd=self.folder)).says("listening")
            yield


@pytest.fixture(scope="module", name="deployment", params=["today", "1.9.0"])
def configured_deployment(tmp_path_factory, request):
    with contextlib.ExitStack() as stack:
        deployment = Deployment(tmp_path_factory.mktemp("public-site"), stack, request.param)
        for block in deployment.blocks("public-site-setup"):
            names, commands = operator_hosts.commands_of(block.language, block.text)
            for name in names:
                deployment.terminals[name].run(with_own_values(commands, name))
        deployment.wait_ready()
        yield deployment


def test_every_node_is_reachable_by_its_proxies_and_requires_a_token(deployment):
    for number, host in enumerate(deployment.hosts, 1):
        address = "127.0.0.1" if deployment.is_current else f"10.0.0.{number}"
        assert host.sh(f"curl -so /dev/null -w '%{{http_code}}' {address}:4780/discover") == "401"


def test_every_host_serves_stun_and_turn_at_its_public_address(deployment):
    token, visitor = deployment.new_token(), deployment.visitors[0]
    mapped = bytes(a ^ b for a, b in zip(socket.inet_aton(visitor.address), STUN_COOKIE))
    servers = visitor.request("/v1/ice", token)[1]
    for name, public in PUBLIC.items():
        relay = f"{name}.example.net" if deployment.is_current else public
        assert f"stun:{public}:3478" in servers and f"turn:{relay}:3479" in servers
        assert mapped.hex() in run(*visitor.prefix, sys.executable, "-c", STUN_CLIENT, public)


@pytest.mark.parametrize("action", ["restart aurora-turn", "restart nftables", "reload nftables"])
def test_coturn_never_stays_without_its_firewall_rules(deployment, action):
    if not deployment.is_current:
        pytest.skip("that guide has no firewall rules")
    host = deployment.hosts[2]
    host.sh(f"systemctl start nftables; nft delete table inet aurora_public; systemctl {action}")
    wait_until(lambda: "aurora_public" in host.sh("nft list tables"), TIMEOUT_S, "they are loaded")
    wait_until(lambda: host.sh("systemctl is-active aurora-turn || true") == "active\n",
               TIMEOUT_S, "coturn runs")  # fmt: skip


def test_lists_and_the_library_are_compressed(deployment):
    token, visitor = deployment.new_token(), deployment.visitors[0]
    file = deployment.folder / "response"
    for path, text in (("/discover", b'"peers"'), ("/clients/web/aurora.js", b"DiscoveryClient")):
        visitor.curl(path, token, "-H", "Accept-Encoding: gzip", "-o", file)
        assert text in gzip.decompress(file.read_bytes())


def test_visitor_can_do_only_what_the_guide_lists(deployment):
    token, (visitor, stranger) = deployment.new_token(), deployment.visitors
    worker = deployment.new_token("migration-python")
    visitor.run_python(worker)
    if deployment.is_current:
        token = ""  # HAProxy adds it
    for path in ("/dev/discover", "/v1/ice"):
        assert [visitor.request(path, one)[0] for one in ("", token, "wrong")] == [
            401 if token else 200, 200, 401], path  # fmt: skip
    for path in ("/v1/members", "/metrics"):
        assert visitor.request(path, token)[0] == 403, path
    assert visitor.request("/v1/catalog/services", worker)[0] == 404
    for peer in (("visitor-2", "worker"), ("visitor-2", "stun"), ("worker-2", "browser")):
        assert visitor.register(token, *peer) == 403, peer
    assert visitor.request("/v1/peers/worker-1", token, method="DELETE")[0] == 403
    assert visitor.request("/v1/peers/worker-1/messages", token, {"data": 1})[0] == 403

    assert visitor.register(token, "visitor-1", "browser") == 200
    assert stranger.register(token, "visitor-1", "browser") == 401
    for header in ("X-Forwarded-For: ", "X-Real-IP: ", "Forwarded: for="):
        options = "-X", "DELETE", "-w", "%{http_code}", "-H", header + visitor.address
        assert stranger.curl("/v1/peers/visitor-1", token, *options).endswith("401"), header
    assert visitor.request("/v1/peers/visitor-1", token, method="DELETE")[0] == 200


def test_renewed_token_keeps_the_peers_of_the_old_one(deployment):
    terminal, visitor = deployment.terminals["host1"], deployment.visitors[0]
    old, new = (deployment.new_token() for _ in range(2))
    assert visitor.register(old, "visitor-3", "browser") == 200

    def heartbeat(token):
        path = f"/dev/access_token={token}/heartbeat"
        return visitor.request(path, body={"peer_id": "visitor-3"})[0]

    old_id = json.loads(terminal.run(f"aurora token show --json {old}"))["id"]
    terminal.wait_for("sudo aurora token list", old_id)
    terminal.run(manual.example("public-site-revoke").replace("ID", old_id))
    wait_until(lambda: (heartbeat(old), heartbeat(new)) == (401, 200), TIMEOUT_S, "it is revoked")
    assert visitor.request("/v1/peers/visitor-3", new, method="DELETE")[0] == 200


def test_original_pages_of_both_sites_and_python_find_each_other(deployment):
    worker, page = deployment.new_token("migration-python"), deployment.new_token()
    visitor = deployment.visitors[0]

    def found_by_python():
        return set(re.findall(r"visitor-\w{8}-", visitor.run_python(worker)))

    before = found_by_python()
    with deployment.site("migration-page", page):
        for site, pattern in zip(SITES, (": worker-1$", ": worker-1$", "CORS")):
            with visitor.open_page(site) as window:
                window.says(pattern, TIMEOUT_S)
                window.ends()
    wait_until(lambda: len(found_by_python() - before) == 2, TIMEOUT_S, "Python finds both pages")
    for host in deployment.hosts:
        log = host.sh("journalctl --sync; journalctl --output=cat")
        assert worker not in log and page not in log


def test_monitoring_commands(deployment):
    output = deployment.terminals["host2"].run(manual.example("migration-monitoring"))
    assert "aurora_http_responses_total" in output


def test_two_strangers_exchange_greetings_and_outlive_a_host(deployment):
    token = deployment.new_token()
    first, second = deployment.visitors

    def listed():
        peers = json.loads(first.request("/discover?archetype=browser", token)[1])["peers"]
        return {peer["peer_id"]: peer["address"] for peer in peers}

    def home_of(peer_id, host):
        curl = f"curl -sH 'X-Api-Key: {token}' 127.0.0.1:4780/v1/peers/{peer_id}"
        return json.loads(host.sh(curl)).get("home")

    with deployment.site("public-site-page", token):
        with first.open_page(SITES[0]) as one, second.open_page(SITES[1]) as other:
            ids = {window.says(r"hello from (visitor-\S+)", TIMEOUT_S) for window in (one, other)}
            address = "unreachable.invalid" if deployment.is_current else "browser"
            assert [listed()[peer_id] for peer_id in ids] == [address] * 2
            home = home_of(min(ids), deployment.hosts[0])
            dead, *others = sorted(deployment.hosts, key=lambda host: host.name != home)
            assert dead.name == home
            names = {host.name for host in others}
            with deployment.disconnected(dead):
                wait_until(lambda: {home_of(each, others[0]) for each in ids} <= names, TIMEOUT_S,
                           ("both pages are registered at the others", one.lines))  # fmt: skip
            one.ends()
            other.ends()
