# SPDX-License-Identifier: Apache-2.0
"""`aurora containers` between a mock engine and a real node. test_real_engines.py has real ones."""

import contextlib
import resource
import signal
import subprocess
import threading
import time
from typing import Any, Callable, Iterator

import pytest

from harness import Cluster, Node, aurora, secret_file, wait_until
from mock_engine import (TIMEOUT_S, Command, Json, MockEngine, Proxy, compose_labels, fill,
                         mock_engine)  # fmt: skip

WEB = {"aurora.service": "web"}
PORT_LABEL = "traefik.http.services.shop.loadbalancer.server.port"
ROUTED = {"traefik.enable": "true", "traefik.http.routers.shop.rule": "Host(`shop`)"}
Start = Callable[..., Command]


def slow(test: Callable[..., None]) -> Any:
    reason = "waits for the periodic comparison, or for a timeout"
    return pytest.mark.extended(reason)(pytest.mark.release_check(reason)(test))


@pytest.fixture(name="engine")
def own_engine() -> Iterator[MockEngine]:
    with mock_engine() as engine:
        yield engine


@pytest.fixture(name="start")
def command_starter(engine: MockEngine) -> Iterator[Start]:
    commands: list[Command] = []

    def start(node: Node, *options: str) -> Command:
        streams = len(engine.streams)
        commands.append(Command(node, engine, *options))
        if engine.path.exists():
            wait_until(lambda: len(engine.streams) > streams, TIMEOUT_S, "it follows the events")
        return commands[-1]

    yield start
    for command in commands:
        command.close()
        print(*command.lines()[-40:], sep="\n")


def peers(node: Node) -> dict[str, Json]:
    return node.peers(with_health="true")


def wait_listed(node: Node, *names: str) -> dict[str, Json]:
    wanted = {f"n0-{name}" for name in names}
    wait_until(lambda: set(peers(node)) == wanted, TIMEOUT_S, f"exactly {names} are listed")
    return peers(node)


def wait_peer(node: Node, name: str, **fields: object) -> Json:
    def found() -> Json | None:
        peer = peers(node).get(f"n0-{name}", {})
        return peer if fields.items() <= peer.items() else None

    return wait_until(found, TIMEOUT_S, f"{name} has {fields}")[0]


def losses(node: Node) -> dict[str, int]:
    rows = node.get("/v1/services").json()["services"]
    return {row["name"]: row["lost"] for row in rows if row.get("lost")}


def test_labelled_containers_are_listed_at_their_published_ports(
    node: Node, engine: MockEngine, start: Start
) -> None:
    labels = {**compose_labels("shop", "web"), **ROUTED, PORT_LABEL: "8080",
              "aurora.port.metrics": "80", "aurora.weight": "7"}  # fmt: skip
    first = engine.run("shop-web-1", labels, ports=(80, 8080))
    engine.run("unlabelled", compose_labels("shop", "db"))
    engine.run("shop-web-run-1", {**labels, "com.docker.compose.oneoff": "True"}, ports=(80, 8080))
    command = start(node)
    engine.run("later", {"aurora.service": "api, canary"})
    listed = wait_listed(node, "shop-web-1", "later")
    peer = wait_peer(node, "shop-web-1", health="healthy", port=first.published(8080), weight=7)
    assert peer["archetypes"] == ["shop-web"]
    assert peer["metadata"]["labels"] == {**ROUTED, PORT_LABEL: str(first.published(8080))}
    assert peer["metadata"]["port_metrics"] == first.published(80)
    assert listed["n0-later"]["archetypes"] == ["api", "canary"]
    assert not command.lines("warning")


@pytest.mark.uses_addons
def test_only_routed_containers_get_name_tags_and_left_out_labels_disable(
    node: Node, engine: MockEngine, start: Start
) -> None:
    for name in "shop-web-1", "shop-web-2":
        engine.run(name, {**compose_labels("shop", "web"), "traefik.enable": "true"})
    engine.run("off", {**compose_labels("shop", "off"), **WEB, "traefik.enable": "false"})
    engine.run("plain", {**compose_labels("shop", "plain"), **WEB, "traefik.docker.network": "n"})
    engine.run("idle", {"aurora.service": "idle", "traefik.http.routers.r.middlewares": "auth"})
    start(node)
    wait_listed(node, "shop-web-1", "shop-web-2", "off", "plain", "idle")
    services = node.get("/v1/catalog/services").json()
    _, container, service = services.pop("shop-web")
    assert container[:-1] == "traefik.aurora.container=shop-web-"
    assert service == "traefik.aurora.compose-service=web"
    assert services == {"web": [], "idle": ["traefik.enable=false"]}
    instances = node.get("/v1/catalog/service/web").json()
    assert [one["ServiceTags"] for one in instances] == [["traefik.enable=false"], []]
    assert node.stop() == 0
    assert not node.said("consul.label_replaced")


def test_health_ports_and_names_follow_the_engine(
    node: Node, engine: MockEngine, start: Start
) -> None:
    start(node)
    one = engine.run("one", WEB, health="starting")
    engine.run("marker", WEB)
    wait_listed(node, "marker")
    engine.change(one, "health_status: healthy", health="healthy")
    wait_peer(node, "one", health="healthy")
    engine.change(one, "health_status: unhealthy", health="unhealthy")
    wait_peer(node, "one", health="unhealthy")
    engine.stop(one)
    one.health = None
    engine.start(one)
    wait_peer(node, "one", port=one.published(), health="healthy")
    engine.change(one, "pause", status="paused")
    wait_peer(node, "one", health="unhealthy")
    engine.change(one, "rename", name="two")
    wait_listed(node, "marker", "two")
    assert not losses(node)


def test_only_a_crash_is_a_loss(node: Node, engine: MockEngine, start: Start) -> None:
    start(node)
    names = "stopped", "killed", "finished", "crashed", "reloaded", "own-signal"
    made = {name: engine.run(name, {"aurora.service": name},
                             StopSignal="SIGQUIT" if name == "own-signal" else "")
            for name in names}  # fmt: skip
    wait_listed(node, *names)
    engine.kill(made["reloaded"], signal.SIGHUP)
    engine.kill(made["own-signal"], signal.SIGQUIT)
    wait_listed(node, *names[:-1])  # before it has exited
    engine.exit(made["own-signal"], 131)
    engine.stop(made["stopped"])
    engine.kill(made["killed"], signal.SIGKILL)
    for name, code in ("killed", 137), ("finished", 0), ("crashed", 3), ("reloaded", 129):
        engine.exit(made[name], code)
        engine.remove(made[name])
    wait_listed(node)
    assert losses(node) == {"crashed": 1, "reloaded": 1}


def test_maintenance_and_weight_outlast_a_recreation(
    node: Node, engine: MockEngine, start: Start
) -> None:
    start(node)
    old = engine.run("one", WEB)
    wait_listed(node, "one")
    assert node.post("/v1/peers/n0-one/health", {"maintenance": True, "weight": 9}).ok
    engine.stop(old)
    engine.remove(old)
    wait_listed(node)
    new = engine.run("one", WEB)
    wait_peer(node, "one", port=new.published(), maintenance=True, weight=9)


def test_a_late_removal_spares_the_successor(node: Node, engine: MockEngine, start: Start) -> None:
    start(node)
    old = engine.run("one", WEB)
    wait_listed(node, "one")
    engine.is_silent = True
    engine.remove(old)
    engine.is_silent = False
    new = engine.run("one", WEB)
    wait_peer(node, "one", port=new.published())
    engine.emit(old, "destroy")
    engine.run("marker", WEB)
    wait_peer(node, "marker", archetypes=["web"])
    # Polling would hide a wrong removal, which the next periodic comparison repairs.
    assert peers(node).get("n0-one", {}).get("port") == new.published()


def test_a_drained_container_gets_its_images_signal_after_the_delay(
    node: Node, engine: MockEngine, start: Start
) -> None:
    """The engine's process ID belongs to a bystander here, as with an engine in a VM."""
    engine.image_config = {"StopSignal": "SIGQUIT"}
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as bystander:
        command = start(node, "--drain-delay", "1s")
        one = engine.run("one", WEB, pid=bystander.pid, StopSignal="SIGCONT")
        wait_listed(node, "one")
        stopped = time.monotonic()
        engine.kill(one, signal.SIGCONT)
        wait_listed(node)
        command.process.terminate()  # which must finish the drain first
        assert command.process.wait(TIMEOUT_S) == 0
        assert [sent[:2] for sent in engine.signals] == [(one.id, signal.SIGQUIT)]
        assert engine.signals[0][2] - stopped > 0.99
    assert bystander.returncode == 0


def test_a_restart_of_the_command_catches_up(node: Node, engine: MockEngine, start: Start) -> None:
    kept, crashed, gone = (engine.run(name, {"aurora.service": name})
                           for name in ("kept", "crashed", "gone"))  # fmt: skip
    node.register("n0-foreign", metadata={"container_host": "n1", "container_id": "ab"})
    command = start(node)
    wait_listed(node, "kept", "crashed", "gone", "foreign")
    command.close()
    engine.exit(crashed, 1)
    engine.remove(gone)
    engine.run("new", WEB)
    command = start(node)
    wait_listed(node, "kept", "new", "foreign")
    assert losses(node) == {"crashed": 1}
    assert not command.lines(kept.name)


def test_a_restart_of_the_engine_catches_up(node: Node, engine: MockEngine, start: Start) -> None:
    start(node)
    stopped, moved = engine.run("stopped", WEB), engine.run("moved", WEB)
    wait_listed(node, "stopped", "moved")
    engine.close_socket()
    engine.stop(stopped)
    wait_listed(node, "moved")
    engine.end_streams()
    engine.start(moved)
    engine.listen()
    wait_peer(node, "moved", port=moved.published())
    assert not losses(node)


def test_a_node_that_needs_a_token_and_has_lost_its_peers_gets_them_again(
    cluster: Cluster, engine: MockEngine, start: Start
) -> None:
    keys = secret_file(cluster.folder / "keys", aurora("key", "new"))
    node = cluster.add("n0", ["--key-file", keys, "--access", "write"]).wait_converged()
    command = start(node)
    engine.run("before", WEB)
    wait_listed(node, "before")
    node.kill()
    (node.data / "snapshot").unlink(missing_ok=True)
    engine.run("meanwhile", WEB)
    command.wait_line("cannot use the node")
    node.start()  # at another port
    wait_listed(node, "before", "meanwhile")


def test_bad_containers_are_named_and_harm_no_other(
    node: Node, engine: MockEngine, start: Start
) -> None:
    huge = "traefik.http.middlewares.m.headers.customrequestheaders.x"
    unrouted = {"typo": ("traefik.http.routers.shop.rulee", "x"), "huge": (huge, "x" * 9000)}
    routed = {"weight": ("aurora.weight", "0"), "ours": ("aurora.chekc", "/")}
    unlisted = {"unpublished": (PORT_LABEL, "81"), "nameless": ("aurora.service", "")}
    cases = {**unrouted, **routed, **unlisted}
    for name, (label, value) in cases.items():
        engine.run(name, {**ROUTED, label: value})
    engine.faults[engine.run("broken", ROUTED).id] = 500, {"message": "layer does not exist"}
    engine.run("long" * 40, WEB)
    text = {**ROUTED, "traefik.http.routers.shop.priority": "007", huge: '"$(id)\\ é\n'}
    engine.run("good", text)
    command = start(node)
    listed = wait_listed(node, *unrouted, *routed, "good")
    assert listed["n0-good"]["metadata"]["labels"] == text
    assert {name for name, peer in listed.items()
            if peer["metadata"]["labels"] == {"traefik.enable": "false"}} == {
        f"n0-{name}" for name in unrouted}  # fmt: skip
    for name, (label, _) in cases.items():
        assert len(command.lines("warning", f"container {name}:", label)) == 1
    assert command.lines("warning", "layer does not exist")
    assert command.lines("warning", "container longlong", "peer_id")


@pytest.mark.parametrize("fault", [(500, {"message": "busy"}), (200, {}), (404, [])])
def test_an_unreadable_list_changes_nothing(
    node: Node, engine: MockEngine, start: Start, fault: tuple[int, object]
) -> None:
    command = start(node)
    engine.run("one", WEB)
    wait_listed(node, "one")
    command.close()
    engine.faults["json"] = fault
    command = start(node)
    command.wait_line("warning", str(engine.path))
    command.process.terminate()
    assert command.process.wait(TIMEOUT_S) == 0
    assert set(peers(node)) == {"n0-one"}


def test_invalid_options_are_named(node: Node, engine: MockEngine) -> None:
    for option, value in [("--socket", "tcp://"), ("--socket", str(engine.path) + "x" * 108),
                          ("--host-name", ""), ("--drain-delay", "soon")]:  # fmt: skip
        words = "--data", node.data, "containers", "--socket", engine.path, option, value
        assert option in aurora(*words, status=1)


def requested(host_port: str) -> Json:
    return {"PortBindings": {"80/tcp": [{"HostIp": "", "HostPort": host_port}]}}


@pytest.mark.parametrize("outage", ["while it runs", "at its start", "hangs at its start"])
def test_without_the_engine_only_closed_dynamic_ports_are_deregistered(
    node: Node, engine: MockEngine, start: Start, outage: str
) -> None:
    configs = {"fixed": {}, "open": requested(""), "any": requested(""),
               "range": requested("1024-65535"),
               "all": {"PortBindings": {}, "PublishAllPorts": True}}  # fmt: skip
    made = {name: engine.run(name, WEB, HostConfig=config) for name, config in configs.items()}
    command = start(node)
    wait_listed(node, *made)
    responds = threading.Event()
    with contextlib.ExitStack() as stack:
        if outage != "while it runs":
            command.close()
        if outage == "hangs at its start":  # as under systemd's socket activation
            engine.hanging = {"": responds, "json": responds}
        else:
            engine.close_socket()
        engine.end_streams()
        closed = [one for one in made.values() if one.name != "open"]
        for one in closed:
            one.close_ports()
        if outage != "while it runs":
            command = stack.enter_context(contextlib.closing(Command(node, engine)))
        wait_listed(node, "fixed", "open")
        for one in closed:
            engine.start(one)
        responds.set()
        if not engine.path.exists():
            engine.listen()
        for one in made.values():
            wait_peer(node, one.name, port=one.published())
        assert len(command.lines("is deregistered")) == 3
        wait_until(lambda: not losses(node), TIMEOUT_S, "the losses have ended")


def test_a_stop_event_is_a_planned_stop(node: Node, engine: MockEngine, start: Start) -> None:
    one = engine.run("one", WEB)
    command = start(node)
    wait_listed(node, "one")
    with engine.lock:
        engine.emit(one, "stop")
        engine.exit(one, 143)
        command.wait_line("is deregistered")
    assert not losses(node)


def test_podmans_stops_are_told_from_crashes(node: Node, engine: MockEngine, start: Start) -> None:
    codes = {"terminated": 143, "stopped": 137, "crashed": 137, "removed": 1, "unreadable": 1}
    made = {name: engine.run(name, {"aurora.service": name}) for name in codes}
    start(node)
    wait_listed(node, *codes)
    with engine.lock:
        made["stopped"].more_state = {"StoppedByUser": True}
        engine.faults[made["unreadable"].id] = 500, {}
        for name, code in codes.items():
            made[name].status, made[name].exit_code = "exited", code
            engine.emit(made[name], "die", exitCode=str(code), containerExitCode=str(code))
        engine.remove(made["removed"])
    wait_listed(node)
    assert losses(node) == {"crashed": 1, "removed": 1, "unreadable": 1}


def test_network_events_bring_the_comparison_forward(
    node: Node, engine: MockEngine, start: Start
) -> None:
    def lists_after_event() -> int:
        engine.broadcast({"Type": "network", "Action": "connect", "Actor": {"ID": "ab"}})
        return engine.requests.count("/containers/json")

    start(node)
    wait_until(lambda: lists_after_event() > 6, TIMEOUT_S, "more lists than the periodic ones")
    assert not engine.inspections()


def test_a_read_only_proxy_on_tcp_is_enough(node: Node, engine: MockEngine) -> None:
    one = engine.run("one", WEB, StopSignal="SIGCONT")
    engine.run("plain", WEB)
    with contextlib.closing(Proxy(engine)) as proxy:
        with contextlib.closing(Command(node, engine, proxy=proxy)) as command:
            wait_listed(node, "one", "plain")
            assert command.lines("warning: container one:", "/images")
            assert command.lines("warning: container one:", "pid: host")
            assert not command.lines("warning: container plain:")
            wait_until(lambda: engine.streams, TIMEOUT_S, "it follows the events")
            engine.kill(one, signal.SIGCONT)
            wait_listed(node, "plain")


def test_an_isolated_node_gets_registrations(
    cluster: Cluster, engine: MockEngine, start: Start
) -> None:
    node, *others = cluster.start(3)
    for other in others:
        other.kill()
    wait_until(lambda: not node.get("/v1/status").json()["converged"], 60, "it is isolated")
    start(node)
    engine.run("one", WEB)
    wait_listed(node, "one")
    assert not node.get("/v1/status").json()["converged"]


def test_risks_get_a_warning_with_the_fix(node: Node, engine: MockEngine, start: Start) -> None:
    router, private = "traefik.http.routers.shop", "PRIVATE_IP:HOST_PORT:80"
    login, ssh = {f"{router}.middlewares": "login"}, PORT_LABEL.replace("http", "tcp")
    metrics = {"ports": (9100,), "exposed": (80,)}
    cases: dict[str, tuple[dict[str, str], Json, str | None]] = {
        "open": (login, {}, private),
        "open-by-label": ({**login, PORT_LABEL: "80"}, {}, private),
        "open-for-ipv6": (login, {"addresses": ("127.0.0.1", "::")}, private),
        "private": (login, {"addresses": ("127.0.0.1",)}, None),
        "dashboard": ({**login, f"{router}.service": "api@internal", PORT_LABEL: "80"}, {}, None),
        "other-port": ({}, metrics, "would choose 80"),
        "other-protocol": ({ssh: "2222"}, {"ports": (80, 2222)}, "would choose 80"),
        "named-port": ({PORT_LABEL: "9100"}, metrics, None),
        "local": ({**login, PORT_LABEL: "80"}, {"ports": ()}, None),
        "unpublished": ({**WEB, PORT_LABEL: "80"}, {"ports": ()}, private),
        "macvlan": ({}, {"ports": (), "HostConfig": requested("")}, "bridge network"),
    }
    for name, (labels, config, _) in cases.items():
        engine.run(name, {**ROUTED, **labels}, **config)
    last = engine.run("host-port", dict(ROUTED))
    last.labels[PORT_LABEL] = str(last.published())
    command = start(node)
    command.wait_line("warning: container host-port:", "the container's port, 80")
    for name, (_, _, fix) in cases.items():
        assert bool(command.lines(f"warning: container {name}:", fix or "")) == bool(fix), name
    assert len(command.lines("container local publishes no port")) == 1
    assert command.lines("ports: [") == command.lines('ports: ["PRIVATE_IP:')


@slow
def test_nothing_is_stale_after_missed_events(node: Node, engine: MockEngine, start: Start) -> None:
    names = "gone", "moved", "sick", "deleted", "recreated", "restarted"
    made = {name: engine.run(name, WEB, health="healthy") for name in names}
    start(node)
    wait_listed(node, *names)
    engine.kill(made["restarted"], signal.SIGTERM)
    wait_listed(node, *names[:-1])
    engine.is_silent = True
    engine.remove(made["gone"])
    engine.remove(made["recreated"])
    new = engine.run("recreated", WEB)
    engine.start(made["moved"])
    engine.start(made["restarted"])
    made["sick"].health = "unhealthy"
    assert node.session.delete(node.url("/v1/peers/n0-deleted")).ok
    wait_peer(node, "recreated", port=new.published())
    wait_peer(node, "moved", port=made["moved"].published())
    wait_peer(node, "sick", health="unhealthy")
    wait_listed(node, *names[1:])


@slow
def test_a_hanging_inspection_delays_no_stop_and_blocks_no_start(
    node: Node, engine: MockEngine, start: Start
) -> None:
    command = start(node, "--drain-delay", "0")
    stuck, drained = engine.run("stuck", WEB), engine.run("drained", WEB, StopSignal="18")
    wait_listed(node, "stuck", "drained")
    engine.hanging[stuck.id] = threading.Event()
    before = engine.inspections()
    engine.emit(stuck, "health_status: healthy")
    wait_until(lambda: engine.inspections() > before, TIMEOUT_S, "it is inspected")
    engine.kill(drained, signal.SIGCONT)
    engine.run("new", WEB)
    wait_listed(node, "stuck", "new")
    command.wait_line("container stuck cannot be inspected")
    drain, timeout = command.wait_line("is drained"), command.wait_line("inspected")
    assert command.lines().index(drain) < command.lines().index(timeout)
    engine.hanging[stuck.id].set()


@slow
def test_a_container_whose_check_fails_stays_listed(
    node: Node, engine: MockEngine, start: Start
) -> None:
    """The mock's ports accept connections, but never respond."""
    command = start(node)
    engine.run("one", {**WEB, "aurora.check": "/health"})
    wait_peer(node, "one", health="unhealthy")

    def expires_in() -> float:
        return node.get("/v1/peers/n0-one").json()["expires_in"]

    wait_until(lambda: expires_in() < 52, TIMEOUT_S, "its lease runs down")
    wait_until(lambda: expires_in() > 55, TIMEOUT_S, "its lease is renewed")
    assert len(command.lines("is registered")) == 1


@slow
def test_500_containers_need_little_memory_and_no_request_each(
    node: Node, engine: MockEngine, start: Start
) -> None:
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    fill(engine, 500)
    command = start(node)
    wait_until(lambda: len(peers(node)) == 500, 300, "all are listed")
    before, lists = engine.inspections(), engine.requests.count("/containers/json")
    engine.run("new", WEB)
    wait_peer(node, "new", health="healthy")
    wait_until(lambda: engine.requests.count("/containers/json") > lists + 2, 60, "comparisons")
    assert engine.inspections() - before <= 2
    assert len(command.lines("is registered")) == 501
    assert command.peak_memory_mb() < 20


def test_label_sets_how_many_checks_may_fail(node: Node, engine: MockEngine, start: Start) -> None:
    """The mock's ports accept connections, but never respond."""
    label, invalid = "aurora.check-failures", ["0", "101", "many"]
    command = start(node)
    for value in "100", *invalid:
        engine.run(value, {**WEB, "aurora.check": "/health", label: value})
    wait_listed(node, "100", *invalid)
    engine.run("default", {**WEB, "aurora.check": "/health"})
    for name in "default", *invalid:
        wait_peer(node, name, health="unhealthy")
    assert peers(node)["n0-100"]["health"] != "unhealthy"
    assert len(command.lines("warning")) == len(command.lines(label, "1 to 100")) == len(invalid)
