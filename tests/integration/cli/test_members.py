# SPDX-License-Identifier: Apache-2.0
"""`aurora members` distinguishes nodes with the same name. With --all, it shows where nodes
disagree."""

from __future__ import annotations

import concurrent.futures
import contextlib
import itertools
import json
import os
import shutil
import threading
from typing import Any, Dict, Iterator, List, Tuple

import pytest
import requests

import harness
from releases import PREVIOUS, TODAY, program
from test_cli import shown
from test_saved_data import set_clock  # noqa: F401 (a fixture)

pytestmark = pytest.mark.extended("builds the previous release")


def members(node: Any, *words: str) -> Tuple[int, str]:
    done = harness.ended(harness.AURORA, "--data", node.data, "members", *words)
    return done.returncode, done.stdout


def differences(node: Any, *words: str) -> Dict[str, str]:
    """Returns the differences that `aurora members --all` reports, by node."""
    status, said = members(node, "--all", "--json", *words)
    told = json.loads(said)
    assert told["agree"] is (status == 0) and status in (0, 7), said
    return {row["node"]: f"{row['what']}: {row['here']}" for row in told["differences"]}


def with_keys(cluster: Any, files: List[str]) -> None:
    """Starts a node for each key file. All nodes want a token for every request."""
    for number, text in enumerate(files):
        keys = harness.secret_file(cluster.folder / f"keys{number}", text)
        cluster.add(f"n{number}", ["--key-file", keys, "--access", "all"])


def test_a_replaced_node_is_forgotten_by_its_id(cluster: Any) -> None:
    with_keys(cluster, [harness.aurora("key", "new")] * 3)
    first, last = cluster.nodes[0], cluster.nodes[2]

    def ids(state: str) -> List[str]:
        rows = [line.split() for line in members(first)[1].splitlines()]
        return [row[-1] for row in rows if row[:2] == [last.name, state]]

    harness.wait_until(lambda: ids("alive"), 10, "it has joined")
    last.kill()
    harness.wait_until(lambda: ids("dead"), 20, "it is found dead")
    shutil.rmtree(last.data)
    last.options += ["--http", last.http]  # a replacement has the same address
    last.start(last.seeds)
    harness.wait_until(lambda: ids("dead") and ids("alive"), 20, "another one has its name")
    advice = f"run `aurora forget {last.name}`"
    text = shown("--data", str(first.data), "members", "--all", until=advice.encode())
    assert f"{last.name} (dead) did not respond: " in text and advice in text
    harness.aurora("--data", str(first.data), "forget", ids("dead")[0])
    assert ids("alive") and not ids("dead")


def test_nodes_that_agree_take_one_line(cluster: Any) -> None:
    nodes = cluster.start(3)
    harness.wait_until(lambda: members(nodes[1], "--all")[0] == 0, 10, "all agree")
    said = members(nodes[2], "--all")[1]
    assert said.startswith("All 3 nodes agree: members 3 alive") and said.count("\n") == 1


def test_a_token_of_one_node_asks_all_and_another_key_is_found(cluster: Any) -> None:
    first, second = (harness.aurora("key", "new") for _ in range(2))
    with_keys(cluster, [first, first, f"{first}\n{second}"])
    told, _ = harness.wait_until(
        lambda: (found := differences(cluster.nodes[0])) and set(found) == {"n2"} and found,
        20,
        "only the keys differ",
    )
    assert told["n2"].startswith("keys: ") and len(told["n2"].split()) == 3


def test_a_node_that_alone_wants_a_token_gets_one(cluster: Any) -> None:
    keys = harness.secret_file(cluster.folder / "keys", harness.aurora("key", "new"))
    for name, access in (("n0", "open"), ("n1", "all")):
        cluster.add(name, ["--key-file", keys, "--access", access])
    first = cluster.nodes[0]
    harness.wait_until(lambda: members(first, "--all")[0] == 0, 10, "all agree")
    assert "Every node has the same key" in harness.aurora("key", "status", "--data", first.data)


def test_a_node_that_rejects_the_request_is_not_called_silent(cluster: Any) -> None:
    keys = harness.secret_file(cluster.folder / "keys", harness.aurora("key", "new"))
    first = cluster.add("n0", ["--key-file", keys]).wait_converged()
    cluster.add("n1", ["--key-file", keys, "--access", "all"])
    invited(cluster, "n2", "--key-file", keys, "--access", "all")
    harness.wait_until(lambda: first.sees_alive(["n1", "n2"]), 10, "they have joined")
    words = ["--node", first.http, "members", "--all"]
    done = harness.ended(harness.AURORA, *words, env=harness.environment())
    assert done.returncode == 7 and "no answer" not in done.stdout
    assert done.stdout.count("access denied") == 2 and done.stderr.count("--api-key") == 1
    text = shown(*words, until=b"--api-key")
    assert "n1 denied access: access token: " in text and "respond" not in text


def test_who_does_not_answer_is_listed_with_the_reason(cluster: Any) -> None:
    nodes = cluster.start(3)
    nodes[1].kill()
    nodes[2].freeze()
    told = differences(nodes[0], "--timeout", "1")
    assert "refused" in told["n1"] and "timed out" in told["n2"].lower(), told


def invited(cluster: Any, name: str, *options: str) -> Any:
    """Starts a node whose HTTP URL leads to the first node, as the loopback URL of an invited
    machine does."""
    return cluster.add(name, ["--http-url", f"http://{cluster.nodes[0].http}", *options])


def test_nodes_are_queried_through_the_cluster(cluster: Any) -> None:
    keys = harness.secret_file(cluster.folder / "keys", harness.aurora("key", "new"))
    cluster.options += ["--key-file", keys, "--access", "write"]
    first = cluster.add("n0").wait_converged()
    invited(cluster, "n1")
    invited(cluster, "n2", "--access", "all")
    harness.wait_until(lambda: members(first, "--all")[1].startswith("All 3"), 10, "all agree")
    assert "Every node has the same key" in harness.aurora("key", "status", "--data", first.data)


def test_clock_skew_is_measured(cluster: Any, set_clock: Any) -> None:  # noqa: F811
    first = cluster.add("n0").wait_converged()
    invited(cluster, "n1")
    sanitizer = os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"
    late = ["env", f"LD_PRELOAD={set_clock}", f"ASAN_OPTIONS={sanitizer}", "CLOCK_BACK_S=259200"]
    cluster.add("late", ["--http-url", f"http://{first.http}"], prefix=late)
    told, _ = harness.wait_until(
        lambda: set(found := differences(first)) == {"late"} and "clock" in found["late"] and found,
        10,
        "only one clock differs",
    )
    _, seconds, _, direction = told["late"].split()
    assert abs(float(seconds) - 259200) < 1 and direction == "behind"


def test_a_report_needs_the_token_that_its_node_needs(cluster: Any) -> None:
    keys = harness.secret_file(cluster.folder / "keys", harness.aurora("key", "new"))
    first = cluster.add("n0", ["--key-file", keys]).wait_converged()
    cluster.add("n1", ["--key-file", keys, "--access", "all"])
    harness.wait_until(lambda: first.members().get("n1") == "alive", 10, "it has joined")

    def report(name: str, right: str = "") -> Any:
        token = right and harness.aurora("token", "new", "--data", first.data, "--can", right)
        return first.get(f"/v1/members/{name}/report", headers={"X-Api-Key": token})

    assert [report("n1", right).status_code for right in ("", "send")] == [401, 401]
    responses = report("n1", "read").json()["responses"]
    assert responses["status"]["name"] == responses["keys"]["node"] == "n1"
    assert responses["members"]["count"] == 2
    assert report("n0").json()["responses"]["status"]["name"] == "n0"
    assert report("nobody").status_code == 404


# --- Peers ---


@contextlib.contextmanager
def busy(nodes: List[Any], pause_s: float) -> Iterator[None]:
    """Keeps updating peers at each of the nodes."""
    is_over = threading.Event()

    def update(node: Any) -> None:
        with requests.Session() as session:
            session.trust_env = False
            for count in itertools.count():
                peer = {"peer_id": f"{node.name}-{count % 50}", "port": 1, "metadata": {"n": count}}
                session.post(node.url("/register"), json=peer, timeout=5).raise_for_status()
                if is_over.wait(pause_s):
                    return

    with concurrent.futures.ThreadPoolExecutor(len(nodes)) as pool:
        writers = [pool.submit(update, node) for node in nodes]
        try:
            yield
        finally:
            is_over.set()
        for writer in writers:
            writer.result()


@pytest.mark.parametrize("release", [TODAY, PREVIOUS], ids=lambda release: release.version)
@pytest.mark.parametrize("is_busy", [False, True], ids=["idle", "busy"])
def test_a_node_with_other_peers_is_named(cluster: Any, release: Any, is_busy: bool) -> None:
    """One node has a shorter grace period, so it alone hides the peer of a stopped node."""
    cluster.program = program(release)
    first, second, home = cluster.start(3)
    odd = cluster.add("odd", ["--orphan-grace", "0.1"])
    cluster.wait_all_alive()
    home.register("orphan").raise_for_status()
    cluster.wait_everywhere(lambda node: "orphan" in node.peers(), 10, "the peer is listed")
    assert differences(odd) == {}
    home.stop()
    harness.wait_until(lambda: not odd.peers(), 10, "one node hides the peer")
    with busy([first, second], 0.1) if is_busy else contextlib.nullcontext():
        # On a stalled machine, the samples can allow no verdict, which the command then says.
        for _ in range(3):
            status, text = members(odd, "--all", "--json")
            if status != 0 or "(changing)" not in text:
                break
    rows = json.loads(text)["differences"]
    assert (status, [(row["node"], row["what"]) for row in rows]) == (7, [("odd", "peers")])


def test_changes_in_flight_are_no_difference(cluster: Any) -> None:
    nodes = cluster.start(3)
    with busy(nodes, 0):
        for node in nodes:
            assert differences(node) == {}
