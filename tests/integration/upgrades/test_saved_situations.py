# SPDX-License-Identifier: Apache-2.0
"""Nodes continue from the rare states that earlier releases saved (tests/releases/situations.py).

A sample's ports may belong to other programs here, so a node that uses them gets its own network.
"""

from __future__ import annotations

import asyncio
import contextlib
import pathlib
import re
import socket
from datetime import datetime
from typing import Callable, Tuple

import pytest

import releases
from harness import DEFAULT_CLUSTER, Cluster, Node, secret_file, wait_until
from mock_engine import Command, mock_engine
from own_network import own_network  # noqa: F401  (a fixture)
from test_consul_loopback import HOST, LOOPBACK, PORT, Client, fixture_external  # noqa: F401
from test_saved_data import (RELEASES, Said, contains, put_entries, set_clock,  # noqa: F401
                             with_clock_at)  # fmt: skip

import situations  # test_saved_data has added its folder to the path
import situations_1_9
import situations_1_10
import situations_1_11
from journals import peer_path
from situations import TIMEOUT_S

Load = Callable[..., Tuple[Node, Said]]
HOUR_S = 3600
NOTE_TIMEOUT_S = 100  # two members repeat note 235 every 70 s


@pytest.fixture(params=sorted(path.parent.name for path in RELEASES.glob("*/situations")))
def samples(request: pytest.FixtureRequest) -> pathlib.Path:
    return RELEASES / str(request.param) / "situations"


@pytest.fixture
def load(cluster: Cluster, samples: pathlib.Path, set_clock: pathlib.Path) -> Load:  # noqa: F811
    def load_situation(name: str, later_s: int = 2) -> Tuple[Node, Said]:
        """Returns a node that is not started yet, and what was recorded with its sample."""
        said = situations.unpack(samples / name, cluster.folder / "saved")
        key = secret_file(cluster.folder / "key", said["key"] + "\n")
        cluster.options += [*situations.OPTIONS, "--key-file", key]
        cluster.name = DEFAULT_CLUSTER
        node = situations.unstarted(cluster)
        node.prefix = with_clock_at(said["stopped_s"] + later_s, set_clock)
        return node, said

    return load_situation


@pytest.mark.usefixtures("own_network")
@pytest.mark.parametrize("hours, is_listed", [(23, False), (25, True)])
def test_deletion_outranks_a_backup_for_a_day(load: Load, hours: int, is_listed: bool) -> None:
    node, said = load("deregistered", hours * HOUR_S)
    status = node.start().wait_converged().heartbeat(said["peer_id"]).status_code
    assert status == (200 if is_listed else 404)


@pytest.mark.usefixtures("own_network")
def test_held_copy_of_an_earlier_run_returns_with_a_second_node(
    load: Load, cluster: Cluster
) -> None:
    node, said = load("returned_alone")
    with situations.listen_as_server():
        assert node.start().wait_converged(TIMEOUT_S).peers() == {}
        assert "copies-held" in node.get("/v1/problems").text
        assert node.stop() == 0
        cluster.add("new", seeds=[node.start()], prefix=node.prefix)
        cluster.wait_everywhere(lambda each: said["peer_id"] in each.peers(health="healthy"),
                                TIMEOUT_S, "the peer is restored")  # fmt: skip
    peer = node.peers()[said["peer_id"]]
    assert (peer["address"], peer["port"]) == situations.SERVER


@pytest.mark.usefixtures("own_network")
def test_members_that_were_saved_with_a_stop_time_are_contacted(load: Load) -> None:
    node, said = load("returned_together")
    entries = situations.members_with_stop_time(node)
    assert sorted(situations.REASON.encode() in each.content for each in entries) == [False, True]
    put_entries(node, entries)  # the members' earlier ALIVEs have the same addresses
    check_members_are_contacted(node, said)


def check_members_are_contacted(node: Node, said: Said) -> None:
    with contextlib.ExitStack() as stack:
        members = [stack.enter_context(socket.socket(type=socket.SOCK_DGRAM)) for _ in range(2)]
        for member, address in zip(members, said["members"], strict=True):
            member.bind((LOOPBACK, int(address.rpartition(":")[2])))
            member.settimeout(TIMEOUT_S)
        node.start()
        assert [f"{LOOPBACK}:{each.recvfrom(1)[1][1]}" for each in members] == [node.gossip] * 2


def test_losses_beyond_the_usual_limit_are_restored(load: Load) -> None:
    node, said = load("many_losses")
    assert len(situations.lossy_services(said)) > situations.LOSSES_MAX
    for _ in range(2):
        assert situations.without_loss(node.start().wait_converged(), said) == []
        assert node.stop() == 0


@pytest.mark.usefixtures("own_network")
def test_without_the_engine_only_the_saved_dynamic_port_is_deregistered(load: Load) -> None:
    node, said = load("containers")
    node.start().wait_converged()
    wait_until(lambda: len(node.peers()) == 2, TIMEOUT_S, "both peers are restored")
    assert node.peers()[said["dynamic"]]["metadata"]["dynamic_port"] is True
    with mock_engine() as engine:
        engine.close_socket()
        with contextlib.closing(Command(node, engine)) as command:
            command.wait_line(said["dynamic"], "is deregistered")
            wait_until(lambda: set(node.peers()) == {said["fixed"]}, TIMEOUT_S, "one is left")


@pytest.mark.uses_addons
def test_saved_placement_hides_a_loopback_address_from_containers(
    external: socket.socket, load: Load
) -> None:
    node, said = load("strict_loopback")
    node.options += ["--http", f"{LOOPBACK}:0", "--http", f"{HOST}:{PORT}"]
    with socket.create_server(("0.0.0.0", said["port"])):
        node.start().wait_converged()
        assert Client(external).read() == {said["placed"]: (HOST, "passing"),
                                           said["unplaced"]: (LOOPBACK, "passing")}  # fmt: skip


@pytest.mark.usefixtures("own_network")
def test_refused_user_still_gets_the_ports(load: Load) -> None:
    node, said = load("refused_user")
    node.prefix = []  # the new certificate is valid from the real time
    refusal, released = situations.refusal_of(node), said["refusal"]
    del released["error"], released["ports"]["pin"]
    released["ports"].update(http=node.http, http_url=node.url(""))
    assert contains(refusal, released), refusal
    assert re.fullmatch(r"sha256//[\w+/]{43}=", refusal["ports"]["pin"])


@pytest.mark.usefixtures("own_network")
def test_no_loopback_is_still_refused(load: Load) -> None:
    node, said = load("refused_loopback")
    response = asyncio.run(situations.response_to(node, said["request"]))
    del said["refusal"]["error"]
    assert contains(response, said["refusal"]) and response["error"].startswith("address:")


# --- What 1.9.0 added ---

since_1_9 = pytest.mark.parametrize(
    "samples", sorted(path.parts[-3] for path in RELEASES.glob("*/situations/visitors")),
    indirect=True)  # fmt: skip


@since_1_9
@pytest.mark.usefixtures("own_network")
def test_replaced_copy_stays_gone_after_its_deletion(load: Load, cluster: Cluster) -> None:
    node, said = load("replaced_copy", 25 * HOUR_S)
    with situations.listen_as_server():
        cluster.add("new", seeds=[node.start()], prefix=node.prefix)
        wait_until(lambda: said["held"] in node.peers(health="healthy"), TIMEOUT_S, "it returns")
        assert said["replaced"] not in node.peers()


@since_1_9
@pytest.mark.usefixtures("own_network")
def test_checked_orphan_returns_after_its_deadline(load: Load) -> None:
    node, said = load("checked_orphan", 12 * HOUR_S)
    assert max(situations_1_9.orphan_times(node)) / 1000 < said["stopped_s"] + 12 * HOUR_S
    with situations.listen_as_server():
        node.start()
        wait_until(lambda: said["peer_id"] in node.peers(health="healthy"), TIMEOUT_S, "it returns")


@since_1_9
@pytest.mark.usefixtures("own_network")
def test_checkpoints_without_statements_give_the_stop_time(load: Load, cluster: Cluster) -> None:
    node, said = load("only_checkpoints", HOUR_S)
    new = cluster.add("new", seeds=[node.start()], prefix=node.prefix)
    wait_until((new.data / "snapshot").exists, TIMEOUT_S, "there is a snapshot")
    stopped = b"\xc0\xcf" + said["stopped_ms"].to_bytes(8, "big")  # after a nil for the reason
    wait_until(lambda: stopped in (new.data / "snapshot").read_bytes(), TIMEOUT_S, "it arrives")


@since_1_9
@pytest.mark.usefixtures("own_network")
def test_ephemeral_member_and_one_without_a_stop_time_are_contacted(load: Load) -> None:
    node, said = load("new_members")
    put_entries(node, situations_1_9.members_with_new_endings(node))
    check_members_are_contacted(node, said)


def inherits_maintenance(node: Node, peer_id: str, archetype: str) -> bool:
    node.register(peer_id, [archetype]).raise_for_status()
    return bool(node.get(peer_path(peer_id)).json().get("maintenance"))


@since_1_9
@pytest.mark.parametrize("minutes, inherits", [(8, True), (11, False)])
def test_saved_decisions_last_ten_minutes(load: Load, minutes: int, inherits: bool) -> None:
    node, said = load("decisions", minutes * 60)
    node.start().wait_converged()
    for peer_id in said["with_owner"], said["set_aside"]:
        assert inherits_maintenance(node, peer_id, said["owner"]) == inherits, peer_id


@since_1_9
@pytest.mark.usefixtures("own_network")
@pytest.mark.parametrize("hours, inherits", [(23, True), (25, False)])
def test_reissued_end_lasts_for_the_rest_of_its_day(load: Load, hours: int, inherits: bool) -> None:
    node, said = load("reissued_end", hours * HOUR_S)
    node.start().wait_converged(TIMEOUT_S)
    assert inherits_maintenance(node, said["peer_id"], "web") == inherits


@since_1_9
def test_public_tokens_and_a_visitors_lease_still_apply(load: Load, cluster: Cluster) -> None:
    node, said = load("visitors")
    node.options = situations_1_9.public_options(cluster, said["config"])
    node.start().session.headers["X-Api-Key"] = said["tokens"]["admin"]
    node.wait_converged()

    def register(peer_id: str, address: str, token: str = "page") -> int:
        headers = {"X-Api-Key": said["tokens"][token], "X-Forwarded-For": address}
        return node.post("/register", {"peer_id": peer_id, "port": 0}, headers=headers).status_code

    listed = {each["id"]: each for each in node.get("/v1/tokens").json()["tokens"]}
    assert all(contains(listed[each["id"]], each) for each in said["listed"]), listed
    assert register("new", "203.0.113.1", "revoked") == 401
    assert register(said["peer_id"], "203.0.113.1") == 401
    assert register(said["peer_id"], said["address"]) == 200
    assert [register(name, "203.0.113.1") for name in "abc"] == [200, 200, 429]
    assert node.get("/v1/members").json()["members"][0]["ephemeral"] is True


@since_1_9
@pytest.mark.uses_addons
@pytest.mark.usefixtures("own_network")
def test_saved_compose_names_give_the_same_tags(load: Load, cluster: Cluster) -> None:
    node, said = load("compose_container")
    node.options += situations_1_9.config_options(cluster, said["config"])
    with socket.create_server((LOOPBACK, said["port"])):
        node.start().wait_converged()
        wait_until(lambda: node.peers(health="healthy"), TIMEOUT_S, "it is restored")
        assert [peer["metadata"] for peer in node.peers().values()] == [said["metadata"]]
        (instance,) = node.get("/v1/catalog/service/web").json()
    assert set(said["tags"]) <= set(instance["ServiceTags"])


# --- What 1.10.0 added ---

since_1_10 = pytest.mark.parametrize(
    "samples", sorted(path.parts[-3] for path in RELEASES.glob("*/situations/own_crashes")),
    indirect=True)  # fmt: skip


@since_1_10
@pytest.mark.uses_addons
@pytest.mark.usefixtures("own_network")
def test_saved_container_reports_are_warnings_and_no_peers(load: Load, cluster: Cluster) -> None:
    node, said = load("container_reports")
    node.start().wait_converged(TIMEOUT_S)
    reader = situations_1_10.add_catalogue_reader(cluster, node, said["config"])
    for each, released in (node, said["restarting"]), (reader, said["refused"]):
        (problem,) = situations_1_10.wait_warnings(each, released["status"])
        assert problem["cause"].split(":")[0] == released["cause"].split(":")[0]
        assert sorted(each.peers()) == said["peers"]
    assert "traefik.http.routers.shop.entrypoint" in problem["cause"]


@since_1_10
@pytest.mark.parametrize("minutes, is_listed", [(3, True), (6, False)])
def test_saved_crashes_are_a_warning_for_five_minutes(
    load: Load, minutes: int, is_listed: bool
) -> None:
    node, said = load("own_crashes", minutes * 60)
    node.start().wait_converged()
    problems = situations_1_10.warnings(node, "crashing")
    assert len(problems) == is_listed
    for problem in problems:  # the conversion between two clocks can round `since` either way
        now, saved = (datetime.fromisoformat(each["since"]) for each in (problem, said["problem"]))
        assert abs((now - saved).total_seconds()) < 1
    assert not node.said("journal.damaged")


def check_tokens_are_listed(node: Node, said: Said) -> None:
    response = node.get("/v1/tokens", headers={"X-Api-Key": said["tokens"]["admin"]})
    listed = {each["id"]: each for each in response.json()["tokens"]}
    assert all(contains(listed.get(each["id"]), each) for each in said["listed"]), listed


@since_1_10
@pytest.mark.usefixtures("own_network")
@pytest.mark.parametrize("hours, is_warning", [(23, True), (25, False)])
def test_saved_uses_of_tokens_last_a_day(load: Load, hours: int, is_warning: bool) -> None:
    node, said = load("used_tokens", hours * HOUR_S)
    node.options += ["--access", "write"]
    node.start().wait_converged(TIMEOUT_S)
    assert node.metric("aurora_token_warning") == is_warning
    assert [each["name"] for each in said["listed"] if each["expired"]] == ["expired"]
    check_tokens_are_listed(node, said)


@since_1_10
@pytest.mark.usefixtures("own_network")
@pytest.mark.parametrize("released", [
    "neither",
    *(pytest.param(each, marks=pytest.mark.extended("builds the previous release"))
      for each in ("sender", "recipient")),
])  # fmt: skip
def test_saved_uses_of_tokens_reach_another_node_in_note_235(
    load: Load, cluster: Cluster, released: str
) -> None:
    """`released` is the node that runs the previous release."""
    node, said = load("used_tokens")
    saved = situations_1_10.saved_uses(node)
    node.options += ["--access", "write"]
    if released == "sender":
        node.program = releases.program(releases.PREVIOUS)
    if released == "recipient":
        cluster.program = releases.program(releases.PREVIOUS)
    new = cluster.add("new", seeds=[node.start()], prefix=node.prefix)
    cluster.wait_all_alive()
    wait_until(lambda: situations_1_10.saved_uses(new) == saved, NOTE_TIMEOUT_S, "it has arrived")
    assert len(saved) == 2


@since_1_10
@pytest.mark.uses_addons
def test_saved_token_for_rooms_publishes_only_to_rooms(load: Load) -> None:
    node, said = load("rooms_token")
    node.options += ["--access", "all"]
    node.start().session.headers["X-Api-Key"] = said["tokens"]["admin"]
    check_tokens_are_listed(node.wait_converged(), said)
    statuses = asyncio.run(situations_1_10.publishing_statuses(node, said["tokens"]["page"]))
    assert statuses == [200, 403]


@since_1_10
def test_saved_calls_are_still_counted(load: Load) -> None:
    node, said = load("counted_calls", 2 * HOUR_S)
    node.start().wait_converged()
    wait_until(lambda: "calls_last_day" in node.status(), TIMEOUT_S, "the samples are read")
    status = node.status()
    assert contains(status["calls_last_day"], said["calls"]) and "calls_last_hour" not in status


# --- What 1.11.0 added ---


@pytest.mark.parametrize(
    "samples", sorted(path.parts[-3] for path in RELEASES.glob("*/situations/signalling_token")),
    indirect=True)  # fmt: skip
@pytest.mark.uses_addons
def test_saved_token_keeps_its_permission_for_signalling(load: Load) -> None:
    node, said = load("signalling_token")
    node.options += ["--access", "all"]
    node.start().session.headers["X-Api-Key"] = said["tokens"]["admin"]
    check_tokens_are_listed(node.wait_converged(), said)
    statuses = [asyncio.run(situations_1_11.signalling_status(node, said["tokens"][name]))
                for name in ("page", "reader")]  # fmt: skip
    assert statuses == [101, 403]
