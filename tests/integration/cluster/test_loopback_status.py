# SPDX-License-Identifier: Apache-2.0
"""An instance that lookups omit because of its loopback address is reported as missing."""

from typing import Any

import pytest

from harness import Node, aurora, wait_until
from own_network import own_network  # noqa: F401  (fixture)
from running import Running
from test_service_addresses import HERE, THERE, lan, nodes, service  # noqa: F401  (fixtures)

pytestmark = pytest.mark.extended("needs root")

LOOPBACK = "127.0.0.1"


def register(node: Node, peer_id: str, address: str, name: str = "web", **more: Any) -> None:
    peer = {"peer_id": peer_id, "archetypes": [name], "address": address, "port": 80, **more}
    assert node.post("/register?wait=all", peer).ok


def expect(node: Node, name: str, count: int, *others: Node) -> None:
    aurora("--node", node.http, "services", f"--expect={name}={count}")
    for each in others:
        wait_until(lambda: each.get(f"/v1/services/{name}").json().get("expected") == count, 20,
                   "the expected number")  # fmt: skip


def problems(node: Node) -> dict[str, Any]:
    return {it["name"]: it for it in node.get("/v1/problems").json()["problems"]}


def missing(node: Node, name: str = "web") -> int:
    return int(node.get(f"/v1/services/{name}").json()["missing"])


def status(node: Node, name: str = "web") -> str:
    """Returns the status, on which the service's own route and both lists must agree."""
    found = str(node.get(f"/v1/services/{name}").json()["status"])
    for path in ("/v1/services", "/v1/services?known=true"):
        listed = node.get(path).json()
        assert listed["count"] == len(listed["services"])
        assert [it["status"] for it in listed["services"] if it["name"] == name] == [found]
    return found


def test_instance_beside_routable_ones_is_missing_everywhere(nodes: Any) -> None:  # noqa: F811
    here, there = nodes
    register(here, "a", HERE)
    register(there, "b", THERE)
    expect(here, "web", 2, there)
    assert not problems(here) and not problems(there)
    register(there, "b", LOOPBACK)
    for node in nodes:
        assert missing(node) == 1
        problem = problems(node)["web"]
        assert (problem["severity"], problem["machine"]) == ("warning", "there")
        assert problem["cause"].startswith("b: ") and "loopback" in problem["cause"]
        assert "0.0.0.0" in problem["next_step"]
    assert "loopback" in aurora("--node", here.http, "services", "web")
    assert "1 running, 2 expected" in aurora("--node", here.http, "why", "--service", "web")
    register(there, "b", LOOPBACK, health_report={"health": "unhealthy"})
    assert missing(here) == 1
    register(there, "b", THERE, health_report={"health": "healthy"})
    assert missing(here) == missing(there) == 0


def test_machine_that_cannot_use_a_new_service_warns(lan: Any) -> None:  # noqa: F811
    cluster, add_other = lan
    with service(LOOPBACK) as port:
        here = cluster.add("here", ["--bind", f"{HERE}:0", "--service", f"web {LOOPBACK}:{port}"])
        there = add_other()
        problem, _ = wait_until(lambda: problems(there).get("web"), 60, "the warning")
        assert (problem["severity"], problem["machine"]) == ("warning", "here")
        assert "loopback" in problem["cause"] and "0.0.0.0" in problem["next_step"]
        assert (status(here), status(there)) == ("up", "absent") and not problems(here)
        expect(here, "web", 1, there)
        assert (missing(here), missing(there)) == (0, 1)
        assert problems(there)["web"]["severity"] == "warning"
        assert "--retire" not in aurora("--node", there.http, "why", "--service", "web")
        expect(here, "web", 0, there)
        assert not problems(there)


def test_unknown_service_is_absent_where_lookups_omit_it(nodes: Any) -> None:  # noqa: F811
    here, there = nodes
    register(here, "a", LOOPBACK)
    assert (status(here), status(there)) == ("up", "absent")
    assert [len(node.get("/discover?archetype=web").json()["peers"]) for node in nodes] == [1, 0]
    register(there, "b", LOOPBACK)
    assert status(here) == status(there) == "up"


def test_restart_on_loopback_is_reported_without_an_option(nodes: Any) -> None:  # noqa: F811
    here, there = nodes
    register(there, "b", THERE)
    expect(here, "web", 2, there)
    for host, wanted in (("0.0.0.0", 0), (LOOPBACK, 1)):
        with service(host) as port, Running([here], "run", "--id=a", "--archetype=web",
                                            f"--port={port}", "--check=tcp",
                                            "--drain-delay=0") as running:  # fmt: skip
            running.wait_line("is registered", of="err")
            wait_until(lambda: "a" in there.peers(health="healthy"), 20, "the instance")
            assert missing(here) == missing(there) == wanted
            if wanted:
                wait_until(lambda: "loopback" in problems(there)["web"]["cause"], 20, "the cause")
            running.stop()
        wait_until(lambda: "a" not in there.peers(), 20, "the stop")


def test_older_tunnel_is_not_blamed_for_a_stopped_server(nodes: Any) -> None:  # noqa: F811
    here, there = nodes
    register(there, "tunnel", LOOPBACK)
    register(here, "a", HERE)
    expect(here, "web", 2, there)
    with service(HERE) as port, Running([here], "run", "--id=b", "--archetype=web",
                                        f"--port={port}", "--check=tcp",
                                        "--drain-delay=0") as running:  # fmt: skip
        running.wait_line("is registered", of="err")
        wait_until(lambda: not problems(here), 20, "both instances")
        running.stop()
    problem, _ = wait_until(lambda: problems(here).get("web"), 20, "the warning")
    assert problem["cause"].startswith("b: ") and "0.0.0.0" not in problem["next_step"]


def test_services_that_every_machine_can_use_have_no_problem(nodes: Any) -> None:  # noqa: F811
    here, there = nodes
    for name, node in zip("ab", nodes):
        register(node, f"sidecar-{name}", LOOPBACK, "sidecar")
        register(node, f"tunnel-{name}", LOOPBACK, "db")
    register(here, "db", HERE, "db")
    register(here, "worker", LOOPBACK, "worker", metadata={"jobs": 1})
    register(here, "portless", LOOPBACK, "portless", port=0)
    for name, count in {"sidecar": 2, "db": 1, "worker": 1, "portless": 1}.items():
        expect(here, name, count, there)
    assert not problems(here) and not problems(there)


def test_cluster_on_one_machine_counts_every_instance(lan: Any) -> None:  # noqa: F811
    first, second = (lan[0].add(name, ["--bind", f"{HERE}:0"]) for name in ("first", "second"))
    lan[0].wait_all_alive()
    register(first, "a", HERE)
    register(first, "b", LOOPBACK)
    register(first, "c", LOOPBACK, "local")
    expect(first, "web", 2, second)
    expect(first, "local", 1, second)
    assert not problems(first) and not problems(second)
