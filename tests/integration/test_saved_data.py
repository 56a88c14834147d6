# SPDX-License-Identifier: Apache-2.0
"""Nodes can use the data directories that earlier releases left (tests/releases/)."""

from __future__ import annotations

import json
import pathlib
import shutil
import sys
import time
import urllib.parse
from typing import Any, Dict, List

import pytest

from harness import Cluster, Node, wait_until

RELEASES = pathlib.Path(__file__).resolve().parents[1] / "releases"
sys.path.append(str(RELEASES))

import snapshot  # noqa: E402  (needs the path above)
from snapshot import Entry  # noqa: E402

# Responses of a node that ran the old release, recorded just before it was stopped.
Said = Dict[str, Any]


def entries_of(node: Node) -> List[Entry]:
    return snapshot.read((node.data / "snapshot").read_bytes())


def put_entries(node: Node, entries: List[Entry]) -> None:
    (node.data / "snapshot").write_bytes(snapshot.write(entries))


def as_if_saved_now(entries: List[Entry]) -> List[Entry]:
    """Shifts all times to now, since leases would have expired. Removes members, whose ports may
    belong to other programs by now."""
    later_ms = int(time.time() * 1000) - max(entry.wall_ms for entry in entries)
    return [
        entry._replace(wall_ms=entry.wall_ms + later_ms)
        for entry in entries
        if entry.kind not in (snapshot.MEMBER, snapshot.MEMBER_END)
    ]


@pytest.fixture(params=sorted(path.parent.name for path in RELEASES.glob("*/said.json")))
def release(request: pytest.FixtureRequest) -> pathlib.Path:
    return RELEASES / str(request.param)


@pytest.fixture
def said(release: pathlib.Path) -> Said:
    found: Said = json.loads((release / "said.json").read_text(encoding="utf-8"))
    return found


@pytest.fixture
def node(cluster: Cluster, release: pathlib.Path) -> Node:
    """Returns a node that is not started yet, with a copy of the release's data directory."""
    made = Node("saved", cluster.folder, ["--join-wait", "0.1"])
    cluster.nodes.append(made)
    made.data.mkdir()
    for name in ("identity", "epoch", "snapshot"):
        shutil.copyfile(release / name, made.data / name)
    put_entries(made, as_if_saved_now(entries_of(made)))
    return made


def difference(node: Node, said: Said) -> str:
    """Returns the first difference between the node's peers and those of the old release, or ""."""
    found = {peer["peer_id"]: peer for peer in node.get("/v1/peers").json()["peers"]}
    for peer in said["peers"]:
        for field, value in peer.items():
            now = found.get(peer["peer_id"], {}).get(field)
            if now != value:
                return f"{peer['peer_id']}: {field} was {value!r} and is {now!r}"
    more = found.keys() - {peer["peer_id"] for peer in said["peers"]}
    return f"these had gone: {more}" if more else ""


def start(node: Node, said: Said) -> None:
    node.start()
    try:
        wait_until(lambda: difference(node, said) == "", 10, "all peers are as they were")
    except AssertionError:
        pytest.fail(difference(node, said))


def test_every_peer_and_the_node_are_who_they_were(node: Node, said: Said) -> None:
    start(node, said)
    status = node.status()
    assert status["id"] == said["id"]
    assert status["epoch"] > said["epoch"]
    assert "store." not in node.log(), "nothing was damaged or unknown"


def test_each_lease_goes_on_and_its_token_still_counts(node: Node, said: Said) -> None:
    start(node, said)
    for peer in said["peers"]:
        path = f"/v1/peers/{urllib.parse.quote(peer['peer_id'], safe='')}/heartbeat"
        token = said["tokens"].get(peer["peer_id"])
        if token is not None:
            wrong = {"Authorization": f"Bearer {token[::-1]}"}
            assert node.post(path, None, headers=wrong).status_code == 403
        right = {"Authorization": f"Bearer {token}"} if token is not None else {}
        assert node.post(path, None, headers=right).status_code == 200, peer["peer_id"]
    assert difference(node, said) == "", "a heartbeat changes nothing else"


def test_what_a_later_release_adds_to_the_snapshot_stays_for_it(node: Node, said: Said) -> None:
    later = [Entry(77, 1, b"news"), Entry(snapshot.LEASE, 2, bytes(100)), Entry(78, 3, bytes(5000))]
    known = entries_of(node)
    put_entries(node, [later[0], *known[:5], later[1], *known[5:], later[2]])
    for life in (1, 2):
        start(node, said)
        node.register("new").raise_for_status()
        node.wait_saved("new")
        node.session.delete(node.url("/v1/peers/new"), timeout=5).raise_for_status()
        assert node.stop() == 0
        assert entries_of(node)[-3:] == later, "behind all that the first release can read"
        assert node.log().count("store.unread") == life, "said once at each start"
    assert not (node.data / "snapshot.damaged").exists()
