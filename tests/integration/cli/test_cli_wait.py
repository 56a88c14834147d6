# SPDX-License-Identifier: Apache-2.0
"""The option --wait of commands that change the registry."""

import json

import pytest

from harness import AURORA, aurora, ended, environment, secret_file
from python_stage import answer, answers, scripted_node
from running import Running

WRITES = (["register", "p"], ["health", "p", "unhealthy"], ["maintenance", "p", "on"],
          ["deregister", "p"])
TOKEN = "0123456789abcdef" * 2
NOT_READY = 5


def command(url, *words):
    done = ended(AURORA, "--node", url, "--token", TOKEN, *words, env=environment())
    assert done.returncode == 0, done.stderr
    return done


@pytest.mark.parametrize("wait", ["all", "2"])
def test_unconfirmed_nodes_are_reported(degraded, wait):
    for words in WRITES:
        assert "b,\u00e9" in command(degraded.url(""), *words, "--wait", wait).stderr
    for words in WRITES:
        body = json.loads(command(degraded.url(""), *words, "--wait", wait, "--json").stdout)
        assert (body["confirmed"], body["unconfirmed"]) == (1, ["b,\u00e9"])


@pytest.mark.parametrize("wait", ["none", "nearby", "0", "1"])
def test_wait_that_is_reached_prints_no_warning(degraded, wait):
    for words in WRITES:
        assert command(degraded.url(""), *words, "--wait", wait).stderr == ""


def test_number_above_the_cluster_size_is_reported(node):
    assert command(node.url(""), "register", "p", "--wait", "all").stderr == ""
    assert "--wait 2" in command(node.url(""), "register", "p", "--wait", "2").stderr


@pytest.mark.parametrize("words", [["listen", "q"], ["serve", "--id", "q", "--", "cat"]])
def test_long_running_command_waits_when_it_starts_and_stops(degraded, words):
    with Running([degraded], words[0], "--wait", "all", *words[1:]) as running:
        running.wait_line("b,\u00e9", of="err")
        running.stop()
        assert sum("b,\u00e9" in line for line in running.err) == 2


@pytest.mark.parametrize("words", [*WRITES, ["listen"]])
def test_invalid_wait_is_a_usage_error(server, words):
    unused = server(answers("{}"))
    for wait in ("5s", "-1", "", "all&x=1"):
        assert "--wait" in aurora("--node", unused.url, *words, f"--wait={wait}", status=1)
    assert unused.connections == 0


def test_other_invalid_request_is_not_repeated(server):
    strict = scripted_node(lambda request: answer('{"error":"port: invalid"}', "400 Bad Request"))
    assert "port:" in aurora("--node", server(strict).url, "register", "p", "--wait=all", status=3)
    assert len(strict.requests) == 1


def test_administrator_needs_no_lease_token_with_wait(cluster, tmp_path):
    keys = secret_file(tmp_path / "keys", aurora("key", "new") + "\n")
    node = cluster.add("n0", ["--key-file", keys]).wait_converged()
    for words in WRITES:
        aurora("--data", node.data, *words, "--wait", "all")
    assert node.peers() == {}


@pytest.mark.parametrize("verb", ["heartbeat", "deregister"])
def test_node_that_cannot_know_is_not_reported_as_unknown_peer(degraded, node, verb):
    aurora("--node", degraded.url(""), verb, "elsewhere", status=NOT_READY)
    node.register("elsewhere")
    aurora("--node", f"{degraded.url('')},{node.url('')}", verb, "elsewhere")


def test_node_that_does_not_know_the_parameter_is_too_old(server):
    refusal = answer('{"error":"wait: unknown query parameter"}', "400 Bad Request")
    old = scripted_node(lambda request: "?" in request and refusal)
    assert "too old" in aurora("--node", server(old).url, "deregister", "p", "--wait=all", status=3)
    assert old.requests == ["DELETE /v1/peers/p?wait=all"]
