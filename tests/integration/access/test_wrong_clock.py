# SPDX-License-Identifier: Apache-2.0
"""One node's wrong clock neither ends valid access tokens nor revives invalid ones."""

import os

import pytest

from harness import aurora, secret_file, wait_until
from running import Running
from test_saved_data import set_clock  # noqa: F401 (a fixture)

pytestmark = pytest.mark.extended("waits for tokens to expire")

TIMEOUT_S = 30
AHEAD_S = 40 * 86400


@pytest.fixture
def start(cluster, tmp_path, set_clock):  # noqa: F811
    """Starts one node for each argument, whose clock is behind by that many seconds."""
    keys = secret_file(tmp_path / "keys", aurora("key", "new"))
    cluster.options += ["--key-file", keys, "--access", "write"]
    sanitizer = os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"

    def start_nodes(*behind_s):
        for i, seconds in enumerate(behind_s):
            cluster.add(f"n{i}", prefix=[
                "env", f"LD_PRELOAD={set_clock}", f"ASAN_OPTIONS={sanitizer}",
                f"CLOCK_BACK_S={seconds}", f"CLOCK_AHEAD_FILE={tmp_path}/n{i}.clock"])
        cluster.wait_all_alive()
        for other in cluster.nodes[1:]:  # a report arrives after the response to a clock query
            assert cluster.nodes[0].get(f"/v1/members/{other.name}/report").ok
        return cluster.nodes

    return start_nodes


def set_ahead(node, seconds):
    with open(node.folder / f"{node.name}.clock", "ab") as file:
        file.truncate(seconds)


def token(node, *words):
    return aurora("--node", node.http, "--data", node.data, "token", *words).strip()


def grant(node, lifetime="30d"):
    return token(node, "new", "--can=register", "--for", lifetime)


def status(node, text):
    return node.post("/register", {"peer_id": "probe", "port": 1, "archetypes": ["probe"]},
                     headers={"Authorization": f"Bearer {text}"}).status_code


def wait_status(node, text, expected):
    wait_until(lambda: status(node, text) == expected, TIMEOUT_S, f"the token gets {expected}")


@pytest.mark.parametrize("is_automatic", [False, True])
def test_service_stays_when_its_nodes_clock_jumps_ahead(start, is_automatic):
    own, other, _ = start(0, 0, 0)
    words = ["--data", str(own.data)] if is_automatic else ["--access-token", grant(own)]
    with Running([own], *words, "run", "--id=p", "sleep", "600") as running:
        running.wait_line("is registered", of="err")
        set_ahead(own, AHEAD_S)
        wait_status(own, grant(own, "5s"), 401)
        assert "p" in other.peers() and not other.status()["services_down"]
        assert str(running.err).count("is registered") == 1


def test_node_that_starts_with_a_fast_clock_accepts_only_valid_tokens(start):
    own, other, _ = start(0, 0, 0)
    valid, saved, missed, later = (grant(other) for _ in range(4))
    token(own, "revoke", saved)
    own.stop()
    token(other, "revoke", missed)
    set_ahead(own, AHEAD_S)
    own.replace(own.program).wait_converged()
    wait_status(own, valid, 200)
    token(own, "revoke", later)
    assert [status(own, text) for text in (saved, missed, later)] == [401] * 3
    wait_status(other, later, 401)


def test_revocation_survives_a_start_with_a_fast_clock(start):
    (node,) = start(0)
    valid, revoked = grant(node), grant(node)
    token(node, "revoke", revoked)
    node.stop()
    set_ahead(node, AHEAD_S)
    node.replace(node.program).wait_converged()
    set_ahead(node, 0)
    assert (status(node, valid), status(node, revoked)) == (200, 401)


@pytest.mark.parametrize("behind_s", [(0, AHEAD_S), (0, AHEAD_S, 0)])
def test_slow_clock_of_another_node_extends_no_token(start, behind_s):
    own, slow, *_ = start(*behind_s)
    assert status(own, grant(slow)) == 401


def test_token_expires_when_all_clocks_are_corrected(start):
    nodes = start(AHEAD_S, AHEAD_S, AHEAD_S)
    expired = grant(nodes[0])
    for node in nodes:
        set_ahead(node, AHEAD_S)
    wait_status(nodes[0], expired, 401)


@pytest.mark.parametrize(("behind_s", "words"), [((20, 0, 0), "behind"), ((0, 20, 20), "ahead of")])
def test_only_the_node_with_the_wrong_clock_lists_it_as_a_problem(start, behind_s, words):
    own, other, _ = start(*behind_s)
    wait_until(lambda: f"seconds {words}" in own.get("/v1/problems").text, TIMEOUT_S, "listed")
    assert other.get(f"/v1/members/{own.name}/report").ok
    assert other.get("/v1/problems").json()["problems"] == []
