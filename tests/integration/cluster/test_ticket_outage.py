# SPDX-License-Identifier: Apache-2.0
"""A service under `aurora run` whose node is down, and whose host loses its network or address."""

import contextlib
import subprocess

import pytest

from harness import AURORA, Cluster, aurora, environment, free_port, run, secret_file, wait_until
from own_network import own_network  # noqa: F401  (fixture)
from test_default_setup import add_host

pytestmark = pytest.mark.extended("needs root")

TIMEOUT_S = 60
CHECKS = {"http": "--check=/health", "command": "--check-command=true",
          "removed": "--check=/health"}


def wait_healthy(node, ids):
    wait_until(lambda: {name for name in CHECKS
                        if node.get(f"/v1/peers/{name}").json().get("health") == "healthy"}
               == set(ids), TIMEOUT_S, f"exactly {list(ids)} are healthy")


@pytest.fixture
def nodes(own_network, tmp_path):  # noqa: F811
    """Yields the node on the services' host, and the one on the test's."""
    run("ip", "-batch", "-", input="link add lan address 02:00:00:00:00:02 up type bridge\n"
        "address add 10.0.0.2/24 dev lan\n")
    (tmp_path / "health").touch()
    with contextlib.ExitStack() as stack:
        enter = add_host(stack, "10.0.0.1")
        cluster = stack.enter_context(contextlib.closing(Cluster(
            tmp_path, ["--key-file", secret_file(tmp_path / "keys", aurora("key", "new"))])))
        other = cluster.add("other", ["--bind", "10.0.0.2:0"])
        own = cluster.add("own", ["--bind", "10.0.0.1:0"], prefix=enter)
        wait_until(lambda: other.sees_alive(["own", "other"]), TIMEOUT_S, "both have joined")
        for name, check in CHECKS.items():
            port = str(free_port())
            stack.callback(stack.enter_context(subprocess.Popen(
                [*enter, AURORA, "--node", own.http, "run", "--id", name, "--archetype=web",
                 "--ttl=10", "--port", port, check, "busybox", "httpd", "-f", "-p", port, "-h",
                 tmp_path], stdin=subprocess.DEVNULL, env=environment())).kill)
        wait_healthy(other, CHECKS)
        yield own, other


def kill_and_wait_for_adoption(own, other):
    home = other.get("/v1/peers/command").json()["home"]
    own.kill()
    wait_until(lambda: all(other.get(f"/v1/peers/{name}").json()["home"] != home
                           for name in CHECKS), TIMEOUT_S, "all are adopted")


@pytest.mark.parametrize("crash", ["before", "during"])
def test_expired_peer_returns_without_its_node(nodes, crash):
    own, other = nodes
    if crash == "before":
        kill_and_wait_for_adoption(own, other)
    cable = ["ip", "link", "set", f"v{own.prefix[2]}"]
    run(*cable, "nomaster")
    wait_until(lambda: not other.peers(), TIMEOUT_S, "all have expired")
    if crash == "during":
        own.kill()
    aurora("--node", other.http, "--data", other.data, "deregister", "removed")
    run(*cable, "master", "lan")
    wait_healthy(other, ["http", "command"])


def test_peer_is_unhealthy_while_its_machine_lacks_its_address(nodes):
    own, other = nodes
    kill_and_wait_for_adoption(own, other)
    run(*own.prefix, "ip", "-batch", "-",
        input="address del 10.0.0.1/24 dev eth0\naddress add 10.0.0.9/24 dev eth0\n")
    wait_healthy(other, [])
    run(*own.prefix, *"ip address add 10.0.0.1/24 dev eth0".split())
    wait_healthy(other, CHECKS)
