# SPDX-License-Identifier: Apache-2.0
"""Tests the parameters `address` and `port` of GET /v1/peers."""

import itertools

ADDRESSES = ["192.0.2.7", "192.0.2.70", "2001:db8::7", "db.example.net"]
PORTS = [80, 8080, 65535]


def test_peers_are_found_by_address_and_port(cluster):
    node = cluster.add("n0").wait_converged()
    peers = {f"p{n}": pair for n, pair in enumerate(itertools.product(ADDRESSES, PORTS))}
    for peer_id, (address, port) in peers.items():
        node.register(peer_id, address=address, port=port).raise_for_status()

    for address, port in itertools.product(["", "192.0.2", *ADDRESSES], ["", 8, *PORTS]):
        found = node.get("/v1/peers", params={"address": address.upper(), "port": port}).json()
        assert {peer["peer_id"] for peer in found["peers"]} == {
            peer_id
            for peer_id, (own_address, own_port) in peers.items()
            if address in ("", own_address) and port in ("", own_port)
        }
    for port in "0", "65536", "-1", "http":
        response = node.get("/v1/peers", params={"port": port})
        assert response.status_code == 400 and response.json()["error"].startswith("port: ")
    assert len(node.peers(address="192.0.2.7", port=80)) == len(peers), "/discover ignores both"
