# SPDX-License-Identifier: Apache-2.0
"""Programs for the original discovery service work with only their URL or import changed."""

from __future__ import annotations

import json
from typing import Any

import pytest

from harness import BUILD, Cluster, Node, run, wait_until

pytestmark = pytest.mark.extended("needs Node.js")

PROGRAM = """
const { default: init, ...m } = await import(process.argv[1]);
const url = process.argv[2], own = ['green', 'round'];
const ids = (peers) => peers.map((peer) => peer.peer_id);
const thrown = (call) => Promise.resolve().then(call).catch((error) => typeof error);
await init();
const client = await m.create_discovery_client(url, 'me', own);
console.log(JSON.stringify({
  register: await m.discovery_register(url, 'me', own, '192.0.2.1', 9000),
  filtered: ids(await m.discovery_find_peers(url, 'me', own, 'green')),
  empty: ids(await m.discovery_find_peers(url, 'me', own, '')),
  unfiltered: ids(await m.discovery_find_peers(url, 'me', own)),
  heartbeat: await m.discovery_heartbeat(url, 'me'),
  health: await m.discovery_health(url),
  client: [client.peer_id ?? client.peerId, client.archetypes],
  errors: [await thrown(() => m.discovery_heartbeat(url, 'nobody')),
           await thrown(() => m.discovery_register(url, 'me', 7, '192.0.2.1', 9000))],
}));
"""


def results(node: Node, module: str) -> Any:
    node.register("pea", ["green"])
    node.register("rose", ["red"])
    found = json.loads(run("node", "--input-type=module", "-e", PROGRAM,
                           (BUILD / "web" / module).as_uri(), node.url("/dev")))  # fmt: skip
    assert found.pop("filtered") == ["pea"] and found.pop("empty") == found["unfiltered"]
    assert found.pop("client") == ["me", ["green", "round"]]
    assert node.peers()["me"]["archetypes"] == ["green", "round"]
    return found


def test_compatible_module_has_the_original_results(node: Node) -> None:
    assert results(node, "aurora_wasm_client.js") == {
        "register": '{"status":"registered"}', "heartbeat": '{"status":"ok"}', "health": True,
        "unfiltered": ["pea", "rose"], "errors": ["string", "string"],
    }  # fmt: skip
    assert node.get("/clients/web/aurora_wasm_client.js").ok


def test_main_module_accepts_the_original_forms_and_keeps_its_results(node: Node) -> None:
    found = results(node, "aurora.js")
    assert found["register"]["peer_id"] == found["heartbeat"]["peer_id"] == "me"
    assert (found["unfiltered"], found["health"]) == ([], {"status": "healthy"})
    assert found["errors"] == ["object", "object"]


def test_heartbeat_under_a_stage_revives_only_plain_expired_peers(cluster: Cluster) -> None:
    cluster.options = ["--ttl", "10"]
    for stage in ("/dev", "/staging", "/prod", "/other"):
        cluster.options += ["--http-prefix", stage]
    home, other = cluster.start(2)

    def status(prefix: str, peer_id: str, node: Node = other) -> int:
        return int(node.post(f"{prefix}/heartbeat", {"peer_id": peer_id}).status_code)

    for name in ("dev", "staging", "prod", "removed", "removed-late"):
        assert home.register(name, ["green"], metadata={"name": name}).ok
    assert home.register("checked", port=1, address="127.0.0.1", check={}).ok
    assert home.post("/v1/peers", {"peer_id": "protected", "port": 0}).ok
    assert home.session.delete(home.url("/v1/peers/removed")).ok
    before = home.peers()
    cluster.wait_everywhere(lambda node: not node.peers(), 40, "all have expired")

    assert home.session.delete(home.url("/v1/peers/removed-late")).status_code == 404
    assert [status(prefix, "dev") for prefix in ("", "/other", "/v1/peers/dev")] == [404] * 3
    for name in ("removed", "removed-late", "checked", "protected", "unknown"):
        assert (status("/dev", name), status("/dev", name, home)) == (404, 404), name
    assert [status("/dev", "dev", home), status("/staging", "staging"), status("//prod/", "prod")
            ] == [200] * 3  # fmt: skip
    wait_until(lambda: len(home.peers()) == len(other.peers()) == 3, 10, "they are back")
    for name, peer in home.peers().items():
        assert {**peer, "last_seen": ""} == {**before[name], "last_seen": ""}


@pytest.mark.parametrize("fields, status", [
    ({"metadata": {"text": "\u00f1" * 1400}}, 413), ({"metadata": []}, 400), ({"port": None}, 400),
    ({"port": 65536}, 400), ({"archetypes": list("abcdefghijklmnopq")}, 400),
    ({"archetypes": [1]}, 400), ({"peer_id": "x" * 129}, 400), ({"address": "http://a/b"}, 400),
    ({"peer_id": "ed25519:" + "0" * 64}, 403), ({"signature": "x"}, 400),
    ({"public_key": "x"}, 400),
    ({"archetypes": [letter * 64 for letter in "abcdefghijklmnop"]}, 413),
])  # fmt: skip
def test_documented_refusals(nodes: list[Node], fields: dict[str, Any], status: int) -> None:
    body = {"peer_id": "p", "address": "192.0.2.1", "port": 1, **fields}
    assert nodes[0].post("/dev/register", body).status_code == status


def test_revival_gets_a_warning_and_can_be_turned_off(cluster: Cluster) -> None:
    usual, strict = cluster.add("usual"), cluster.add("strict", ["--revive-expired", "off"])
    cluster.wait_all_alive()
    assert strict.register("p", address="192.0.2.9", ttl_seconds=10).ok
    wait_until(usual.peers, 10, "it is listed")
    cluster.wait_everywhere(lambda node: not node.peers(), 40, "it has expired")
    refused, first, second = (
        node.post("/prod/heartbeat", {"peer_id": "p"}) for node in (strict, usual, usual)
    )
    assert refused.status_code == 404 and first.json().keys() == second.json().keys()
    assert "192.0.2.9" in first.headers["X-Aurora-Warning"]
    assert "X-Aurora-Warning" not in second.headers
