# SPDX-License-Identifier: Apache-2.0
"""Runs the image, compose.yaml and the manual's recipes on real Docker Engines."""

from __future__ import annotations

import re
import time
from typing import Iterator

import pytest
import yaml
from docker_hosts import ROOT, Host, Lab, copy_program, from_conda
from harness import BUILD, wait_until
from manual import example, page
from recipes import alive_ids, await_healthy, commands, fetch, follow, healthy, token_ids

pytestmark = [
    pytest.mark.extended("needs root and `make static`", minutes=5),
    pytest.mark.release_check("runs Docker Engine"),
]

NODE = "http://127.0.0.1:4780"
COMPOSE_NODES = [f"http://127.0.0.1:{port}" for port in (4780, 4781, 4782)]
IN_NODE_1 = "docker compose exec -T node-1 aurora"
DOWN = "docker compose --profile '*' down"
TTL_S = 15  # of `aurora run`

# The Compose files of release 1.6.0, and commands as its manual prints them.
OLD_STACK = "42b94377"
RELEASED_DNS = "docker compose -f compose.yaml -f deploy/compose/dns.yaml up -d"
RELEASED_WEB = f"""export AURORA_API_KEY=$({IN_NODE_1} token new --can register:web --name web)
    docker compose up -d --scale web=2 web"""

NODE_WITH_PORTS = """docker run -d --name aurora --hostname {name} \
    -p 4747:4747/udp -p 4747:4747/tcp -p 4780:4780 \
    -v aurora:/var/lib/aurora -v /var/lib/aurora-keys:/var/lib/aurora-keys:ro \
    -e AURORA_KEY_FILE=/var/lib/aurora-keys/cluster.key -e AURORA_ACCESS=write \
    -e AURORA_TRUST_PROXY=none -e AURORA_ADVERTISE={address} \
    -e AURORA_SEED=10.0.0.1 localhost/aurora"""
REWRITE_PORT = ("iptables -t nat -I POSTROUTING -o eth0 -p udp --sport 4747 "
                "-j MASQUERADE --to-ports 50000")
KEEP_REWRITTEN_PORTS = "iptables -I DOCKER-USER -p udp --sport 4747 --dport 4747 -j DROP"


@pytest.fixture
def lab() -> Iterator[Lab]:
    if not (BUILD / "static/aurora").exists():
        pytest.skip("needs `make static`")
    with Lab() as made:
        yield made


def resolve(host: Host, name: str, options: str) -> str:
    """Returns the address that a program in a new container gets, or ""."""
    # A resolver waits 5 s for a server that does not respond.
    _, output = host.run(f"docker run --rm {options} web timeout 4 ping -c 1 -w 1 {name}")
    return output.partition(f"PING {name} (")[2].partition(")")[0]


def serve_other_names(lab: Lab) -> Host:
    """Starts the site's usual DNS server, which knows one name, and denies those of Aurora."""
    server = lab.host("resolver", "10.0.0.53")
    server.write("/etc/Corefile", ". {\nhosts {\n10.0.0.80 example.net\nfallthrough\n}\n"
                 "template ANY ANY {\nmatch aurora\nrcode NXDOMAIN\nfallthrough\n}\n}\n")
    server.spawn(f"{from_conda('coredns', '1.8.4')} -conf /etc/Corefile", "coredns")
    return server


# --- The image ---


def test_a_folder_of_another_user_is_refused_with_the_nodes_user(lab: Lab) -> None:
    (host,) = lab.docker_hosts()
    host.aurora_image()
    host.do("mkdir /var/data; (umask 077; aurora key new >/var/key)")
    for options, arguments in [("-v /var/data:/var/lib/aurora", ""),
                               ("-v /var/data:/var/lib/aurora", "--check"),
                               ("-v /var/key:/key", "--key-file /key")]:
        status, output = host.run(f"docker run --rm -e AURORA_ACCESS=open {options} "
                                  f"localhost/aurora {arguments}")
        assert status != 0 and "Permission denied for user 997" in output


# --- Compose ---


@pytest.fixture
def compose(lab: Lab) -> Host:
    """A host with substitutes for the images that compose.yaml pulls. The one for Debian has a
    `make` that copies this build's programs, so the whole Containerfile runs without compiling."""
    (host,) = lab.docker_hosts()
    host.add_compose()
    host.do("docker tag web busybox")
    host.image("files", f"""mkdir $R/built $R/bin
        {copy_program("/usr/bin/install", "/bin/install")}
        cp -r {BUILD}/linked $R/built/; install -D -t $R/built/static {BUILD}/static/aurora \
            {BUILD}/static/NOTICE
        cp --parents /etc/ssl/certs/ca-certificates.crt /usr/share/doc/ca-certificates/copyright $R
        printf '#!/bin/sh\\n' >$R/bin/apt-get
        printf '#!/bin/sh\\nln -s /built build\\n' >$R/bin/make; chmod +x $R/bin/*""")
    host.build("debian:bookworm-slim", "FROM web\nCOPY --from=files / /")
    dns = yaml.safe_load((ROOT / "compose.yaml").read_text())["services"]["resolver"]
    host.image(dns["image"], copy_program(from_conda("coredns", "1.8.4"), "/coredns"),
               'ENTRYPOINT ["/coredns"]')
    return host


def await_three_nodes(host: Host, nodes: list[str]) -> set[str]:
    wait_until(lambda: all(len(alive_ids(host, node)) == 3 for node in nodes), 90,
               "three nodes see each other")
    return alive_ids(host, nodes[0])


def node_starts(host: Host) -> list[str]:
    names = " ".join(f"aurora-node-{number}-1" for number in (1, 2, 3))
    return host.do("docker inspect -f '{{.State.StartedAt}}' " + names).split()


def test_compose_recipes_work_in_any_order_without_restarting_a_node(compose: Host) -> None:
    recipes = {"up": "\n".join(commands("compose-up")),
               "dns": "\n".join(commands("compose-dns")),
               "web": "\n".join(commands("compose-web")),
               "released web": RELEASED_WEB}
    serve_other_names(compose.lab)
    compose.write("/etc/resolv.conf", "nameserver 10.0.0.53\n")
    compose.do(recipes["up"], timeout_s=300)
    await_three_nodes(compose, COMPOSE_NODES)
    started = node_starts(compose)
    for name in ("released web", "dns", "up", "web", "dns", "up"):
        compose.do(recipes[name], timeout_s=300)
        assert node_starts(compose) == started, name
    await_healthy(compose, NODE, 2)
    settings = example("compose-dns", "yaml")
    client = {"image": "web", **yaml.safe_load(settings)}
    compose.write("/var/client.yaml", yaml.safe_dump({"services": {"client": client}}))
    for name, expected in [("web.aurora:8080", "200 OK"), ("aurora:4780/ready", "200 OK"),
                           ("example.net", "10.0.0.80")]:
        # `up` does not wait for the resolver, whose node may also list the instances later.
        request = ("docker compose -f compose.yaml -f /var/client.yaml run -T "
                   f"--rm client timeout 4 wget -SO /dev/null {name}")
        wait_until(lambda: expected in compose.run(request)[1], 60, f"{name} gives {expected}")
    assert '"web-1"' in follow(compose, "compose-usage")
    compose.do(f"{DOWN} --volumes --timeout 0")
    assert compose.do("docker ps -aq; docker network ls -qf name=aurora; docker volume ls -q") == ""


@pytest.mark.parametrize("up", ["docker compose up -d", RELEASED_DNS], ids=["plain", "dns"])
def test_an_old_stack_keeps_its_nodes_and_services(compose: Host, up: str) -> None:
    """Compose would fail to recreate a changed network, because the example is attached to it."""
    if compose.run(f"git cat-file -e {OLD_STACK}")[0] != 0:
        pytest.skip("needs the git history")
    compose.aurora_image()
    compose.do(f"""docker build -t localhost/aurora-web deploy/compose/web; mkdir /var/stack
        git archive {OLD_STACK} compose.yaml deploy | tar -C /var/stack -x; cd /var/stack
        {up}; {RELEASED_WEB.replace("docker compose up -d", up)}""", timeout_s=300)
    instances, started = await_healthy(compose, NODE, 2), node_starts(compose)
    compose.do(f"cp -r compose.yaml deploy /var/stack; cd /var/stack; {up}", timeout_s=300)
    assert node_starts(compose) == started and await_healthy(compose, NODE, 2) == instances


def test_compose_survives_a_new_token_an_upgrade_and_an_engine_restart(compose: Host) -> None:
    follow(compose, "compose-up")
    members = await_three_nodes(compose, COMPOSE_NODES)
    follow(compose, "compose-web")
    instances = await_healthy(compose, NODE, 2)

    (old_token,) = token_ids(compose, IN_NODE_1)
    compose.do(commands("compose-web")[0])
    assert compose.run("docker compose run --rm -T web-token")[0] != 0, "there is no input"
    compose.do(f"{IN_NODE_1} token revoke {old_token}")

    before = node_starts(compose)
    compose.build("files:new", "FROM debian:bookworm-slim\nRUN echo new >>/built/static/NOTICE")
    compose.do("docker tag files:new debian:bookworm-slim")
    compose.spawn("sh -c 'while :; do curl -fso /dev/null {}/ready || curl -fso /dev/null {}/ready "
                  "|| curl -fso /dev/null {}/ready; echo $?; sleep 0.2; done'"
                  .format(*COMPOSE_NODES), "ready")
    follow(compose, "compose-upgrade")
    compose.signal("ready")
    assert set(compose.log("ready").split()) == {"0"}, "some node was always ready"
    assert not set(before) & set(node_starts(compose))
    assert await_healthy(compose, NODE, 2) == instances, "they have registered with the new token"

    compose.stop_engine()
    compose.start_engine()
    assert await_three_nodes(compose, COMPOSE_NODES) == members
    wait_until(lambda: len(set(healthy(compose, NODE)) - instances) == 2, 90, "web is back")


# --- One container per host ---


def prepare_hosts(lab: Lab) -> list[Host]:
    """Returns three hosts with the images and the cluster key."""
    hosts = lab.docker_hosts(3)
    for host in hosts:
        host.aurora_image()
        host.do("docker tag web busybox; docker build -t localhost/aurora-web deploy/compose/web")
    hosts[0].do("\n".join(commands("container-per-host")[:-1]))
    hosts[0].do(f"tar -C /var/lib -cf {lab.folder}/keys.tar aurora-keys")
    for host in hosts[1:]:
        host.do(f"tar -C /var/lib -xf {lab.folder}/keys.tar")
    return hosts


@pytest.mark.parametrize("is_in_host_network", [True, False], ids=["host-network", "published"])
def test_services_stay_listed_while_their_hosts_node_is_down(lab: Lab,
                                                             is_in_host_network: bool) -> None:
    """With published ports, Docker's NAT rewrites a node's port if a packet has arrived before
    the node started. That is a matter of timing, so firewall rules bring it about here."""
    first, _, last = hosts = prepare_hosts(lab)
    for host in hosts:
        if not is_in_host_network:
            host.do(KEEP_REWRITTEN_PORTS if host is first else REWRITE_PORT)
        host.do(commands("container-per-host")[-1] if is_in_host_network else
                NODE_WITH_PORTS.format(name=host.name, address=host.address))
        host.do("docker exec aurora aurora status --wait --timeout 60")
    await_three_nodes(first, [f"http://{host.address}:4780" for host in hosts])
    first.do("token=$(docker exec aurora aurora token new --can register:web)\n" +
             "\n".join(commands("bridge-services")))
    instances = await_healthy(last, NODE, 2)
    log = first.do("docker logs web-18080")

    members = first.do("docker exec aurora aurora members")
    assert members.count(":4747") == (3 if is_in_host_network else 1), members
    first.do("docker kill aurora")
    deadline = time.monotonic() + 2 * TTL_S

    def has_outlasted_its_ttl() -> bool:
        # The instances move to another node one by one, and /discover omits the last orphan.
        assert fetch(last, f"{NODE}/discover")["peers"]
        peers = fetch(last, f"{NODE}/discover?health=any")["peers"]
        assert {peer["peer_id"] for peer in peers} == instances, first.do("docker logs web-18080")
        return time.monotonic() > deadline

    wait_until(has_outlasted_its_ttl, 4 * TTL_S, "the time is over")
    assert {peer["peer_id"] for peer in fetch(last, f"{NODE}/discover")["peers"]} == instances
    assert await_healthy(last, NODE, 2) == instances
    assert "warning" not in log if is_in_host_network else "needs the host's network" in log


# --- Names inside containers ---


@pytest.mark.parametrize("is_in_container", [False, True], ids=["before-the-bridge", "container"])
def test_containers_resolve_auroras_names_and_others(lab: Lab, is_in_container: bool) -> None:
    serve_other_names(lab)
    host = lab.host("h1", "10.0.0.1")
    host.write("/etc/docker/daemon.json", example("docker-resolver"))
    host.write("/etc/forwarder.conf", example("dnsmasq-for-containers"))
    host.spawn("dnsmasq -d -C /etc/forwarder.conf --no-resolv --server=10.0.0.53", "dnsmasq")
    if is_in_container:
        host.start_engine()
        host.aurora_image()
        (variable,) = re.findall("`(-e AURORA_DNS=.*?)`", page("docker-resolver"))
        host.do("\n".join(commands("container-per-host"))
                .replace("--network host", f"--network host {variable}"))
        aurora = "docker exec aurora aurora"
    else:
        host.write("/etc/node.conf", "dns = 127.0.0.1\n")
        host.spawn("aurora-node --config /etc/node.conf --data /var/node", "node")
        aurora = "aurora --data /var/node"
        wait_until(lambda: host.get(f"{NODE}/ready")[0] == 200, 30, "it runs without the bridge")
        host.start_engine()
    host.web_image()
    host.do(f"{aurora} status --wait --timeout 60; docker network create own\n"
            f"{aurora} register web-1 --archetype web --address 10.0.0.7 --port 80")
    for network in ("bridge", "own"):
        for name, address in [("web.aurora", "10.0.0.7"), ("example.net", "10.0.0.80"),
                              ("absent.aurora", "")]:
            assert resolve(host, name, f"--network {network}") == address, (network, name)
