# SPDX-License-Identifier: Apache-2.0
"""Machine maintenance names the peers at the machine's addresses that it cannot cover."""

from __future__ import annotations

import os
from typing import Any

import pytest

from harness import AURORA, ended, free_port, run, wait_until
from own_network import own_network  # noqa: F401 (a fixture)
from test_service_addresses import HERE, lan  # noqa: F401 (a fixture)

pytestmark = [
    pytest.mark.extended("needs root"),
    pytest.mark.skipif(os.geteuid() != 0, reason="only root can make namespaces"),
]

SECOND = "10.0.5.1"


def test_warning_names_exactly_the_peers_that_keep_their_traffic(lan: Any) -> None:  # noqa: F811
    cluster, add_other = lan
    here = cluster.add("here", ["--bind", f"{HERE}:{(port := free_port())}"])
    there = add_other(seeds=[f"{HERE}:{port}"])
    cluster.wait_all_alive()
    run("ip", "address", "add", f"{SECOND}/24", "dev", "lan")
    here.register("local", address=SECOND)
    addresses = {"main": HERE, "missed": SECOND, "far": "192.0.2.7", "loopback": "127.0.0.1"}
    for name, address in addresses.items():
        there.register(name, address=address)

    def serving() -> set[str]:
        peers = here.get("/discover?with_health=true").json()["peers"]
        return {peer["peer_id"] for peer in peers if not peer.get("maintenance")}

    wait_until(lambda: len(serving()) == 5, 10, "all peers are listed")
    done = ended(AURORA, "--data", here.data, "maintenance", "--machine", "on")
    wait_until(lambda: serving() == {"missed", "far", "loopback"}, 10, "the maintenance")
    assert done.returncode == 0
    (warning,) = [line for line in done.stderr.splitlines() if "warning" in line]
    assert "`aurora maintenance missed on`" in warning and SECOND in warning
    done = ended(AURORA, "--data", here.data, "maintenance", "--machine", "off")
    assert "warning" not in done.stderr
