# SPDX-License-Identifier: Apache-2.0
"""Nodes can use the data directories that earlier releases left (tests/releases/)."""

from __future__ import annotations

import json
import os
import pathlib
import shutil
import sys
import time
import urllib.parse
from typing import Any, Dict, Iterator, List

import pytest

from harness import DEFAULT_CLUSTER, Cluster, Node, own_user_name, secret_file, wait_until
from known import expectations

RELEASES = pathlib.Path(__file__).resolve().parents[2] / "releases"
sys.path.append(str(RELEASES))

import machine  # noqa: E402  (needs the path above)
import snapshot  # noqa: E402
from journals import command_token, peer_path, stop  # noqa: E402
from situations import clock_library  # noqa: E402
from snapshot import Entry  # noqa: E402

# Responses of a node that ran the old release, recorded just before it was stopped.
Said = Dict[str, Any]


def entries_of(node: Node) -> List[Entry]:
    return snapshot.read((node.data / "snapshot").read_bytes())


def put_entries(node: Node, entries: List[Entry]) -> None:
    (node.data / "snapshot").write_bytes(snapshot.write(entries))


def without_members(entries: List[Entry]) -> List[Entry]:
    """Removes the members, whose ports may belong to other programs by now."""
    return [entry for entry in entries if entry.kind not in (snapshot.MEMBER, snapshot.MEMBER_END)]


@pytest.fixture(scope="module")
def set_clock(tmp_path_factory: pytest.TempPathFactory) -> pathlib.Path:
    return clock_library(tmp_path_factory.mktemp("clock"))


def with_clock_at(wall_s: int, set_clock: pathlib.Path) -> List[str]:
    """Returns the words to put before a command, so that its clock starts at this Unix time."""
    sanitizer = os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"
    return ["env", f"LD_PRELOAD={set_clock}", f"ASAN_OPTIONS={sanitizer}",
            f"CLOCK_BACK_S={int(time.time()) - wall_s}"]  # fmt: skip


@pytest.fixture(params=sorted(path.parent.name for path in RELEASES.glob("*/said.json")))
def release(request: pytest.FixtureRequest) -> pathlib.Path:
    return RELEASES / str(request.param)


@pytest.fixture
def said(release: pathlib.Path) -> Said:
    found: Said = json.loads((release / "said.json").read_text(encoding="utf-8"))
    return found


@pytest.fixture
def node(cluster: Cluster, release: pathlib.Path, said: Said, set_clock: pathlib.Path) -> Node:
    """Returns a node that is not started yet, with a copy of the release's data directory. Its
    clock shows a time just after the release stopped. That stop removed the file `running`."""
    made = Node("saved", cluster.folder, ["--join-wait", "0.1"])
    made.cluster_name = cluster.name = DEFAULT_CLUSTER
    cluster.nodes.append(made)
    others = shutil.ignore_patterns("said.json", "running", "situations", "public")
    shutil.copytree(release, made.data, ignore=others)
    entries = entries_of(made)
    put_entries(made, without_members(entries))
    stopped_s = max(entry.wall_ms for entry in entries) // 1000
    if "journals" in said:
        stopped_s = said["journals"]["stopped_s"]
        key = secret_file(cluster.folder / "key", said["journals"]["key"] + "\n")
        made.options += ["--key-file", key]
    made.prefix = with_clock_at(stopped_s + 2, set_clock)
    return made


def copies_in(said: Said) -> List[str]:
    """Returns the peers of another node that was still running when the release was stopped."""
    return list(said.get("journals", {}).get("operations", {}).get("copies", []))


def is_orphan(peer: Said, said: Said) -> bool:
    return peer["status"] == "orphaned" or peer["peer_id"] in copies_in(said)


def difference(node: Node, said: Said) -> str:
    """Returns the first difference between the node's peers and those of the old release, or ""."""
    found = {peer["peer_id"]: peer for peer in node.get("/v1/peers").json()["peers"]}
    for peer in said["peers"]:
        for field, value in peer.items():
            now = found.get(peer["peer_id"], {}).get(field)
            if field == "status" and peer["peer_id"] in copies_in(said):
                value = "orphaned"  # their home node is no longer there
            if field == "home" and is_orphan(peer, said):
                value = node.name  # a node restores an orphan by taking a standby lease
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
    for peer in (each for each in said["peers"] if not is_orphan(each, said)):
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


# --- The files that 1.3.0 added ---

WITH_JOURNALS = sorted(path.parent for path in RELEASES.glob("*/messages"))
with_journals = pytest.mark.parametrize("release", WITH_JOURNALS, ids=lambda path: path.name)


def two_starts(node: Node, said: Said) -> Iterator[Said]:
    """Starts the node on the release's files, and then on the files that it has written itself."""
    for _ in range(2):
        start(node, said)
        yield said["journals"]
        assert node.stop() == 0


def contains(now: Any, saved: Any) -> bool:
    """Returns whether `now` equals `saved`, apart from additional fields and reworded texts."""
    if isinstance(saved, dict) and isinstance(now, dict):
        return all(key in now and (key == "text" or contains(now[key], value))
                   for key, value in saved.items())  # fmt: skip
    return bool(now == saved)


def missing(now: List[Any], saved: List[Any]) -> List[Any]:
    assert saved
    return [each for each in saved if not any(contains(other, each) for other in now)]


@with_journals
def test_access_tokens_stay_valid_listed_and_revoked(node: Node, said: Said) -> None:
    node.options += ["--access", "all"]
    secrets = said["journals"]["access"]["secrets"]
    node.session.headers["X-Api-Key"] = secrets["admin"]
    for saved in two_starts(node, said):
        assert missing(node.get("/v1/tokens").json()["tokens"], saved["access"]["listed"]) == []
        statuses = {name: node.get("/discover", headers={"X-Api-Key": token}).status_code
                    for name, token in secrets.items()}  # fmt: skip
        assert statuses == {"admin": 200, "Büro": 200, "revoked": 401}


@with_journals
def test_events_samples_and_departures_are_restored(node: Node, said: Said) -> None:
    for saved in two_starts(node, said):
        events = node.get("/v1/events").json()
        for kind in ("nodes", "peers"):
            assert missing(events[kind], saved["events"][kind]) == []
        [sample] = saved["history"]["samples"]
        counts = {name: sample[name] for name in ("came", "went", "deaths", "jobs")}
        assert missing(node.get("/v1/history").json()["samples"], [counts]) == []
        for name, why in saved["departed"].items():
            now = node.get(f"/v1/why/{name}").json()
            assert contains(now["last"], why["last"]), now
            departure = {key: why["events"][-1][key] for key in ("event", "reason", "time")}
            assert missing(now["events"], [departure]) == []


@with_journals
def test_a_peer_that_ended_gets_its_reputation_back(node: Node, said: Said) -> None:
    for saved in two_starts(node, said):
        token = {"Authorization": f"Bearer {saved['veteran']}"}
        node.post("/v1/peers", {"peer_id": "veteran", "port": 0}, headers=token).raise_for_status()
        hint = node.get("/v1/peers/veteran").json()["reputation_hint"]
        assert (hint["jobs"], hint["answered"]) == (3, 3)
        url = node.url("/v1/peers/veteran")
        node.session.delete(url, headers=token, timeout=5).raise_for_status()


@with_journals
def test_queued_messages_are_delivered_once_and_in_order(node: Node, said: Said) -> None:
    for saved in two_starts(node, said):
        queued, read = saved["messages"]["queued"], saved["messages"]["read"]
        ids = [each["message"] for each in queued] + read
        states = [node.get(f"/v1/messages/{each}").json().get("state") for each in ids]
        assert states == ["waiting"] * len(queued) + ["read"] * len(read)
        assert node.get("/v1/messages/forged").status_code == 404
    start(node, said)
    assert node.post("/v1/peers/no%20messages/messages?from=mia", 1).status_code == 202
    for recipient in ("lee", *{each["to"] for each in queued}):
        wanted = [each for each in queued if each["to"] == recipient]
        received: List[Said] = []

        def has_all() -> bool:
            received.extend(node.get(peer_path(recipient) + "/messages").json()["messages"])
            return len(received) >= len(wanted)

        wait_until(has_all, 10, f"{recipient} has received all messages")
        fields = ("message", "from", "data")
        assert [[each[name] for name in fields] for each in received] == [
            [each[name] for name in fields] for each in wanted
        ]


# --- The file that 1.4.0 added ---

WITH_COMMAND_TOKENS = sorted(path.parent for path in RELEASES.glob("*/command-tokens"))


@pytest.mark.parametrize("release", WITH_COMMAND_TOKENS, ids=lambda path: path.name)
def test_local_commands_keep_their_token(node: Node, said: Said) -> None:
    """The sample's token is root's, so the test first gives it to the user who runs it."""
    name = own_user_name() or "\0"  # the file's reader would trim the space before an empty name
    file, ending = node.data / "command-tokens", os.fsencode(f" {name}\n")
    file.write_bytes(file.read_bytes().replace(b" root\n", ending))
    for saved in two_starts(node, said):
        assert command_token(node) == saved["command_token"]


# --- The files that 1.5.0 added ---

WITH_ORPHANS = sorted(path.parent for path in RELEASES.glob("*/orphans"))
with_orphans = pytest.mark.parametrize("release", WITH_ORPHANS, ids=lambda path: path.name)


@with_orphans
def test_orphans_stay_listed_and_can_be_adopted(node: Node, said: Said) -> None:
    for saved in two_starts(node, said):
        listed = node.get("/v1/peers?status=orphaned").json()["peers"]
        assert {peer["peer_id"] for peer in listed} == {*saved["orphans"]["kept"], *copies_in(said)}
    start(node, said)
    assert "journal." not in node.log(), "no record was damaged or unknown"
    for peer_id in said["journals"]["orphans"]["kept"] + copies_in(said):
        assert node.heartbeat(peer_id).status_code == 200
    orphaned = "/v1/peers?status=orphaned"
    wait_until(lambda: node.get(orphaned).json()["peers"] == [], 10, "all are live again")


@with_orphans
def test_deregistered_orphan_stays_gone(node: Node, said: Said) -> None:
    for saved in two_starts(node, said):
        assert node.wait_converged().heartbeat(saved["orphans"]["deleted"]).status_code == 404


@pytest.mark.parametrize("release", [RELEASES / "1.5.0"], ids=lambda path: path.name)
def test_deregistered_orphan_returns_without_the_file_of_deletions(node: Node, said: Said) -> None:
    """Shows that the previous test depends on that file. Later releases also end the record in
    `orphans`."""
    (node.data / "deletions").unlink()
    node.start()
    wait_until(lambda: said["journals"]["orphans"]["deleted"] in node.peers(), 10, "it is back")


# --- What 1.6.0 added ---

WITH_DECISIONS = sorted(path.parent for path in RELEASES.glob("*/maintenance"))
with_decisions = pytest.mark.parametrize("release", WITH_DECISIONS, ids=lambda path: path.name)


@with_decisions
def test_maintenance_and_weights_are_restored(node: Node, said: Said) -> None:
    for saved in two_starts(node, said):
        weighted = node.get(peer_path(saved["operations"]["weighted"])).json()
        assert weighted["weight"] == 5 and weighted["weight_reason"].endswith("canary")
        paused = node.get(peer_path(saved["operations"]["in_maintenance"])).json()
        assert paused["maintenance"] and "new disk" in paused["health_reason"]
        [own] = [each for each in node.get("/v1/members").json()["members"] if each["self"]]
        assert own["maintenance_reason"] == "kernel update"


@with_decisions
def test_lost_peer_is_still_counted(node: Node, said: Said) -> None:
    for _ in two_starts(node, said):
        assert 'aurora_service_lost_peers{archetype="lossy"} 1\n' in node.get("/metrics").text


# --- What 1.7.0 added ---

SINCE_1_7 = sorted(path.parent for path in RELEASES.glob("*/said.json")
                   if tuple(map(int, path.parent.name.split("."))) >= (1, 7))  # fmt: skip
since_1_7 = pytest.mark.parametrize("release", SINCE_1_7, ids=lambda path: path.name)
UNSYNCED_S = 60  # SAVE_LAZY_MS: a power cut can lose the heartbeats of this period


@since_1_7
@pytest.mark.parametrize("source", ["file", "carriers"])
def test_known_services_are_restored_from_either_source(
    node: Node, said: Said, source: str
) -> None:
    if source == "file":
        put_entries(node, [one for one in entries_of(node) if b"known-service-" not in one.content])
    else:
        (node.data / "services").unlink()
    for saved in two_starts(node, said):
        wanted = saved["services"]["expected"]
        wait_until(lambda: expectations(node) == wanted, 10, f"the known services are {wanted}")


@since_1_7
def test_permanent_peer_stays_permanent(node: Node, said: Said) -> None:
    for saved in two_starts(node, said):
        assert node.get(peer_path(saved["services"]["permanent"])).json().get("permanent")


def inherited(node: Node, peer_id: str, service: str) -> Said:
    """Returns the maintenance and weight that a new peer of the service gets under this ID."""
    node.wait_converged().register(peer_id, [service]).raise_for_status()
    peer = node.get(peer_path(peer_id)).json()
    stop(node, peer_id)
    return {field: peer[field] for field in ("maintenance", "weight") if field in peer}


@since_1_7
@pytest.mark.parametrize("deletion", ["with_owner", "set_aside"])
def test_decisions_pass_only_to_their_own_service(node: Node, said: Said, deletion: str) -> None:
    for saved in two_starts(node, said):
        ended = saved["inheritance"]
        assert inherited(node, ended[deletion], "another service") == {}
        assert inherited(node, ended[deletion], ended["owner"]) == ended["decisions"]


@since_1_7
def test_lease_counts_from_the_last_sign_of_life_before_a_power_cut(
    node: Node, said: Said, release: pathlib.Path
) -> None:
    """The sample's boot ID is not this machine's. Its time is long after the peer's renewal."""
    shutil.copy(release / "running", node.data)
    running_s = int((release / "running").read_text().split()[1]) // 1000
    outage_s, started = 1000, time.monotonic()
    node.prefix.append(f"CLOCK_BACK_S={int(time.time()) - running_s - outage_s}")
    node.start()
    left_s, _ = wait_until(lambda: node.get(peer_path("a day")).json().get("expires_in"), 10,
                           "the peer is restored")  # fmt: skip
    assert left_s == pytest.approx(86400 + UNSYNCED_S - outage_s,
                                   abs=3 + time.monotonic() - started)  # fmt: skip


@since_1_7
@pytest.mark.extended("needs root")
@pytest.mark.skipif(os.geteuid() != 0, reason="needs root")
@pytest.mark.parametrize("is_clone", [False, True], ids=["original", "clone"])
def test_only_the_original_machine_records_its_new_host_name(
    node: Node, said: Said, is_clone: bool
) -> None:
    machine.install(node, machine.ID[::-1] if is_clone else machine.ID, "renamed")
    start(node, said)
    assert node.stop() == 0
    host_name = machine.HOST_NAME if is_clone else "renamed"
    assert (node.data / "machine-id").read_text() == machine.ID + host_name
