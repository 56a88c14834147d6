# SPDX-License-Identifier: Apache-2.0
"""Tests the one file that nodes serve as aurora.js: its size, and pages that load it twice,
through a public site's proxy, or from nodes of two releases."""

from __future__ import annotations

import contextlib
import gzip
import re
import socket
import subprocess
import urllib.request
from pathlib import Path
from types import SimpleNamespace
from typing import Iterator

import pytest

import harness
import manual
import npm
import pages
import releases
from dialogue import Program
from harness import Cluster, Node, wait_until
from own_network import own_network  # noqa: F401 (a fixture)
from site_templates import narrow_permissions, node_settings, plain_haproxy
from test_web_pages import Tab, wait_listed

ENTRY = "/clients/web/aurora.js"
# The size limits only catch accidents, such as a bundle that is not minified.
COMPRESSED_MAX_BYTES = 88_000
ROOM_ENTRY = "/clients/web/aurora_room.js"
ROOM_MAX_BYTES = 55_000
REQUESTS_MAX = 5
TIMEOUT_S = 90  # includes the start of Chromium
ROUND_ROBIN = """defaults
    mode http
    timeout connect 5s
    timeout client 50s
    timeout server 50s
listen nodes
    bind 127.0.0.1:80
    balance roundrobin
    server today {}
    server released {}
"""
# Stands before a public site's proxy, and prints each request as soon as its response begins.
REQUEST_LOG = """listen counter
    bind 127.0.0.1:{0}
    log stdout format raw local0
    log-format "%rt request %HM %HP"
    option logasap
    server site 127.0.0.2:{0}
"""
REPORT_GREETING = """<script>
new MutationObserver(() => fetch('https://discovery.example.net/greeted', { mode: 'no-cors' }))
  .observe(log, { childList: true });
</script>"""

in_browser = pytest.mark.extended("needs root and a browser")


@pytest.fixture
def stack(own_network: None) -> Iterator[contextlib.ExitStack]:  # noqa: F811
    """The test has its own network, so fixed ports are free."""
    with contextlib.ExitStack() as made:
        yield made


def open_tab(stack: contextlib.ExitStack, folder: Path, source: object) -> Tab:
    tab = Tab(source)
    stack.enter_context(tab.server)
    stack.callback(tab.server.shutdown)
    stack.enter_context(pages.shown(f"http://127.0.0.1:{tab.server.server_port}/", folder))
    assert tab.results.get(timeout=TIMEOUT_S) == "loaded"
    return tab


def start_haproxy(stack: contextlib.ExitStack, file: Path, config: str, port: int) -> Program:
    file.write_text(config)
    haproxy: Program = stack.enter_context(Program("haproxy", "-db", "-f", str(file)))

    def is_listening() -> bool:
        assert haproxy.process.poll() is None, haproxy.lines
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    wait_until(is_listening, TIMEOUT_S, "HAProxy listens")
    return haproxy


def start_mixed_balancer(stack: contextlib.ExitStack, cluster: Cluster, folder: Path,
                         **urls: str) -> list[Node]:
    """Sends the given URLs to the nodes `today` and `released`, and all others to both in turn."""
    nodes = [cluster.add("today")]
    cluster.program = releases.program(releases.PREVIOUS)
    nodes.append(cluster.add("released"))
    cluster.wait_all_alive()
    rules = "".join(f"    use-server {name} if {{ url {url} }}\n" for name, url in urls.items())
    config = ROUND_ROBIN.format(*(node.http for node in nodes)) + rules
    start_haproxy(stack, folder / "haproxy.cfg", config, 80)
    return nodes


@pytest.mark.parametrize("entry, limit", [(ENTRY, COMPRESSED_MAX_BYTES),
                                          (ROOM_ENTRY, ROOM_MAX_BYTES)])  # fmt: skip
def test_the_entry_points_are_small_bundles(node: Node, entry: str, limit: int) -> None:
    request = urllib.request.Request(node.url(entry), headers={"Accept-Encoding": "gzip"})
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as response:
        compressed = response.read()
    print(f"{entry}: {len(compressed)} bytes compressed")
    assert len(compressed) <= limit
    text = gzip.decompress(compressed).decode()
    assert not re.search(r"""\b(from|import)\s*\(?["'`]\.""", text)
    head = text[:300]
    assert "SPDX-License-Identifier: Apache-2.0" in head and "Aurora developers" in head


@pytest.mark.parametrize("entry", [ENTRY, ROOM_ENTRY])
def test_a_browser_gets_a_bundle_with_brotli(node: Node, entry: str) -> None:
    request = urllib.request.Request(node.url(entry), headers={"Accept-Encoding": "gzip, br"})
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as response:
        assert response.headers.get_all("Content-Encoding") == ["br"]
        assert "Accept-Encoding" in ", ".join(response.headers.get_all("Vary"))
        compressed = response.read()
    plain = node.get(entry, headers={"Accept-Encoding": "identity"}).content
    assert subprocess.check_output(["brotli", "--decompress"], input=compressed) == plain


def test_nodes_serve_no_source_modules(node: Node) -> None:
    web = releases.ROOT / "clients/web"
    files = [str(file.relative_to(web)) for file in [*web.rglob("*.js"), *web.rglob("*.ts")]]
    served = {name for name in files if node.get(f"/clients/web/{name}").ok}
    entries = ["aurora", "aurora_room", "aurora_wasm_client", "ice"]
    assert served == {"pages/try.js", *(name + end for name in entries for end in (".js", ".d.ts"))}
    for source in [*web.glob("*.js"), *web.glob("src/**/*.js")]:
        assert (harness.BUILD / "web" / source.relative_to(web)).read_bytes() == source.read_bytes()
        if "src" in source.relative_to(web).parts:  # its path in the previous release
            assert node.get(f"/clients/web/{source.name}").status_code == 404


def test_the_rooms_bundle_is_made_from_its_sources_as_they_are(node: Node) -> None:
    plain = harness.run("esbuild", "clients/web/bundles/aurora_room.js", "--bundle", "--minify",
                        "--format=esm", cwd=releases.ROOT)
    assert node.get(ROOM_ENTRY).text.endswith(plain) and "AURORA_API_KEY_FILE" not in plain


@pytest.mark.extended("needs Node.js")
def test_a_recent_esbuild_also_gives_a_small_bundle_for_safari_15(tmp_path: Path) -> None:
    npm.install(npm.SHARED, npm.PACKAGES.parent)
    bundle = tmp_path / "aurora.mjs"
    harness.run("node/daemon/app/bundle.sh", npm.PACKAGES / ".bin/esbuild",
                "clients/web/bundles/aurora.js", bundle, cwd=releases.ROOT)
    assert len(gzip.compress(bundle.read_bytes())) <= COMPRESSED_MAX_BYTES
    assert "static{" not in bundle.read_text()
    script = f"console.log(String(new (await import('{bundle.as_uri()}')).DiscoveryClient()))"
    assert harness.run("node", "--input-type=module", "-e", script) == "[object DiscoveryClient]\n"


@in_browser
def test_a_page_may_load_two_copies_of_the_library(
    stack: contextlib.ExitStack, cluster: Cluster, tmp_path: Path
) -> None:
    (node,) = cluster.start(1)
    tab = open_tab(stack, tmp_path, node)
    tab.run(f"""window.endpoints = '{node.url("")}';
        window.bundle = await import(`${{endpoints}}{ENTRY}`);
        window.second = await import(`${{endpoints}}{ENTRY}?second`);""")
    assert tab.run("return [bundle.DiscoveryClient.name, bundle.Identity === second.Identity]") == [
        "DiscoveryClient", False]

    # Each copy's client signs with the other copy's identity.
    peer_ids = [tab.run(f"""const identity = await {other}.Identity.create();
        const client = await {own}.DiscoveryClient.create({{ endpoints, identity }});
        await client.startHeartbeat();
        return identity.peerId;""") for own, other in (("bundle", "second"), ("second", "bundle"))]
    wait_listed(node, *peer_ids)

    assert tab.run("""const errors = await Promise.all([bundle, second].map(
          (copy) => copy.DiscoveryClient.create({ endpoints: 'ftp://x' }).catch((error) => error)));
        class Own extends bundle.AuroraError {}
        const others = [new Own('invalid', ''), Object.assign(new Error(), { name: 'AuroraError' }),
                        null, 'text'];
        return [bundle.AuroraError, second.AuroraError, Own].map(
          (type) => [...errors, ...others].map((error) => Number(error instanceof type)));""") == [
        [1, 1, 1, 0, 0, 0], [1, 1, 1, 0, 0, 0], [0, 0, 1, 0, 0, 0]]

    # Each copy has its own hooks for the back/forward cache, and its own timers.
    tab.leave()
    wait_listed(node)
    tab.back()
    wait_listed(node, *peer_ids)


@in_browser
def test_a_page_loads_through_a_balancer_that_alternates_with_the_previous_release(
    stack: contextlib.ExitStack, cluster: Cluster, tmp_path: Path
) -> None:
    today, released = start_mixed_balancer(stack, cluster, tmp_path)
    tab = open_tab(stack, tmp_path, SimpleNamespace(url=lambda path: f"http://127.0.0.1{path}"))
    # The second request goes to the older node, whose wrapper then uses today's bundle.
    assert tab.run("""const original = await import(
          'http://127.0.0.1/clients/web/aurora_wasm_client.js');
        await start('page');
        return original.discovery_health('http://127.0.0.1');""") is True
    # A mixture of two releases' modules may load by chance, so check that there is none.
    assert tab.run("""return performance.getEntriesByType('resource')
          .flatMap(({ name }) => name.split('/clients/web/').slice(1));""") == [
        "aurora.js", "aurora_wasm_client.js"]
    wait_listed(today, "page")
    wait_listed(released, "page")


@in_browser
@pytest.mark.parametrize("first, second", [("today", "released"), ("released", "today")])
def test_each_entry_point_loads_from_either_release(
    stack: contextlib.ExitStack, cluster: Cluster, tmp_path: Path, first: str, second: str
) -> None:
    """aurora_wasm_client.js imports aurora.js, which here comes from the other release."""
    names = ["aurora_room.js", "ice.js", "aurora_wasm_client.js"]
    others = " ".join(f"/clients/web/{name}" for name in names)
    start_mixed_balancer(stack, cluster, tmp_path, **{first: ENTRY, second: others})
    tab = open_tab(stack, tmp_path, SimpleNamespace(url=lambda path: f"http://127.0.0.1{path}"))
    assert tab.run(f"""const [room, ice, original] = await Promise.all({names}.map(
          (name) => import(`http://127.0.0.1/clients/web/${{name}}`)));
        const joined = await room.joinRoom('http://127.0.0.1', 'lobby');
        return [room.joinRoom.name, joined.constructor.name, typeof ice.loadIceConfig,
                await original.discovery_health('http://127.0.0.1')];""") == [
        "joinRoom", "Room", "function", True]


@in_browser
@pytest.mark.parametrize("console, module", [("today", "released"), ("released", "today")])
def test_the_consoles_try_view_starts_if_the_other_release_answers_for_its_module(
    stack: contextlib.ExitStack, cluster: Cluster, tmp_path: Path, console: str, module: str
) -> None:
    urls = {console: "/demo", module: "/clients/web/pages/try.js"}
    nodes = start_mixed_balancer(stack, cluster, tmp_path, **urls)
    stack.enter_context(pages.shown("http://127.0.0.1/demo", tmp_path))
    wait_until(lambda: any(node.metric("aurora_http_connects") for node in nodes), TIMEOUT_S,
               "the view opens its WebSocket")


@in_browser
def test_the_public_sites_page_needs_few_requests_for_its_first_call(
    stack: contextlib.ExitStack, cluster: Cluster, tmp_path: Path
) -> None:
    """Counts at the proxy, which also sees preflights and WebSockets. It counts until the greeting
    has arrived, which is later than the offer. The first visitor has a proxy of its own."""
    # Chromium gathers ICE candidates only on the interface of the default route.
    for command in ("link add lan up type veth peer name other", "link set other up",
                    "address add 192.0.2.1/24 dev lan", "route add default dev lan"):
        harness.run("ip", *command.split())
    keys = harness.secret_file(tmp_path / "keys", harness.aurora("key", "new"))
    settings = [f"--{name}={value}" for name, value in node_settings().items()]
    node = cluster.add("site", [*settings, "--key-file", keys])
    token = harness.aurora("token", "new", "--data", node.data, *narrow_permissions())

    def visit(port: int) -> Program:
        folder = tmp_path / str(port)
        (folder / "site").mkdir(parents=True)
        config = plain_haproxy(folder, f"127.0.0.2:{port}", node.http, token)
        haproxy = start_haproxy(stack, folder / "haproxy.cfg",
                                config + REQUEST_LOG.format(port), port)
        page = manual.example("public-site-page") + REPORT_GREETING
        (folder / "site/index.html").write_text(
            page.replace("https://discovery.example.net", f"http://127.0.0.1:{port}"))
        stack.enter_context(pages.shown(stack.enter_context(pages.served(folder / "site")), folder))
        return haproxy

    visit(81).says("request GET /discover", TIMEOUT_S)
    proxy = visit(82)
    proxy.says("request GET /greeted", TIMEOUT_S)
    by_number = dict(re.findall(r"(\d+) request (\w+ /.*)", "\n".join(proxy.lines)))
    seen = list(by_number.values())  # HAProxy may print a request twice
    seen = seen[: seen.index("GET /greeted")]
    print(seen)
    assert {f"GET {ENTRY}", "GET /v1/connect"} <= set(seen) and len(seen) <= REQUESTS_MAX, seen
