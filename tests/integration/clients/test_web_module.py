# SPDX-License-Identifier: Apache-2.0
"""Runs the web client's own tests (*.test.mjs below tests/web/) in Node.js against real nodes, and
checks its npm package. The tests can stop nodes through a control server."""

import http.server
import json
import os
import pathlib
import re
import shutil
import threading

import pytest

from harness import BUILD, run

pytestmark = pytest.mark.extended("needs Node.js")

ROOT = pathlib.Path(__file__).resolve().parents[3]
TESTS = ROOT / "tests" / "web"
PACKAGE = BUILD / "web"
TIMEOUT_S = 120


class Control:
    """An HTTP server for the tests: POST /NODE/ACTION starts, stops, kills, freezes or thaws a
    node. The answer has the URLs of all nodes."""

    def __init__(self, cluster):
        self.nodes = {node.name: node for node in cluster.nodes}
        control = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                name, what = self.path.strip("/").split("/")
                try:
                    control.order(name, what)
                    status, body = 200, json.dumps(control.urls())
                except Exception as error:  # the test gets this error, and fails
                    status, body = 500, repr(error)
                self.send_response(status)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body.encode())

            def log_message(self, *_):
                pass

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def order(self, name, what):
        node = self.nodes[name]
        if what == "start":
            others = [other for other in self.nodes.values() if other.is_running()]
            node.start(others[:1])
        else:
            {"kill": node.kill, "stop": node.stop, "freeze": node.freeze, "thaw": node.thaw}[what]()

    def urls(self):
        return {name: f"http://{node.http}" for name, node in self.nodes.items()}

    @property
    def url(self):
        return f"http://127.0.0.1:{self.server.server_port}"

    def close(self):
        self.server.shutdown()
        self.server.server_close()


def node_tests(name, cluster=None, nodes=0):
    """Runs one test file, with this many nodes. A name that two files have needs its folder."""
    (file,) = TESTS.rglob(f"{name}.test.mjs")
    environment = {**os.environ, "AURORA_BUILD": str(BUILD), "NODE_OPTIONS": ""}
    control = None
    if nodes:
        cluster.start(nodes)
        control = Control(cluster)
        environment |= {
            "AURORA_CONTROL": control.url,
            "AURORA_NODES": json.dumps(control.urls()),
        }
    try:
        output = run("node", file, env=environment, cwd=ROOT)
    finally:
        if control:
            control.close()
    counts = dict(re.findall(r"^\S+ (pass|fail|cancelled|skipped) (\d+)$", output, re.M))
    assert int(counts.pop("pass")) > 0 and set(counts.values()) == {"0"}, output


# --- Tests of the JavaScript module ---


@pytest.mark.parametrize("name", ["vectors", "errors", "nodes", "stream", "transport/crowd",
                                  "old_nodes", "sites", "rust_glue"])
def test_without_nodes(name):
    node_tests(name)


@pytest.mark.parametrize("name", ["calls", "call_histories", "rooms", "transfers"])
def test_calls_in_simulated_time(name):
    node_tests(name)


@pytest.mark.parametrize("name", ["room_messages", "room_backlogs", "room_streams",
                                  "peer_security", "room_members", "room_keys", "requests",
                                  "first_session"])
def test_rooms_in_simulated_time(name):
    node_tests(name)


@pytest.mark.parametrize("name", ["connections", "defaults", "options"])
def test_with_one_node(cluster, name):
    node_tests(name, cluster, 1)


@pytest.mark.parametrize("name, nodes", [("peer_data", 0), ("node_data", 1), ("failures", 0)])
def test_data_and_failed_jobs(cluster, name, nodes):
    node_tests(name, cluster, nodes)


def test_tabs_with_one_id(cluster):
    node_tests("shared_id", cluster, 2)


def test_the_module_for_rooms(cluster):
    node_tests("room_module", cluster, 2)


def test_changes_of_tracks_in_simulated_time():
    node_tests("tracks")


@pytest.mark.parametrize("name", ["functions", "client", "connect", "jobs", "life", "program"])
def test_with_three_nodes(cluster, name):
    node_tests(name, cluster, 3)


@pytest.mark.parametrize("name", ["event_bursts", "hostile_signals", "ignored_restarts",
                                  "private_candidates", "spare_connection", "verification"])
def test_rules_of_calls(name):
    node_tests(name)


@pytest.mark.parametrize("name", ["drain", "durations", "load", "parts", "pool", "pool/crowd",
                                  "selection"])
def test_requests_and_pools(name):
    node_tests(name)


def test_every_file_is_run():
    sources = [path.read_text() for path in pathlib.Path(__file__).parent.glob("test_*.py")]
    named = {name for source in sources if "node_tests(" in source
             for name in re.findall(r'"([\w/]+)"', source)}  # fmt: skip
    for file in TESTS.rglob("*.test.mjs"):
        name = file.name.removesuffix(".test.mjs")
        assert {name, f"{file.parent.name}/{name}"} & named, file


def test_an_old_nodejs_is_refused():
    node_tests("version")


# --- Declarations and the npm package ---


def test_everything_exported_is_declared():
    exported = run(
        "node",
        "--input-type=module",
        "--eval",
        f"import * as a from '{(PACKAGE / 'aurora.js').as_uri()}'; "
        "console.log(JSON.stringify(Object.keys(a)))",
    )
    declared = (PACKAGE / "aurora.d.ts").read_text()
    for name in json.loads(exported):
        assert re.search(rf"^export (class |function |){name}\b", declared, re.M), name


@pytest.fixture
def npm(tmp_path):
    """Runs npm offline, with its own home folder."""
    if shutil.which("npm") is None:
        pytest.skip("no npm here")
    environment = {**os.environ, "HOME": str(tmp_path), "npm_config_update_notifier": "false"}

    def call(*words, cwd):
        return run("npm", "--offline", "--no-audit", "--no-fund", *words, cwd=cwd, env=environment)

    return call


def test_the_package_is_packed_installed_and_imported(npm, tmp_path):
    packed = json.loads(npm("pack", "--json", "--silent", "--pack-destination", tmp_path,
                            cwd=PACKAGE))[0]
    names = {entry["path"] for entry in packed["files"]}
    assert {"aurora.js", "aurora.d.ts", "README.md"} <= names
    sources = {str(path.relative_to(PACKAGE)) for path in PACKAGE.rglob("*.js")}
    assert sources <= names
    assert not any(name.startswith(("bundles", "pages")) for name in names)

    app = tmp_path / "app"
    app.mkdir()
    (app / "package.json").write_text('{"private": true, "type": "module"}')
    npm("install", tmp_path / packed["filename"], cwd=app)
    (app / "main.js").write_text(
        "import { DiscoveryClient } from 'aurora-p2p';\n"
        "console.log(new DiscoveryClient({ endpoints: 'http://h' }).peerId);\n"
    )
    assert run("node", "main.js", cwd=app).startswith("peer-")


def test_a_page_remembers_its_handled_messages():
    node_tests("handled")


@pytest.mark.parametrize("name", ["message_queue", "message_histories"])
def test_messages_with_a_model_node(name):
    node_tests(name)


def test_a_client_that_reads_no_messages_keeps_working(cluster):
    node_tests("full_queue", cluster, 1)


@pytest.mark.parametrize("name", ["connect_timeout", "signal_errors", "unloading", "unreachable"])
def test_absent_nodes_and_members(name):
    node_tests(name)


@pytest.mark.parametrize("name", ["budget", "frames_fuzz"])
def test_one_caller_cannot_harm_the_others(name):
    node_tests(name)


def test_events_wait_for_their_first_listener():
    node_tests("held_events")


def test_relays_for_other_libraries_in_simulated_time():
    node_tests("ice")


def test_the_repository_exports_what_the_package_does():
    root, own = (json.loads((ROOT / folder / "package.json").read_text())["exports"]
                 for folder in (".", "clients/web"))  # fmt: skip
    assert json.loads(json.dumps(root).replace("./clients/web/", "./")) == own


def test_the_repository_requires_the_nodejs_that_the_package_does():
    root, own = (json.loads((ROOT / folder / "package.json").read_text())["engines"]
                 for folder in (".", "clients/web"))  # fmt: skip
    assert root == own
