# SPDX-License-Identifier: Apache-2.0
"""`aurora containers` with Docker Engine, Compose and Traefik on two hosts."""

import re
import shlex
from typing import Iterator

import pytest

import port_reuse
from compose_site import OPERATIONS, RULE, TIMEOUT_S, Load, Site, compose_site, request
from docker_hosts import BUILD, Lab, copy_program
from harness import wait_until
from manual import example

pytestmark = [
    pytest.mark.extended("needs root, Docker Engine, Compose and Traefik", minutes=5),
    pytest.mark.release_check("starts container engines"),
]


@pytest.fixture(scope="module", name="shared_site")
def started_site() -> Iterator[Site]:
    with compose_site() as site:
        yield site


@pytest.fixture(name="site")
def site_with_instances(shared_site: Site) -> Iterator[Site]:
    try:
        shared_site.reset((2, 1))
        yield shared_site
    finally:
        print(shared_site.logs())


def labelled(site: Site, name: str, *labels: str, options: str = "-p 80") -> None:
    words = " ".join(f"--label {shlex.quote(label)}" for label in ("traefik.enable=true", *labels))
    site.h1.do(f"docker run -d --name {name} {options} {words} web")


def listed(site: Site) -> dict[str, dict]:
    return {peer["peer_id"]: peer for peer in site.ask("/discover?with_health=true")["peers"]}


@pytest.mark.parametrize("operation", OPERATIONS)
def test_no_request_fails_with_the_drain(site: Site, operation: str) -> None:
    with Load(site.h2) as load:
        OPERATIONS[operation](site, load)
    assert not load.failures() and len(load.results) > 100
    assert not site.losses()


def test_no_request_fails_while_a_rule_is_replaced(site: Site) -> None:
    """The new instances are no replicas, and wait until the last old one stops."""
    rule = "Host(`shop.example.com`) && PathPrefix(`/`)"
    with Load(site.h2) as load:
        site.deploy(site.h1, 2, rule=rule)
        load.wait_served_by(site.running(site.h2))
        site.deploy(site.h2, 1, rule=rule)
        load.wait_served_by(site.running())
    assert not load.failures()


def test_an_engine_that_shuts_down_still_drains(site: Site) -> None:
    """Its socket is closed by then, so only a signal to the process itself can stop the server."""
    site.h1.do("docker update --restart no $(docker ps -q)")  # a restart would clear the exit codes
    with Load(site.h2) as load:
        site.h1.stop_engine()
        site.h1.start_engine()
        load.wait_served_by(site.running(site.h2))
        assert site.h1.do("docker inspect -f '{{.State.ExitCode}}' $(docker ps -aq)") == "0\n0"
        site.compose(site.h1, "start --wait")
        load.wait_served_by(site.running())
    assert not load.failures() and not site.losses()


def test_restarts_of_aurora_and_one_off_commands_go_unnoticed(site: Site) -> None:
    with Load(site.h2) as load:
        site.h1.signal("containers", "KILL")
        site.start_command(site.h1)
        site.stop_node(site.h1)
        site.start_node(site.h1)
        assert site.h1.run("cd /opt/shop; docker compose run --rm web sh -c 'exit 3'")[0] == 3
        site.compose(site.h1, "kill -s HUP")
        load.wait_served_by(site.running())
    assert not load.failures() and not site.losses()


def test_a_crash_is_a_loss_and_decisions_outlast_a_recreation(site: Site) -> None:
    site.h2.do("aurora weight h1-shop-web-1 7; aurora maintenance h1-shop-web-2 on")
    old = listed(site)
    site.deploy(site.h1, 2, image="web2")

    def recreated() -> bool:
        new = listed(site)
        return all(name in new and new[name]["metadata"] != old[name]["metadata"]
                   for name in ("h1-shop-web-1", "h1-shop-web-2"))  # fmt: skip

    wait_until(recreated, TIMEOUT_S, "both are listed again")
    assert listed(site)["h1-shop-web-1"]["weight"] == 7
    assert listed(site)["h1-shop-web-2"]["maintenance"]
    site.h2.do("aurora weight h1-shop-web-1 default; aurora maintenance h1-shop-web-2 off")
    assert not site.losses()
    site.h1.do("docker update --restart no shop-web-1")  # or its return would end the loss
    site.h1.do("kill -KILL $(docker inspect -f '{{.State.Pid}}' shop-web-1)")
    wait_until(lambda: site.losses() == {"shop-web": 1}, TIMEOUT_S, "it is lost")
    site.h2.do("aurora services --clear shop-web")


def test_bad_containers_harm_no_other(site: Site) -> None:
    router, port = "traefik.http.routers", "traefik.http.services.odd.loadbalancer.server.port"
    with Load(site.h2) as load:
        labelled(site, "sibling", "aurora.service=shop-web", f"{router}.shop.rulee={RULE}")
        labelled(site, "unpublished", f"{port}=81")
        labelled(site, "huge", f"{router}.huge.rule=Host(`{'x' * 9000}`)")
        labelled(site, "rival", f"{router}.shop.rule=Host(`rival.example.com`)")
        labelled(site, "last", f"{router}.last.rule=Host(`last.example.com`)")
        site.wait_routed(site.h2, "last.example.com")
        load.wait_served_by(site.running())
    assert not load.failures()
    lines = (site.h1.log("containers") + site.h2.log("node")).splitlines()
    for words in (("sibling", "shop.rulee"), ("unpublished", port), ("huge", "huge.rule"),
                  ("rival", "routers.shop")):  # fmt: skip
        assert any(all(word in line for word in ("warning", *words)) for line in lines), words


def test_a_published_port_passes_its_own_nodes_first_check(site: Site) -> None:
    """The host's address leads through NAT, which drops packets that come from loopback."""
    labelled(site, "paged", "aurora.check=/health", options="-p 80 --health-cmd 'wget -qO- "
             "127.0.0.1/health' --health-interval 1s")  # fmt: skip
    wait_until(lambda: listed(site).get("h1-paged", {}).get("health") == "healthy", TIMEOUT_S,
               "it is healthy")  # fmt: skip
    assert "unhealthy" not in site.h1.do("aurora why h1-paged")


def test_other_kinds_of_networks(site: Site) -> None:
    site.h1.do("docker run -d --name owner -p 81 web")
    for name, port, options in (("host", 8081, "--network host"),
                                ("shared", 81, "--network container:owner"),
                                ("bound", 80, "-p 10.0.0.1::80"),
                                ("local", 80, "-p 127.0.0.1::80")):  # fmt: skip
        labelled(site, name, f"traefik.http.routers.{name}.rule=Host(`{name}`)",
                 f"traefik.http.services.{name}.loadbalancer.server.port={port}",
                 options=f"{options} -e PORT={port}")  # fmt: skip
    for name in "host", "shared", "bound":
        site.wait_routed(site.h2, name)
    wait_until(lambda: "h1-local" in listed(site), TIMEOUT_S, "it is listed")
    assert listed(site)["h1-local"]["address"] == "127.0.0.1"
    with site.h2.network():
        assert request("local")[0] != 200


def test_without_the_drain_a_stop_is_no_loss_and_the_route_stays(site: Site) -> None:
    """On a busy machine, Busybox's short listen queue overflows, and a check times out. With the
    label, only the engine's reports move the traffic. `bench-containers` counts failed requests."""
    changes = {"drains": False, "label": "aurora.check-failures: 100"}
    site.reset((1, 0), **changes)
    with Load(site.h2, may_hang=True) as load:
        for count in 2, 1, 2, 1:
            site.deploy(site.h1, count, **changes)
            load.wait_served_by(site.running())
    assert 404 not in load.failures() and not site.losses()


def test_the_static_program_reaches_the_engine(site: Site) -> None:
    if not (BUILD / "static/aurora").exists():
        pytest.skip("needs `make static`")
    site.h1.signal("containers")
    site.h1.spawn(f"{BUILD}/static/aurora containers --socket /run/docker.sock", "containers")
    site.deploy(site.h1, 3)
    wait_until(lambda: "h1-shop-web-3" in listed(site), TIMEOUT_S, "it is listed")


def test_no_request_reaches_another_service_after_an_outage() -> None:
    with compose_site() as site:
        port_reuse.deploy(site)
        for name, outage in port_reuse.OUTAGES.items():
            times = port_reuse.misrouted(site, outage)
            assert not times["fixed"], name
            assert not times["dynamic"] or outage is port_reuse.restart_engine_and_aurora, name


def test_the_command_in_a_container_names_its_risks() -> None:
    with Lab() as lab:
        (host,) = lab.docker_hosts(1)
        host.image("command", copy_program(BUILD / "aurora", "/aurora"))
        # With a shell as its parent, the node does not take the lab's host for a container.
        host.spawn("sh -c 'aurora-node --data /var/lib/aurora; exit'", "node")
        wait_until(lambda: host.get("http://127.0.0.1:4780/ready")[0] == 200, TIMEOUT_S, "ready")
        host.do("docker run -d --name dynamic -l aurora.service=a -p 80 web\n"
                "docker run -d --name drained -l aurora.service=a -p 81:80 --stop-signal CONT web")
        docker = "docker run --network host -v /run/docker.sock:/run/docker.sock"
        for log, program, warned in (("host", "aurora", []),
                                     ("pids", f"{docker} --pid host command /aurora", ["dynamic"]),
                                     ("own", f"{docker} command /aurora", ["drained", "dynamic"])):
            host.write(f"/var/log/{log}", "")
            host.spawn(f"{program} containers --socket /run/docker.sock --host-name {log}", log)
            wait_until(lambda: host.log(log).count("is registered") >= 2, TIMEOUT_S, "registered")
            assert sorted(re.findall(r"warning: container (\w+):", host.log(log))) == warned


def test_the_pages_first_line_starts_a_node_on_loopback() -> None:
    line = re.findall(r"^\$ (.*)", example("docker-demo"), re.M)[0]
    with Lab() as lab:
        (host,) = lab.docker_hosts(1)
        host.aurora_image()
        host.do(line)
        wait_until(lambda: host.get("http://127.0.0.1:4780/ready")[0] == 200, TIMEOUT_S, "ready")
        sockets = [row.split()[4] for row in host.do("ss -Hlntup | grep aurora").splitlines()]
        assert all(address.startswith("127.0.0.1:") for address in sockets), sockets
