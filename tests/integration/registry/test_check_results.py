# SPDX-License-Identifier: Apache-2.0
"""Health checks: the first result, thresholds, HTTPS, reused addresses and hung checks."""

import http.server
import json
import queue
import socket
import ssl
import threading

import pytest

import harness
from aurora_p2p import AuroraP2PClient
from certificates import Authority
from harness import wait_until

pytestmark = pytest.mark.extended("has more cases than `make test` has time for")


class Server(http.server.ThreadingHTTPServer):
    """A web server that responds with 200, or with the statuses that the test puts in `script`."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.server.hosts.append(self.headers["Host"])
            self.send_response(self.server.script.get(timeout=30) if self.server.script else 200)
            self.end_headers()

        def log_message(self, *_):
            pass

    def __init__(self, port=0, tls=None, script=None):
        super().__init__(("127.0.0.1", port), self.Handler)
        self.hosts, self.script, self.port = [], script, self.server_address[1]
        if tls is not None:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def handle_error(self, *_):
        pass

    def close(self):
        self.shutdown()
        self.server_close()


@pytest.fixture
def serve():
    made = []
    yield lambda *given, **more: made.append(Server(*given, **more)) or made[-1]
    for server in made:
        server.close()


@pytest.fixture
def silent_port():
    """A port that accepts connections, and never responds."""
    with socket.create_server(("127.0.0.1", 0), backlog=1024) as listener:
        yield listener.getsockname()[1]


def register(node, peer_id, port, check, archetype="web", **more):
    body = {"peer_id": peer_id, "port": port, "archetypes": [archetype], "check": check, **more}
    response = node.post("/register", body)
    assert response.ok, response.text


def record(node, peer_id):
    return node.get(f"/v1/peers/{peer_id}").json()


def wait_for(node, peer_id, **fields):
    wait_until(lambda: fields.items() <= record(node, peer_id).items(), 10, f"{peer_id}: {fields}")


def javascript(node, code):
    module = json.dumps(str(harness.NODE.parent / "web" / "aurora.js"))
    script = f"import {{ DiscoveryClient }} from {module};\n{code}\nprocess.exit(0);"
    return harness.run("node", "--input-type=module", "-e", script, node.http)


def chosen_ports(node, dns):
    """Returns the ports that Traefik, DNS and both libraries choose, which must be the same."""
    service = node.get("/v1/traefik/web").json()["http"]["services"]["web"]
    ports = {int(one["url"].rsplit(":", 1)[1]) for one in service["loadBalancer"]["servers"]}
    dig = "dig", "@127.0.0.1", "-p", str(dns), "_web._tcp.aurora", "SRV", "+short"
    wait_until(lambda: {int(line.split()[2]) for line in harness.run(*dig).splitlines()} == ports,
               5, f"DNS has {ports}")  # fmt: skip
    with AuroraP2PClient(node.http, auto_register=False) as client:
        assert {peer.port for _ in range(20) if (peer := client.choose("web"))} == ports
    printed = javascript(node, """const client = await DiscoveryClient.create(process.argv[1]);
        for (let i = 0; i < 20; i++) console.log((await client.choose('web'))?.port ?? '');""")
    assert set(map(int, printed.split())) == ports
    return ports


def test_new_peer_gets_no_traffic_before_its_first_check_passes(cluster, serve, silent_port):
    dns, good = harness.free_port(), serve().port
    node = cluster.add("n0", ["--dns", f"127.0.0.1:{dns}"]).wait_converged()
    register(node, "old", good, {"path": "/"})
    wait_for(node, "old", health="healthy")
    # The threshold keeps the check without a result, however long the clients below take to start.
    undecided = {"path": "/", "timeout_seconds": 10, "failure_threshold": 100}
    register(node, "new", silent_port, undecided, health_report={"health": "healthy"})
    assert chosen_ports(node, dns) == {good}
    assert set(node.peers(health="healthy")) == {"old"}
    wait_for(node, "new", health="unknown", check_pending=True)
    assert node.post("/v1/peers/old/health", {"health": "unhealthy"}).ok
    assert chosen_ports(node, dns) == {silent_port}


def test_thresholds_count_consecutive_results(cluster, serve):
    node = cluster.add("n0").wait_converged()
    scenarios = {
        "failing": ({"failure_threshold": 2}, [(200, "healthy"), (500, "healthy"), (200, "healthy"),
                                               (500, "healthy"), (503, "unhealthy")]),
        "starting": ({"failure_threshold": 2, "success_threshold": 2},
                     [(200, "unknown"), (500, "unknown"), (200, "unknown"), (200, "healthy")]),
        "recovering": ({"success_threshold": 4}, [(500, "unhealthy"), *[(200, "unhealthy")] * 3,
                                                  (200, "healthy")]),
    }  # fmt: skip
    servers = {name: serve(script=queue.Queue()) for name in scenarios}
    for name, (options, _) in scenarios.items():
        check = {"path": "/", "interval_seconds": 1, "timeout_seconds": 10, **options}
        register(node, name, servers[name].port, check)
    for step in range(5):
        active = {name: steps[step] for name, (_, steps) in scenarios.items() if step < len(steps)}
        for name, (status, _) in active.items():
            servers[name].script.put(status)
        for name, (_, health) in active.items():
            wait_until(lambda: len(servers[name].hosts) > step + 1, 10, "the next check has begun")
            assert record(node, name)["health"] == health, (name, step)


def test_every_route_declares_https_and_a_host(cluster, serve, tmp_path, monkeypatch):
    authority = Authority(tmp_path / "authority")
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(*authority.sign("web", "DNS:web.test"))
    server = serve(tls=tls)
    monkeypatch.setenv("SSL_CERT_FILE", str(authority.file))
    static = (f"web 127.0.0.1:{server.port} id=static check=https host=web.test:1 "
              "failure-threshold=3 success-threshold=1")  # fmt: skip
    node = cluster.add("n0", ["--service", static]).wait_converged()
    https = {"path": "/", "https": True}
    register(node, "http", server.port, {**https, "host": "web.test:2"})
    register(node, "misnamed", server.port, {**https, "host": "other.test"})
    register(node, "unnamed", server.port, https)
    harness.aurora("--node", node.url(""), "register", "command", "--port", str(server.port),
                   "--check", "/", "--check-https", "--check-no-verify", "--check-host", "cli.test",
                   "--check-failures", "3", "--check-successes", "1")  # fmt: skip
    javascript(node, f"""const client = await DiscoveryClient.create(process.argv[1]);
        await client.register({{ port: {server.port}, check: {{ path: '/', https: true,
          verify: false, host: 'js.test', failureThreshold: 3, successThreshold: 1 }} }});
        while ((await client.peer(client.peerId)).health !== 'healthy');""")
    check = {**https, "verify": False, "host": "[::1]:3", "failure_threshold": 3,
             "success_threshold": 1}  # fmt: skip
    with AuroraP2PClient(node.http, "python", server.port, check=check) as client:
        client.register()
        for name in "static", "http", "command", "python":
            wait_for(node, name, health="healthy", check=f"https://127.0.0.1:{server.port}/")
    for name in "misnamed", "unnamed":
        wait_for(node, name, health="unhealthy")
    assert set(server.hosts) == {"web.test:1", "web.test:2", "cli.test", "js.test", "[::1]:3"}


def test_invalid_option_is_rejected_by_name(cluster):
    node = cluster.add("n0").wait_converged()
    for field, values in {
        "host": ["a\r\nX-Admin: 1", "a b", "a/b", "a\0", "", ":80", "a:", "a:b", "a:99999", "[::1",
                 "é", "a" * 110, 5, True, ["a"]],
        "failure_threshold": [0, 101, -1, 1.5, "many"],
        "success_threshold": [0, 101],
        "https": [1, "yes"],
        "verify": [0, False],
    }.items():  # fmt: skip
        for check in [{"path": "/", field: value} for value in values]:
            response = node.post("/register", {"peer_id": "p", "port": 1, "check": check})
            assert response.status_code == 400, check
            assert response.json()["error"].startswith(f"check.{field}:"), check
    for field, check in [("https", {"https": True}), ("host", {"host": "a"}),
                         ("path", {"path": "/" * 111, "failure_threshold": 2})]:  # fmt: skip
        response = node.post("/register", {"peer_id": "p", "port": 1, "check": check})
        assert response.json()["error"].startswith(f"check.{field}:")
    for setting in "path=/ host=a/b", "host=a", "failure-threshold=0", "success-threshold=101":
        done = harness.ended(harness.NODE, "--check", "--service", f"web 127.0.0.1:1 {setting}")
        assert done.returncode == 2 and f"{setting.split()[-1].split('=')[0]} " in done.stderr
    for words in "--check-https", "--check tcp --check-host=a", "--check / --check-failures=0":
        done = harness.ended(harness.AURORA, "--node", node.url(""), "register", "p", "--port", "1",
                             *words.split())  # fmt: skip
        assert done.returncode == 1 and words.split()[-1].split("=")[0] in done.stderr


def test_reused_address_does_not_revive_a_dead_peer(cluster, serve):
    dns, server = harness.free_port(), serve()
    node = cluster.add("n0", ["--dns", f"127.0.0.1:{dns}"]).wait_converged()
    check = {"path": "/", "interval_seconds": 1}
    names = "dead", "renewed", "registered"
    for name in names:
        register(node, name, server.port, check, "web" if name == "dead" else "other")
    for name in names:
        wait_for(node, name, health="healthy")
    server.close()
    for name in names:
        wait_for(node, name, health="unhealthy")
    serve(server.port)
    register(node, "successor", server.port, check, "orders")
    for name in names:
        wait_for(node, name, health="unhealthy", replaced=True)
    assert chosen_ports(node, dns) == set()
    left_s = record(node, "dead")["expires_in"]

    register(node, "registered", server.port, check, "other")
    wait_until(lambda: node.heartbeat("renewed").ok and record(node, "renewed")["health"]
               == "healthy", 10, "a heartbeat proves that the peer is alive")  # fmt: skip
    wait_for(node, "registered", health="healthy")
    wait_until(lambda: record(node, "dead")["expires_in"] <= left_s - 2, 5, "the lease runs out")
    assert record(node, "dead")["replaced"] and record(node, "successor")["health"] == "healthy"


def test_permanent_id_survives_a_restart_under_another_second_id(cluster, serve):
    server, check = serve(), {"path": "/", "interval_seconds": 1}
    node = cluster.add("n0").wait_converged()
    for name in "metrics", "web":
        register(node, name, server.port, check, name)
        wait_for(node, name, health="healthy")
    server.close()
    for name in "metrics", "web":
        wait_for(node, name, health="unhealthy")
    serve(server.port)
    register(node, "next", server.port, check)
    wait_for(node, "web", replaced=True)
    wait_for(node, "metrics", health="healthy")


def test_static_successor_does_not_revive_a_dead_peer(cluster, serve):
    server = serve()
    node = cluster.add("n0").wait_converged()
    register(node, "dead", server.port, {"path": "/", "interval_seconds": 1})
    wait_for(node, "dead", health="healthy")
    server.close()
    wait_for(node, "dead", health="unhealthy")
    assert node.stop() == 0
    serve(server.port)
    node.options += ["--service", f"orders 127.0.0.1:{server.port} id=successor path=/"]
    node.start()
    wait_for(node, "successor", health="healthy")
    wait_for(node, "dead", health="unhealthy", replaced=True)


def restart_with_static_service(node, port, archetype):
    node.options += ["--service", f"{archetype} 127.0.0.1:{port} id=static path=/ interval=1"]
    node.start()
    wait_for(node, "static", health="healthy")


@pytest.mark.parametrize("archetype", ["web", "orders"])
def test_static_service_does_not_replace_a_peer_whose_server_kept_running(node, serve, archetype):
    server, check = serve(), {"path": "/", "interval_seconds": 1, "host": "running"}
    register(node, "running", server.port, check, permanent=True)
    wait_for(node, "running", health="healthy")
    assert node.stop() == 0
    restart_with_static_service(node, server.port, archetype)
    server.hosts.clear()
    wait_until(lambda: server.hosts.count("running") >= 2, 10, "a check has been judged")
    assert record(node, "running")["health"] == "healthy"


def test_static_service_replaces_a_peer_whose_server_changed_unobserved(node, serve):
    server = serve()
    register(node, "dead", server.port, {"path": "/", "interval_seconds": 1})
    wait_for(node, "dead", health="healthy")
    assert node.stop() == 0
    server.close()
    restart_with_static_service(node, serve(server.port).port, "orders")
    wait_for(node, "dead", health="unhealthy", replaced=True)


def test_static_service_replaces_a_peer_whose_port_closed_below_its_threshold(node, serve):
    server = serve()
    register(node, "dead", server.port, {"path": "/", "failure_threshold": 100})
    wait_for(node, "dead", health="healthy")
    assert node.stop() == 0
    server.close()
    node.options += ["--service", f"orders 127.0.0.1:{server.port} id=static path=/"]
    node.start()
    wait_for(node, "dead", replaced=True)


def test_static_service_replaces_a_peer_that_was_down_and_has_no_known_socket(node, serve):
    port = harness.free_port()
    register(node, "dead", port, {"path": "/", "interval_seconds": 1})
    wait_for(node, "dead", health="unhealthy")
    assert node.stop() == 0
    restart_with_static_service(node, serve(port).port, "orders")
    wait_for(node, "dead", health="unhealthy", replaced=True)


def test_hung_checks_neither_delay_nor_expire_other_peers(cluster, serve, silent_port):
    node, server = cluster.add("n0").wait_converged(), serve()
    register(node, "old", server.port, {"path": "/", "interval_seconds": 1})
    wait_for(node, "old", health="healthy")
    for i in range(130):
        register(node, f"hung-{i}", silent_port, {"path": "/", "timeout_seconds": 10})
    count = len(server.hosts)
    register(node, "queued", serve().port, {"path": "/"}, ttl_seconds=10)
    first_seen = record(node, "queued")["last_seen"]
    wait_until(lambda: len(server.hosts) >= count + 2, 5, "the healthy peer is still checked")
    wait_until(lambda: record(node, "queued")["last_seen"] > first_seen, 5, "renewed as it waits")
    assert record(node, "queued")["check_pending"]
    assert node.said("check.backlog") and node.metric("aurora_checks_delayed_total") > 0
    assert node.metric("aurora_checks_overdue") > 0
    for i in range(130):
        assert node.session.delete(node.url(f"/v1/peers/hung-{i}")).ok
    wait_for(node, "queued", health="healthy")
    assert node.metric("aurora_checks_overdue") == 0
