# SPDX-License-Identifier: Apache-2.0
"""`aurora listen` and `aurora send` against real nodes."""

import base64
import contextlib
import hashlib
import json
import re
import socket
import subprocess

import pytest

from dialogue import Program
from harness import AURORA, run, wait_until
from python_stage import Server, read_request
from running import LINE_TIMEOUT_S, Running


def command(nodes, *words):
    urls = ",".join(node if isinstance(node, str) else node.http for node in nodes)
    return [str(AURORA), "--node", urls, *words]


def send(nodes, *words, status=0, given=None):
    done = subprocess.run(
        command(nodes, "send", *words), capture_output=True, timeout=30, check=False, input=given
    )
    assert status in (None, done.returncode), (done.returncode, done.stdout, done.stderr)
    return done


class Listener(Running):
    def ready(self, times=1):
        """Waits until the peer has been registered this many times."""
        wait_until(
            lambda: sum(" listens at " in line for line in self.err) >= times,
            LINE_TIMEOUT_S,
            "it listens",
        )

    def printed(self, count):
        """Waits for this many lines. Returns all output."""
        wait_until(lambda: len(self.out) >= count, LINE_TIMEOUT_S, f"{count} lines")
        return self.out


@contextlib.contextmanager
def listening(nodes, *words):
    listener = Listener(nodes, "listen", *words)
    try:
        yield listener
    finally:
        listener.process.kill()
        listener.process.wait()


def test_a_message_from_one_node_to_another(cluster):
    [node, other] = cluster.start(2)
    with listening([node], "alice", "--archetype", "ear") as alice:
        alice.ready()
        cluster.wait_everywhere(lambda one: "alice" in one.peers(archetype="ear"), 5, "alice")
        said = send([other], "alice", "Hello", "there!", "--from", "bob").stdout
        assert said.startswith(b"alice received message ")
        [line] = alice.printed(1)
        assert line.endswith(" bob: Hello there!"), line
        send([other], "alice", '{"x": 12345678901234567890}')
        assert "12345678901234567890" in alice.printed(2)[1]
        assert alice.stop() == 0
    cluster.wait_everywhere(lambda one: not one.peers(), 5, "both have said goodbye")


def test_lines_files_and_json(cluster):
    [node, other] = cluster.start(2)
    file = cluster.folder / "note.txt"
    file.write_text("first\nsecond")
    with listening([node], "--json", "alice") as alice:
        alice.ready()
        lines = "".join(f"line {i}\n" for i in range(500)) + '{"a":[1]}\n42\n"42"\nnull\n\nlast'
        done = send([other], "alice", given=lines.encode())
        assert done.stdout == b"alice received 506 of 506 messages\n"
        receipt = json.loads(send([other], "--json", "alice", "--file", str(file)).stdout)
        assert (receipt["type"], receipt["to"]) == ("sent", "alice")
        said = [json.loads(line) for line in alice.printed(508)]
        assert said[0]["type"] == "registered" and said[0]["lease_token"]
        data = [message["data"] for message in said[1:]]
        assert data[:500] == [f"line {i}" for i in range(500)]
        assert data[500:] == [{"a": [1]}, 42, "42", None, "", "last", "first\nsecond"]


def test_text_of_others_drives_no_terminal(cluster):
    [node] = cluster.start(1)
    with listening([node], "alice") as alice:
        alice.ready()
        send([node], "alice", "a\033[2Jb\u009b1mc\r\nbob: not I", "--from", "eve")
        lines = alice.printed(2)
        assert lines[0].endswith(" eve: a?[2Jb??1mc?") and lines[1] == "    bob: not I", lines


def test_who_is_killed_leaves_no_peer_behind(cluster):
    [node, other] = cluster.start(2)
    with listening([node], "alice") as alice, Program(
        *command([node], "serve", "--id", "bob", "--archetype", "shout", "--", "cat")
    ) as bob:
        wait_until(lambda: set(other.peers()) == {"alice", "bob"}, 10, "both are known")
        alice.process.kill()
        bob.process.kill()
        wait_until(lambda: not other.peers(), 15, "both are gone")


def test_a_listener_goes_on_at_the_next_node(cluster):
    nodes = cluster.start(3)
    with listening(nodes[:2], "alice") as alice, listening(nodes[2:], "--json", "eve") as eve:
        alice.ready()
        eve.ready()
        with Program(*command(nodes[2:], "--json", "watch", "--exclude", "eve")) as watcher:
            snapshot = json.loads(watcher.says('"snapshot"'))
            assert [peer["peer_id"] for peer in snapshot["peers"]] == ["alice"]
            nodes[0].kill()
            alice.ready(2)
            send([nodes[2]], "alice", "still there?", "--from", "eve-2")
            assert "still there?" in alice.printed(1)[0]
            assert alice.stop() == 0
            gone = json.loads(watcher.says('"event":"down".*"alice"'))
            assert gone["reason"] == "left", "it was never gone before"


def test_a_sender_goes_on_at_the_next_node(cluster):
    nodes = cluster.start(3)
    with listening(nodes[2:], "alice") as alice:
        alice.ready()
        with Program(*command(nodes[:2], "send", "alice")) as sending:
            sending.tell("one")
            alice.printed(1)
            wait_until(lambda: nodes[0].metric("aurora_letters_delivered_total") == 1, 5, "it has")
            nodes[0].kill()
            sending.tell("two")
            assert sending.ends() == 0, sending.lines
            assert "two" in alice.printed(2)[1]
            assert sending.lines[-1] == "alice received 2 of 2 messages"


def test_what_became_of_a_message_is_the_exit_status(cluster, monkeypatch):
    [node, other] = cluster.start(2)
    assert b"unknown peer" in send([node], "nobody", "hello", status=4).stderr
    node.register("mute")  # registered without a connection, so it cannot receive messages
    receipt = json.loads(send([node], "--json", "mute", "hello").stdout)
    assert receipt["state"] == "waiting"
    with listening([other], "alice") as alice:
        alice.ready()
        monkeypatch.setenv("XDG_CONFIG_HOME", "/the/folder/of/another/user")
        taken = send([other], "alice", "hi", "--from", "alice", status=3)
        assert b"this peer belongs to another client" in taken.stderr
        send([other], "alice", "hi", "--from", "")
        lines = b"good\n\xff\xfe\n" + b"x" * 1100000 + b"\nlast\n"
        done = send([node], "alice", given=lines, status=3)
        assert done.stdout == b"alice received 2 of 4 messages\n"
        assert b"line 2: the text is not valid" in done.stderr
        assert b"line 3: the message is too long" in done.stderr


def unread_bytes(node):
    """Returns how many bytes wait in the node's HTTP connections."""
    sockets = run("ss", "-Htn", "state", "established", "src", node.http).splitlines()
    return sum(int(line.split()[0]) for line in sockets)


def test_nobody_knows_what_became_of_a_message_whose_node_died(cluster):
    [node] = cluster.start(1)
    text = "x" * 2000
    with listening([node], "alice") as alice:
        alice.ready()
        with Program(*command([node], "--json", "send", "alice")) as sending:
            sending.tell("first")
            sending.says('"type":"sent"')
            node.freeze()  # or it would report the next message as queued, sooner or later
            sending.tell(text)
            wait_until(lambda: unread_bytes(node) > len(text), 30, "the message is on its way")
            node.kill()
            assert sending.ends() == 6
            assert any("the message may have arrived" in line for line in sending.lines)


def accepted(asked):
    """Returns the handshake of a server that accepts WebSockets."""
    key = re.search(r"Sec-WebSocket-Key: (\S+)", asked)[1]
    proof = hashlib.sha1(key.encode() + b"258EAFA5-E914-47DA-95CA-C5AB0DC85B11").digest()
    return b"HTTP/1.1 101 \r\nsec-websocket-accept: " + base64.b64encode(proof) + b"\r\n\r\n"


@pytest.mark.parametrize(
    ("answer", "said"),
    [
        (lambda _: b"HTTP/1.1 101 Yes\r\n\r\n", "does not support WebSocket"),
        (lambda _: b"HTTP/1.1 404 No\r\n\r\n<html>", "HTTP 404: no reason given"),
        (lambda _: b"HTTP/1.1 403 No\r\n\r\n" + b'{"error":"go \\u001b"}', "HTTP 403: go ?"),
        (lambda _: b"x" * 40000, "no response was received"),
        (lambda asked: accepted(asked) + b"\xff" * 100, "closed the connection"),
        (lambda asked: accepted(asked) + b"\x81\x03{]}", "closed the connection"),
        (lambda asked: accepted(asked) + b"\x81\x02[]\x88\x06\x03\xe9b\033ye", "connection: b?ye"),
    ],
)
def test_what_is_no_node_is_told_from_one(answer, said):
    def behave(connection, _):
        connection.sendall(answer(read_request(connection)))

    with Server(behave) as server:
        done = send([server.url], "alice", "hi", "--timeout", "5", status=None)
    assert done.returncode in (2, 3, 4), done
    assert said in done.stderr.decode(), done.stderr


def framed(text):
    return b"\x81" + bytes([len(text)]) + text.encode()


# Valid JSON with missing fields, or with fields of the wrong type.
INCOMPLETE = [
    '{"type":"registered"}',
    '{"type":"registered","peer_id":[],"lease_token":7}',
    '{"type":"message"}',
    '{"type":"message","from":{},"group":[[]],"data":{"a":1.10}}',
    '{"type":"missed","group":7}',
    '{"type":"job"}',
    '{"type":"job","job":"x","d\\u0061ta":7,"encoding":7}',
    '{"type":"job","job":2,"data":"%","encoding":"base64"}',
    '{"type":"stop"}',
    '{"type":"read","job":2}',
    '{"type":"sent"}',
    '{"type":"part","data":[],"from":[]}',
    '{"type":"error"}',
    '{"type":7}',
    "[7]",
]


@pytest.mark.parametrize("words", [["listen"], ["serve", "--archetype", "x", "--", "cat"]])
def test_what_a_node_leaves_out_ends_no_program(words):
    def behave(connection, _):
        connection.sendall(accepted(read_request(connection)))
        connection.sendall(b"".join(map(framed, INCOMPLETE)) + b"\x88\x02\x03\xe8")
        connection.recv(65536)

    with Server(behave) as server, Program(*command([server.url], *words)) as program:
        wait_until(lambda: server.connections > 1, LINE_TIMEOUT_S, "it has gone on")
        assert program.process.poll() is None, program.lines


@pytest.mark.parametrize("words", [["ask", "x", "hi"], ["send", "alice", "hi"]])
@pytest.mark.parametrize("text", INCOMPLETE)
def test_what_a_node_leaves_out_is_no_answer(words, text):
    def behave(connection, _):
        connection.sendall(accepted(read_request(connection)))
        connection.sendall(framed(text) + b"\x88\x02\x03\xe8")

    with Server(behave) as server:
        done = subprocess.run(command([server.url], *words), capture_output=True, timeout=30,
                              check=False)  # fmt: skip
    assert 0 < done.returncode < 8, done


def test_a_server_that_says_nothing_is_no_node():
    with socket.create_server(("127.0.0.1", 0)) as silent:
        address = f"127.0.0.1:{silent.getsockname()[1]}"
        done = send([address], "alice", "hi", "--timeout", "0.3", status=2)
        assert b"no response was received" in done.stderr


@pytest.mark.parametrize(
    ("words", "field"),
    [
        (["x" * 129, "hi"], "PEER"),
        (["alice", "--file", "/nowhere"], "--file"),
        (["alice", "--hi"], "put -- before the text"),
        ([], "argument is missing"),
    ],
)
def test_bad_input_is_named_with_its_field(words, field):
    done = send(["127.0.0.1:1"], *words, status=1)
    assert field in done.stderr.decode()
