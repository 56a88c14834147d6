# SPDX-License-Identifier: Apache-2.0
"""`aurora serve` answers messages as it does jobs."""

import asyncio
import contextlib
import json
import os
import re
import signal

import pytest
import websockets

from harness import wait_until
from running import Running
from test_connect import connect

pytestmark = pytest.mark.extended("has more cases than `make test` has time for")

TELLS = 'echo "$AURORA_ID $AURORA_FROM ${AURORA_MESSAGE:+by message}: $(cat)"'


@contextlib.contextmanager
def kai(node, script, *words):
    server = Running([node], "serve", "--id", "kai", *words, "--", "sh", "-c", script)
    try:
        server.wait_line("kai serves", of="err")
        yield server
    finally:
        server.process.kill()
        server.process.wait()


async def peer(node, name):
    client = await connect(node)
    await client.say("register", peer_id=name, port=0)
    await client.until("registered")
    return client


async def test_a_message_starts_the_command_and_its_output_goes_back(node, monkeypatch):
    monkeypatch.setenv("AURORA_FROM", "somebody else")
    mia = await peer(node, "mia")
    with kai(node, TELLS):
        await mia.say("send", to="kai", id="1", data="Look at main", wait=True)
        sent = await mia.until("sent")
        answer = await mia.until("message")
        text = "kai mia by message: Look at main\n"
        assert (answer["from"], answer["data"]) == ("kai", {"re": sent["message"], "text": text})
        await mia.say("send", to="kai", id="2", data={"x": 1.10})
        answer = await mia.until("message")
        assert answer["data"] == {"re": None, "text": 'kai mia : {"x": 1.1}\n'}
        await mia.say("ask", to="kai", id="3", data="null")
        assert (await mia.until("answer"))["data"] == "kai mia : null\n"


def test_without_names_the_command_gets_none(node, monkeypatch):
    for name in ("AURORA_ID", "AURORA_FROM", "AURORA_MESSAGE"):
        monkeypatch.setenv(name, "of a command that contains this one")
    server = Running([node], "serve", "--archetype", "env", "--", "env")
    try:
        server.wait_line("serves at", of="err")
        told = node.post("/v1/ask?archetype=env", "?").text
    finally:
        server.process.kill()
        server.process.wait()
    assert "PATH=" in told
    assert not re.findall("^AURORA_(?:ID|FROM|MESSAGE)=.*", told, re.M)


async def test_answers_and_calls_start_nothing(node):
    mia = await peer(node, "mia")
    with kai(node, "cat") as server:
        for data in ({"re": None, "text": "Done\033[2J"}, {"rtc": {"session": "x"}}, "last"):
            await mia.say("send", to="kai", id="1", data=data)
        assert (await mia.until("message"))["data"]["text"] == "last"
        server.wait_line("mia replied: Done?[2J", of="err")


async def test_a_message_about_something_is_no_answer(node):
    mia = await peer(node, "mia")
    with kai(node, "cat"):
        await mia.say("send", to="kai", id="1", data={"re": "build"})
        assert (await mia.until("message"))["data"]["text"] == '{"re": "build"}'


async def test_only_the_bad_bytes_of_an_answer_are_replaced(node):
    mia = await peer(node, "mia")
    with kai(node, r"printf 'caf\351 f\303\274r \342\202'"):
        await mia.say("send", to="kai", id="1", data="x")
        assert (await mia.until("message"))["data"]["text"] == "caf? für ??"


async def test_a_failure_is_an_answer_with_what_was_written(node):
    mia = await peer(node, "mia")
    with kai(node, "echo half; echo 'no more tokens' >&2; exit 1"):
        await mia.say("send", to="kai", id="1", data="x")
        assert (await mia.until("message"))["data"] == {
            "re": None, "text": "half\n", "error": "no more tokens"}  # fmt: skip


async def test_messages_wait_for_their_turn_and_a_change_of_node(cluster, tmp_path):
    nodes = cluster.start(3)
    mia = await peer(nodes[2], "mia")
    os.mkfifo(tmp_path / "gate")
    script = f"cd {tmp_path}; word=$(cat); echo > begun-$word; cat gate; echo $word"
    with kai(nodes[0], script, "--node", nodes[1].http) as server:
        cluster.wait_everywhere(lambda node: "kai" in node.peers(), 5, "kai is known")
        for word in ("one", "two"):
            await mia.say("send", to="kai", id=word, data=word)
            await mia.until("sent")
        wait_until((tmp_path / "begun-one").exists, 15, "the first one has begun")
        nodes[0].kill()
        server.wait_line(f"serves at http://{nodes[1].http}", of="err")
        for word in ("one", "two"):
            assert not (tmp_path / "begun-two").exists() or word == "two"
            await asyncio.to_thread((tmp_path / "gate").write_text, f"{word}: ")
            assert (await mia.until("message"))["data"]["text"] == f"{word}: {word}\n"


def write(node, text):
    """Sends a message from mia to kai, which is stored if kai is away. Returns its receipt's
    path."""
    return "/v1/messages/" + node.post("/v1/peers/kai/messages?from=mia", text).json()["message"]


def wait_state(node, receipt, state):
    wait_until(lambda: node.get(receipt).json()["state"] == state, 30, f"the message is {state}")


@pytest.mark.parametrize("comes_back_at", [0, 1, 2])
def test_unfinished_messages_of_a_killed_program_come_again(cluster, tmp_path, comes_back_at):
    nodes = cluster.start(3)
    done = tmp_path / "done"
    with kai(nodes[1], f"echo > {tmp_path}/begun; exec sleep 60") as server:
        wait_until(lambda: "kai" in nodes[0].peers(), 10, "kai is known")
        begun, *queued = [write(nodes[0], word) for word in ("one", "two", "three")]
        wait_until((tmp_path / "begun").exists, 15, "the first command runs")
        wait_state(nodes[0], queued[-1], "delivered")
        server.process.send_signal(signal.SIGSTOP)  # as on a laptop whose lid is closed
        last = write(nodes[0], "four")
    with kai(nodes[comes_back_at], f"echo $(cat) >> {done}"):
        for receipt in (begun, *queued, last):
            wait_state(nodes[0], receipt, "read")
        wait_until(lambda: done.exists() and "four" in done.read_text(), 15, "the last one has run")
    assert done.read_text().split() == ["one", "two", "three", "four"]


def test_a_node_remembers_a_peer_that_left_while_it_was_off(cluster):
    here, there = cluster.start(2)
    with kai(there, "cat") as server:
        wait_until(lambda: "kai" in here.peers(), 10, "kai is known")
        here.stop()
        server.process.terminate()
        server.process.wait(15)
    there.stop()
    here.start()
    answer, _ = wait_until(lambda: here.post("/v1/peers/kai/messages", "x"), 15, "it is taken")
    assert answer.json()["state"] == "waiting"


@pytest.mark.parametrize("count", [1, 2])
def test_a_node_that_stops_waits_for_clients_that_know_no_other(cluster, tmp_path, count):
    node = cluster.start(count)[0]
    os.mkfifo(tmp_path / "gate")
    with kai(node, f"echo begun >&2; cat {tmp_path}/gate"):
        requester = Running([node], "ask", "--to", "kai", "x")
        requester.wait_line("begun", of="err")
        bystander = Running([node], "listen")
        bystander.wait_line("listens at", of="err")
        drain = Running([], "drain", "--data", str(node.data), "--notice", "0", "--wait", "60")
        bystander.wait_line("closed the connection", of="err")
        (tmp_path / "gate").write_text("done\n", "utf-8")
        requester.wait_line("done")
        assert (requester.process.wait(15), drain.process.wait(30)) == (0, 0)
        bystander.process.kill()
        bystander.process.wait()


async def test_who_waits_for_an_answer_hears_that_the_command_was_stopped(node, tmp_path):
    mia = await peer(node, "mia")
    with kai(node, f"echo > {tmp_path}/begun; sleep 60 & wait") as server:
        await mia.say("send", to="kai", id="1", data="x")
        wait_until((tmp_path / "begun").exists, 15, "it runs")
        server.process.terminate()
        server.wait_line("no longer accepting jobs", of="err")
        server.process.terminate()
        assert (await mia.until("message"))["data"]["error"] == "the command was stopped"
        assert server.process.wait(15) == 0


def test_a_requester_sees_what_the_command_does_while_it_works(cluster, tmp_path):
    [node, other] = cluster.start(2)
    os.mkfifo(tmp_path / "gate")
    with kai(node, f"echo reads >&2; cat {tmp_path}/gate; echo half; echo bad >&2; exit 1"):
        wait_until(lambda: "kai" in other.peers(), 10, "the other node knows kai")
        requester = Running([other], "ask", "--to", "kai", "x")
        requester.wait_line("reads", of="err")
        (tmp_path / "gate").write_text("", "utf-8")
        assert requester.process.wait(15) == 3
        requester.complaints.join(5)
        assert requester.err == ["reads", "bad", "half", "aurora: the job failed on kai: bad"]
        assert not requester.out


async def hesitate(connection):
    """Acts as a node that sends an unrelated error before it confirms that a peer takes jobs."""
    async for text in connection:
        if json.loads(text)["type"] == "register":
            await connection.send('{"type":"registered","peer_id":"bob","ttl_expires":""}')
        elif json.loads(text)["type"] == "work":
            await connection.send('{"type":"error","of":"send","error":"not yet"}')
            await connection.send('{"type":"working"}')


@pytest.mark.parametrize("how", [["--", "cat"], ["--http", "http://127.0.0.1:9"]])
async def test_who_says_that_it_serves_gets_jobs(how):
    async with websockets.serve(hesitate, "127.0.0.1", 0) as server:
        server.http = f"127.0.0.1:{server.sockets[0].getsockname()[1]}"
        worker = Running([server], "serve", "--id", "bob", "--archetype", "review", *how)
        try:
            await asyncio.to_thread(worker.wait_line, "bob serves", of="err")
            assert "not yet" in "".join(worker.err).partition("bob serves")[0]
        finally:
            worker.process.kill()
            worker.process.wait()
