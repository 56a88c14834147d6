# SPDX-License-Identifier: Apache-2.0
"""Tests the command line `aurora` against real nodes."""

import contextlib
import json
import os
import pty
import subprocess

import pytest

import harness
from harness import wait_until
from python_stage import read_request, unused_port
from running import Running


def aurora(node, *words, **more):
    return harness.aurora("--node", node.url(""), *words, **more)


def test_register_find_renew_and_end_a_lease(node):
    words = "--json register printer-1 --archetype printer --port 9100 --ttl 60".split()
    made = json.loads(aurora(node, *words, "--metadata", '{"paper": "A4"}'))
    token = made["lease_token"]
    listed = json.loads(aurora(node, "--json", "peers", "--archetype", "printer"))
    assert [peer["peer_id"] for peer in listed["peers"]] == ["printer-1"]
    assert json.loads(aurora(node, "--json", "peers", "--archetype", "no"))["count"] == 0
    assert json.loads(aurora(node, "--json", "peers", "--meta", "paper=A4"))["count"] == 1
    assert "printer-1" in aurora(node, "peers")
    aurora(node, "heartbeat", "printer-1", "--token", token)
    refused = aurora(node, "deregister", "printer-1", "--token", "wrong", status=3)
    assert "token" in refused
    aurora(node, "deregister", "printer-1", "--token", token)
    aurora(node, "heartbeat", "printer-1", "--token", token, status=4)
    assert "printer-1" in aurora(node, "why", "printer-1", "--json")


def test_members_status_and_why_of_a_node(cluster):
    nodes = cluster.start(3)
    members = aurora(nodes[0], "members")
    assert members.splitlines()[0].startswith("NAME") and members.count("alive") == 3
    status = json.loads(aurora(nodes[0], "status", "--json"))
    assert status["converged"] is True and status["name"] == "n0"
    assert "converged" in aurora(nodes[0], "status")
    nodes[2].kill()
    wait_until(lambda: nodes[0].members()["n2"] == "dead", 15, "n2 is dead")
    why = aurora(nodes[0], "why", "n2")
    assert "accused" in why or "accuses" in why, why


def test_join_and_leave_over_the_control_socket(cluster):
    first = cluster.add("n0")
    second = cluster.add("n1", seeds=[]).wait_converged()
    aurora(second, "join", "--data", str(second.data), first.gossip)
    wait_until(lambda: first.sees_alive(["n0", "n1"]), 10, "joined")
    aurora(second, "leave", "--data", str(second.data))
    wait_until(lambda: first.members()["n1"] == "left", 5, "left")
    assert second.process.wait(5) == 0


def test_join_succeeds_when_somebody_has_answered(cluster, nobody):
    first, second = cluster.add("n0"), cluster.add("n1", seeds=[]).wait_converged()
    join = ["join", "--data", str(second.data)]
    assert "no response" in aurora(second, *join, nobody, "--timeout", "0.2", status=2)
    aurora(second, *join, first.gossip)
    aurora(second, *join, first.gossip, "--timeout", "0.2")
    aurora(second, *join, first.gossip.replace("127.0.0.1", "localhost"), "--timeout", "0.2")


def test_a_peer_is_registered_as_soon_as_its_node_is_ready(cluster):
    seed = f"127.0.0.1:{unused_port()}"
    node = cluster.add("n0", ["--join-wait", "1.5"], seeds=[seed])
    listener = Running([node], "listen", "early")
    listener.wait_line("early listens", of="err")
    assert listener.stop() == 0


def test_a_dead_node_is_passed_over(node):
    dead = f"127.0.0.1:{unused_port()}"
    node.register("p1")
    assert "p1" in harness.aurora("peers", AURORA_NODE=f"{dead},{node.http}")
    assert "p1" in harness.aurora("peers", AURORA_DATA=str(node.data))


def test_numbers_come_out_as_they_went_in(node):
    metadata = '{"serial":18446744073709551617,"imei":9007199254740993,"price":0.1}'
    aurora(node, "register", "large", "--port", "9100", "--metadata", metadata)
    assert metadata in node.get("/v1/peers/large").text
    shown = "".join(aurora(node, "peers", "--json").split())
    assert metadata in shown and '"port":9100' in shown
    assert " 9100 " in aurora(node, "peers")


def test_a_peer_needs_no_port_and_one_that_is_taken_needs_its_token(node):
    aurora(node, "register", "printer-1")
    assert node.peers()["printer-1"]["port"] == 0
    assert "--token" in aurora(node, "register", "printer-1", status=3)


def test_exit_statuses_say_what_was_wrong(node):
    aurora(node, "frobnicate", status=1)
    aurora(node, "register", status=1)
    aurora(node, "register", "x", "--port", "many", status=1)
    aurora(node, "members", "extra", status=1)
    assert "PEER: the text is not valid UTF-8" in aurora(node, "send", "\udcff", "hi", status=1)
    output = aurora(node, "listen", "--group", "\udcff", status=1)
    assert "--group: the text is not valid UTF-8" in output
    aurora(node, "heartbeat", "nobody", "--token", "t", status=4)
    aurora(node, "why", "nobody", status=4)
    assert "peer_id" in aurora(node, "register", "x" * 200, status=3)
    node.stop()
    gone = aurora(node, "members", status=2)
    assert "--node" in gone


# Valid JSON with missing fields, or with fields of the wrong type.
INCOMPLETE = [
    "{}",
    "[]",
    "7",
    '{"members":[{"state":"alive"},{"id":1,"name":[],"state":"alive"},7],"keys":[{}],"peers":[{}],'
    '"tokens":[{}],"events":[7],"homes":[[]],"cursor":{},"trouble":{"text":7}}',
    '{"error":7}',
]


@pytest.mark.parametrize("answer", INCOMPLETE)
def test_what_a_node_leaves_out_ends_no_command(server, answer):
    def behave(connection, _):
        read_request(connection)
        head = f"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: {len(answer)}\r\n\r\n"
        connection.sendall((head + answer).encode())

    url = server(behave).url
    for words in ("members", "members --all", "peers", "status", "why x", "key status",
                  "token new --can read", "token list", "register x", "heartbeat x", "publish g x",
                  "forget x"):  # fmt: skip
        done = harness.ended(harness.AURORA, "--node", url, "--api-key", "x", *words.split())
        assert 0 <= done.returncode < 8, (words, done)


def shown(*words, until):
    """Runs the command on a terminal. Returns its output up to this text."""
    ours, its = pty.openpty()
    text = b""
    with subprocess.Popen([str(harness.AURORA), *words], stdout=its) as program:
        os.close(its)
        with contextlib.suppress(OSError):  # reading fails if the command has ended
            while until not in text:
                text += os.read(ours, 65536)
        program.kill()
    os.close(ours)
    return text.decode()


@pytest.mark.parametrize("words", ["peers --json", "watch --json", "peers", "watch"])
def test_text_of_peers_stays_text_on_a_terminal(node, words):
    """Control characters must not reach the terminal. JSON can escape them, other output shows
    `?`."""
    odd = "a\u009b2J\u202eb\x7f"
    peer = {"peer_id": "x\u202ey", "port": 1, "metadata": {"odd": odd}}
    node.session.post(node.url("/v1/peers"), json.dumps(peer, ensure_ascii=False).encode(),
                      headers={"Content-Type": "application/json"}).raise_for_status()  # fmt: skip
    last = b"signature" if "--json" in words else b"y"
    text = shown("--node", node.url(""), *words.split(), until=last)
    if "--json" in words:
        assert "x\\u202ey" in text and "a\\u009b2J\\u202eb\\u007f" in text
        piped = harness.aurora("--node", node.url(""), "peers", "--json")
        assert json.loads(piped)["peers"][0]["metadata"]["odd"] == odd and odd in piped
    else:
        assert "x???y" in text
    assert not {"\u009b", "\u202e", "\x7f"} & set(text)


def test_people_see_what_a_peer_can_do_and_what_it_is_doing(node):
    """On a terminal, `aurora peers` prints a table that fits its width. In a pipe, it prints the
    documented columns in full, since scripts rely on them."""
    url, about = node.url(""), "Reviews changes, and knows why things are as they are. " * 3
    aurora(node, "register", "kai", "--archetype", "agent", "--about", about, "--metadata",
           '{"doing": "fixing tests", "price": 1.10}')  # fmt: skip
    aurora(node, "register", "printer-1", "--address", "192.0.2.7", "--port", "9100")
    server = Running([node], "serve", "--id", "pool-1", "--jobs", "4", "--", "cat")
    server.wait_line("pool-1 serves", of="err")
    lines = shown("--node", url, "peers", until=b"9100").splitlines()
    assert max(map(len, lines)) == 80
    assert lines[0].split() == ["PEER", "ADDRESS", "ARCHETYPES", "HEALTH", "HOME", "NOTES"]
    assert "now: fixing tests; Rev" in lines[1] and lines[1].endswith("…")
    assert lines[2].split() == ["pool-1", "127.0.0.1", "unknown", "n0"]
    assert about.strip() in aurora(node, "peers")
    assert '"price":1.10' in node.get("/v1/peers/kai").text
    assert server.stop() == 0


@pytest.mark.parametrize(
    "words", [("--about", "x" * 201), ("--about", "x", "--metadata", '{"about":1}')]
)
def test_a_description_that_does_not_fit_is_refused(node, words):
    assert "--about: " in aurora(node, "register", "x", *words, status=1)


def test_help_teaches_and_keys_are_fresh():
    whole = harness.aurora("--help")
    for command in "members peers register heartbeat deregister status why key join leave".split():
        assert command in whole
        assert f"usage: aurora {command}" in harness.aurora("help", command)
    keys = {harness.aurora("key", "new") for _ in range(3)}
    assert len(keys) == 3 and all(len(key) == 64 for key in keys)
