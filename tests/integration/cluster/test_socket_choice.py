# SPDX-License-Identifier: Apache-2.0
"""The node and `aurora run` list a server with several sockets where other machines can connect."""

import subprocess
import sys

import pytest

from harness import free_port, run, wait_until
from own_network import own_network  # noqa: F401  (fixture)
from running import Running
from test_service_addresses import lan, nodes, register  # noqa: F401  (fixtures)

pytestmark = pytest.mark.extended("needs root")

SECOND, BRIDGE, IPV6 = "10.0.1.2", "172.17.0.1", "fd00::2"
# Where the server listens, and where it must be listed.
CASES = [
    ([SECOND, "127.0.0.1"], SECOND),
    ([SECOND, "127.0.1.1"], SECOND),
    ([f"::ffff:{SECOND}"], SECOND),
    ([IPV6, "::1"], IPV6),
    (["::"], IPV6),  # without IPv4
    (["127.0.0.1", BRIDGE], "127.0.0.1"),
    (["127.0.1.1"], "127.0.1.1"),
]
# Opens the best address first, so that the result does not depend on when `aurora run` looks.
SERVER = """import signal, socket, sys
servers = []
for host in sys.argv[2:]:
    family = socket.AF_INET6 if ":" in host else socket.AF_INET
    servers.append(socket.create_server((host, int(sys.argv[1])), family=family,
                                        dualstack_ipv6=host.startswith("::ffff:")))
print("listening", flush=True)
signal.pause()
"""


@pytest.fixture
def here(nodes):  # noqa: F811
    run("ip", "-batch", "-", input=f"""address add {SECOND}/24 dev lan
        address add {IPV6}/64 dev lan nodad
        route add default via fd00::1
        link add containers up type bridge
        link add outer up master containers type veth peer name inner
        link set inner up
        address add {BRIDGE}/16 dev containers\n""")  # fmt: skip
    return nodes[0]


def wait_healthy(node, peer_id: str) -> str:
    """Returns the peer's address."""
    path = f"/v1/peers/{peer_id}"
    wait_until(lambda: node.get(path).json().get("health") == "healthy", 15, f"{peer_id} passes")
    return node.get(path).json()["address"]


def test_node_lists_the_best_address(here) -> None:
    for hosts, wanted in CASES:
        port = free_port()
        with subprocess.Popen([sys.executable, "-c", SERVER, str(port), *hosts],
                              stdout=subprocess.PIPE) as server:  # fmt: skip
            try:
                server.stdout.readline()
                assert register(here, port, check={})[0] == wanted, hosts
                assert wait_healthy(here, f"p{port}") == wanted
            finally:
                server.kill()


def test_run_lists_the_same_address(here) -> None:
    for hosts, wanted in CASES:
        port = free_port()
        with Running([here], "run", f"--id=p{port}", f"--port={port}", "--check=tcp", "--",
                     sys.executable, "-c", SERVER, str(port), *hosts):  # fmt: skip
            assert wait_healthy(here, f"p{port}") == wanted, hosts
