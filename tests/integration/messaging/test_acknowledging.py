# SPDX-License-Identifier: Apache-2.0
"""The libraries and commands acknowledge a message only after handling it, drop duplicates across
restarts, and never repeat one that may have been received."""

import asyncio
import contextlib
import json
import os
import signal
import socket
import subprocess
import sys
import threading

import pytest
import websockets

from aurora_p2p import AuroraArgumentError
from aurora_p2p.messaging import handled
from dialogue import Program
from harness import AURORA, aurora, ended, environment, wait_until
from history_peers import PEERS, STYLES, peer_environment
from running import Running

pytestmark = pytest.mark.extended("needs Node.js", minutes=3)

LIBRARIES = [(kind, style) for kind, styles in STYLES.items() for style in styles]
LOOPS = [one for one in LIBRARIES if one[1].endswith("loop")]
CALLBACKS = [one for one in LIBRARIES if one not in LOOPS]
READ_MESSAGES = (
    '{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{"name":"read_messages"}}\n'
)


def queue(node, *values, to="kai"):
    """Queues messages for a peer that is offline. Returns their ids."""
    if node.register(to).ok:
        node.session.delete(node.url(f"/v1/peers/{to}"), timeout=5)
    return [node.post(f"/v1/peers/{to}/messages?from=mia", one).json()["message"] for one in values]


def states(node, ids):
    return [node.get(f"/v1/messages/{one}").json()["state"] for one in ids]


def wait_read(node, ids):
    wait_until(lambda: set(states(node, ids)) == {"read"}, 20, "all are acknowledged")


def peer(node, kind, style, trap="none", name="kai"):
    words = map(str, [*PEERS[kind], style, trap, name, f"http://{node.http}"])
    return Program(*words, env=peer_environment(), stderr=None)


def read(node, *words):
    said = aurora("--node", node.http, "read", "kai", "--json", *words)
    return [one["data"] for one in json.loads(said)["messages"]]


# --- The libraries ---


@pytest.mark.parametrize("kind, style", LIBRARIES)
def test_crash_in_a_handler_loses_no_message(node, kind, style):
    ids = queue(node, 1, 2, 3, 4)
    with peer(node, kind, style, "crash:2") as first:
        assert first.process.wait(30) == 9
        first.says("1")
    assert "read" not in states(node, ids[1:])
    with peer(node, kind, style) as second:
        wait_read(node, ids)
        assert second.ends() == 0
    assert (first.lines, second.lines) == (["1"], ["2", "3", "4"])


@pytest.mark.parametrize("kind, style", CALLBACKS)
def test_message_whose_callback_raised_is_delivered_again(node, kind, style):
    ids = queue(node, 1, 2, 3)
    with peer(node, kind, style, "raise:2") as kai:
        wait_read(node, ids)
        assert kai.ends() == 0
    assert sorted(kai.lines) == ["1", "2", "3"]
    assert node.metric("aurora_message_retries_total") == 1


@pytest.mark.parametrize("kind, style", LOOPS)
@pytest.mark.parametrize("trap, rest", [("raise:2", [2, 3]), ("break:2", [3])])
def test_loop_that_ends_leaves_the_rest_queued(node, kind, style, trap, rest):
    queue(node, 1, 2, 3)
    with peer(node, kind, style, trap) as kai:
        assert (kai.process.wait(30) == 0) == trap.startswith("break")
    assert read(node) == rest


CANCELLED = """
import asyncio, sys
from aurora_p2p import AsyncAuroraP2PClient, aio

aio.BUSY_S = 600  # so that a busy machine cannot outlast it

async def main():
    started, awaited = asyncio.Queue(), asyncio.get_running_loop().create_future()

    async def handle(_, data):
        started.put_nowait(asyncio.current_task())
        if data == 1:
            await awaited

    async with AsyncAuroraP2PClient(sys.argv[1], "kai", port=0) as client:
        client.on("message", handle)
        task = await started.get()
        {}.cancel()
        await asyncio.wait([task])
        print("cancelled", flush=True)
        await asyncio.to_thread(sys.stdin.read)

asyncio.run(main())
"""


@pytest.mark.skipif(sys.version_info < (3, 11), reason="needs Task.cancelling()")
def test_callback_that_is_cancelled_at_an_exit_has_not_failed(node):
    """asyncio.run() cancels all tasks. A rejection would delay the message by up to 5 minutes.
    The sender's next message, which arrives while the client closes, must not overtake it."""
    queue(node, 1)
    with Program(sys.executable, "-c", CANCELLED.format("task"), f"http://{node.http}",
                 env=peer_environment(), stderr=None) as kai:  # fmt: skip
        kai.says("cancelled")
        later = [node.post(f"/v1/peers/kai/messages?from={sender}", 2).json()["message"]
                 for sender in ("mia", "other")]  # fmt: skip
        wait_read(node, later[1:])
        assert kai.ends() == 0
    assert node.metric("aurora_message_retries_total") == 0
    assert read(node) == [1, 2]


def test_callback_that_awaits_something_cancelled_has_failed(node):
    ids = queue(node, 1, 2)
    with Program(sys.executable, "-c", CANCELLED.format("awaited"), f"http://{node.http}",
                 env=peer_environment(), stderr=None) as kai:  # fmt: skip
        wait_read(node, ids[1:])
        wait_until(lambda: node.metric("aurora_message_retries_total"), 20, "it is rejected")
        assert kai.ends() == 0


PYTHON = """
import asyncio, atexit, signal, sys
from aurora_p2p import AsyncAuroraP2PClient, AuroraP2PClient
c = AuroraP2PClient(sys.argv[1], "kai", port=0, protect=True, auto_register=False)
a = AsyncAuroraP2PClient(sys.argv[1], "kai", port=0)
"""
LOOP = "c.register()\nfor _ in c.messages():\n "
TRY = "c.register()\ntry:\n for _ in c.messages(): "
ASYNC = "async def f():\n async with a:\n  try:\n   async for _ in a.messages(): {}\n" \
    "  except ZeroDivisionError: pass\nasyncio.run(f())"
WITH = "c.register()\nwith c:\n for _ in c.messages(): "
# The client is garbage-collected when main() ends, before any atexit function runs.
MAIN = "def main():\n c = AuroraP2PClient(sys.argv[1], 'kai', port=0)\n" \
    " for _, n in c.messages(): {}\nmain()"
WEB = """const { DiscoveryClient } = await import(process.env.MODULE);
const c = await DiscoveryClient.create({ endpoints: process.argv[1], peerId: 'kai' });
await c.startHeartbeat();
"""
# The main thread ends as soon as the callback has closed the client.
CLOSING = "import threading\ndone = threading.Event()\nc.register()\ndef f(_, n):\n" \
    " print(n, flush=True); c.close(); done.set(); threading.main_thread().join(); {}\n" \
    "c.on('message', f)\ndone.wait()"
FOR = "for await (const m of c.messages()) "
NEXT = "const it = c.messages(); await it.next(); "
# How a program ends at its first message, and whether that is then `queued` or `read`.
ENDINGS = [
    (TRY + "signal.raise_signal(2)\nexcept KeyboardInterrupt: pass\nfinally: c.close()", "queued"),
    (TRY + "1/0\nexcept Exception: pass\nc.close()", "queued"),
    ("atexit.register(c.close)\n" + LOOP + "1/0", "queued"),
    ("signal.signal(15, lambda *_: sys.exit(0))\n" + WITH + "signal.raise_signal(15)", "queued"),
    (ASYNC.format("1/0"), "queued"),
    (ASYNC.format("break"), "queued"),
    (ASYNC.format("a.acknowledge(); break"), "read"),
    (ASYNC.format("await a.close()"), "read"),
    (WITH + "sys.exit(0)", "queued"),
    (WITH + "c.acknowledge(); 1/0", "read"),
    (LOOP + "c.close()", "read"),
    (LOOP + "break", "queued"),
    (LOOP + "c.acknowledge(); break", "read"),
    (LOOP + "c.close(); c.acknowledge(); sys.exit(1)", "read"),
    (CLOSING.format("return"), "read"),
    (CLOSING.format("sys.exit(0)"), "queued"),
    (MAIN.format("return"), "queued"),
    (MAIN.format("c.acknowledge(); sys.exit(0)"), "read"),
    ("c.register()\nnext(c.messages())", "queued"),
    ("c.register()\nnext(c.messages())\nc.acknowledge()", "read"),
    ("async def f():\n async with a:\n  it = a.messages()\n"
     "  await asyncio.wait_for(it.__anext__(), 30); a.acknowledge()\nasyncio.run(f())", "read"),
    ("import queue\ndone = queue.Queue()\nasync def f(*_): await asyncio.sleep(0); done.put(1)\n"
     "c.register()\nc.on('message', f)\ndone.get()", "read"),
    (NEXT + "await c.close();", "queued"),
    (FOR + "await c.close();", "read"),
    (FOR + "break; await c.close();", "queued"),
    (FOR + "process.exit(0);", "queued"),
    (FOR + "{ c.acknowledge(m); break; } await c.close(); process.exit(1);", "read"),
    ("try { " + FOR + "throw new Error(); } finally { await c.close(); }", "queued"),
    ("c.on('message', () => c.close());", "read"),
    ("c.on('message', () => process.exit());", "queued"),
]


@pytest.mark.parametrize("code, outcome", ENDINGS, ids=range(len(ENDINGS)))
def test_ending_acknowledges_only_a_handled_message(node, code, outcome):
    ids = queue(node, 1)
    web = [PEERS["web"][0], "--input-type=module", "-e", WEB + code]
    words = web if code.endswith((";", "}")) else [sys.executable, "-c", PYTHON + code]
    done = ended(*words, f"http://{node.http}", env=peer_environment())
    if outcome == "read":
        wait_read(node, ids)
    assert states(node, ids) != ["waiting"], done.stderr
    assert (ids[0] in handled.Handled(lambda: "kai")) == (outcome != "queued"), done.stderr
    assert outcome != "queued" or read(node) == [1]


@pytest.mark.parametrize("code", [
    "c.register()\nwith c:\n for _, n in c.messages(): print(n); 1/(n - 1); c.acknowledge(); break",
    "c.register()\nfor _, n in c.messages(): print(n); 1/(n - 1); c.acknowledge(); break",
    FOR + "{ console.log(m.data); if (m.data === 1) throw m; c.acknowledge(m); break; }"
    "await c.close();",
    "c.on('message', (m) => { console.log(m.data); if (m.data > 1) c.acknowledge(m);"
    "process.exit(); });",
    CLOSING.format("sys.exit(1) if n == 1 else None"),
    CLOSING.format("n == 2 or threading.Event().wait()"),
], ids=range(6))  # fmt: skip
def test_message_that_keeps_ending_the_program_does_not_block_later_ones(node, code):
    queue(node, 1, 2)
    web = [PEERS["web"][0], "--input-type=module", "-e", WEB + code]
    python = [sys.executable, "-c", PYTHON.replace("protect=True, ", "") + code]
    words = [*(web if code.endswith(";") else python), f"http://{node.http}"]
    outputs = [ended(*words, env=peer_environment()).stdout.strip() for _ in range(5)]
    assert outputs == ["1", "1", "1", "2", "1"]


@pytest.mark.parametrize("code, rest", [
    ("c.on('message', (m) => { console.log(m.data); if (m.data < 3) throw m; c.close(); });",
     [1, 2]),
    ("for (const _ of 'abc') { const m = (await c.messages().next()).value; console.log(m.data);"
     "c.acknowledge(m); } await c.close();", []),
], ids=["throw", "next"])  # fmt: skip
def test_javascript_program_gets_through_its_backlog(node, code, rest):
    ids = queue(node, 1, 2, 3)
    done = ended(PEERS["web"][0], "--input-type=module", "-e", WEB + code, f"http://{node.http}",
                 env=peer_environment())  # fmt: skip
    assert (done.returncode, done.stdout.split()) == (0, ["1", "2", "3"]), done.stderr
    assert [n for n, one in enumerate(ids, 1) if one not in handled.Handled(lambda: "kai")] == rest


def test_pypy_continues_in_a_new_loop(node):
    ids = queue(node, 1, 2, 3)
    code = "c.register()\nfor i in range(6):\n for _, n in c.messages():\n  print(n)\n" \
        "  if i % 2: c.acknowledge()\n  break"
    done = ended("pypy3", "-c", PYTHON + code, f"http://{node.http}", env=peer_environment())
    assert done.stdout.split() == ["1", "1", "2", "2", "3", "3"], done.stderr
    wait_read(node, ids)


RETRY = "for _ in 1, 2:\n  try:\n   {}for _, n in {}: print(n); 1/0\n  except Exception: pass\n"


@pytest.mark.parametrize("code", [
    "c.register()\nwith c:\n " + RETRY.format("", "c.messages()"),
    "c.register()\nwith c:\n it = c.messages()\n " + RETRY.format("", "it"),
    "async def f():\n await a.register()\n it = a.messages()\n " + RETRY.format("async ", "it")
    + " await a.close()\nasyncio.run(f())",
    "c.register()\nwith c:\n for _ in 1, 2:\n  it = c.messages(); print(next(it)[1])",
    "for (const _ of [1, 2]) try { " + FOR + "{ console.log(m.data); throw m; } } catch {}"
    "await c.close();",
], ids=range(5))  # fmt: skip
def test_new_loop_starts_with_the_message_that_was_not_acknowledged(node, code):
    queue(node, 1, 2)
    web = [PEERS["web"][0], "--input-type=module", "-e", WEB + code]
    words = web if code.endswith(";") else [sys.executable, "-c", PYTHON + code]
    done = ended(*words, f"http://{node.http}", env=peer_environment())
    assert done.stdout.split() == ["1", "1"], done.stderr
    assert done.stderr.count("acknowledge()") == 1
    assert node.metric("aurora_message_retries_total") == 0
    assert read(node) == [1, 2]


def test_simultaneous_loops_share_the_messages(node, made):
    kai = made([node], "kai")
    quick, slow = kai.messages(), kai.messages()
    ids = queue(node, 1, 2, 3)
    kai.register()
    assert [next(slow), next(quick), next(quick)] == [("mia", 1), ("mia", 2), ("mia", 3)]
    assert kai.message_id == ids[2]
    wait_read(node, ids[1:2])
    assert [state == "read" for state in states(node, ids)] == [False, True, False]


@pytest.mark.parametrize("kind", PEERS)
def test_libraries_queue_a_message_once_for_each_key(node, kind):
    queue(node)
    with peer(node, kind, "send", name="mia") as mia:
        receipts = []
        for text in ("one", "one", "two"):
            mia.tell(f"kai {text}")
            receipts.append(json.loads(mia.says("message|null")))
    assert receipts[0] == receipts[1] != receipts[2] and receipts[0]["state"] == "waiting"
    assert read(node) == ["one", "two"]


def test_python_send_chooses_a_new_key_for_each_message(node, made):
    queue(node)
    mia = made([node], "mia")
    mia.register()
    assert mia.send("kai", "x", wait=True) != mia.send("kai", "x", wait=True)
    for key in ("", "k" * 129, 5):
        with pytest.raises(AuroraArgumentError, match="^key:"):
            mia.send("kai", "x", key=key)


# --- Duplicates across restarts ---


class Forgetful:
    """A fake node that delivers `ids` to each connection, whatever was acknowledged before."""

    def __init__(self):
        self.ids, self.confirmed = [], []
        self.loop = asyncio.new_event_loop()
        threading.Thread(target=self.loop.run_forever, daemon=True).start()
        serving = asyncio.run_coroutine_threadsafe(self.start(), self.loop)
        self.server = serving.result(10)
        self.http = f"127.0.0.1:{self.server.sockets[0].getsockname()[1]}"

    async def start(self):
        return await websockets.serve(self.serve, "127.0.0.1", 0)

    async def close(self):
        self.server.close()
        await self.server.wait_closed()

    async def serve(self, connection):
        answers = {"register": "registered", "heartbeat": "renewed", "goodbye": "ended"}
        with contextlib.suppress(websockets.ConnectionClosed):
            async for said in connection:
                said = json.loads(said)
                if said["type"] in answers:
                    # Without the lease, the web client would reject the response and reconnect.
                    lease = {"peer_id": "kai", "lease_token": said.get("lease_token", "token"),
                             "ttl_seconds": 300, "ttl_expires": "2100-01-01T00:00:00",
                             "call_reports": True}
                    await connection.send(json.dumps({"type": answers[said["type"]], **lease}))
                if said["type"] == "confirm":
                    self.confirmed.append(said["message"])
                for one in self.ids if said["type"] == "register" and said["listens"] else []:
                    message = {"type": "message", "message": one, "from": "mia", "data": one}
                    await connection.send(json.dumps(message))

    def delivers(self, ids, start):
        """Runs a program until it has acknowledged these messages. Returns those it printed."""
        self.ids, self.confirmed = ids, []
        with start() as kai:
            wait_until(lambda: set(self.confirmed) == set(ids), 30, "all are acknowledged")
            kai.ends(signal.SIGKILL)
        return [line.split()[-1] for line in kai.lines]


@pytest.fixture
def forgetful():
    server = Forgetful()
    yield server
    asyncio.run_coroutine_threadsafe(server.close(), server.loop).result(30)
    server.loop.call_soon_threadsafe(server.loop.stop)


def start_of(node, kind):
    if kind == "listen":
        return lambda: Running([node], "listen", "kai")
    return lambda: peer(node, kind, "callback")


def test_all_programs_of_a_user_drop_what_any_of_them_has_handled(forgetful, tmp_path):
    ids = []
    for kind in 2 * ["listen", "python", "web"]:
        ids.append(f"id{len(ids)}")
        assert forgetful.delivers(ids, start_of(forgetful, kind)) == ids[-1:]
    runs = tmp_path / "runs"
    serve = ["serve", "--id", "kai", "--", "sh", "-c", f"echo $AURORA_MESSAGE >> {runs}"]
    for new in ("a", "b"):
        ids.append(new)
        forgetful.delivers(ids, lambda: Running([forgetful], *serve))
    assert runs.read_text().split() == ["a", "b"]


@pytest.mark.parametrize("kind", ["listen", "python", "web"])
def test_file_of_handled_ids_is_bounded_and_survives_damage(forgetful, kind):
    path = handled.path_of("kai")
    path.parent.mkdir(parents=True)
    unused = path.with_name("unused")
    unused.touch()
    os.utime(unused, (0, 0))
    assert forgetful.delivers(["first"], start_of(forgetful, kind)) == ["first"]
    assert not unused.exists()
    with open(path, "ab") as file:
        file.write(b"\0\0\n\xff\xfe\n" + b"x" * handled.FILE_MAX_BYTES + b"\r\nsecond\r\nthi")
    ids = ["first", "second", "third"]
    assert forgetful.delivers(ids, start_of(forgetful, kind)) == ["third"]
    assert path.read_text().split() == ["third"]
    assert forgetful.delivers(ids, start_of(forgetful, kind)) == []


@pytest.mark.parametrize("kind", ["listen", "python", "web"])
def test_messages_arrive_even_if_their_ids_cannot_be_saved(forgetful, kind, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", "/dev/null")
    assert forgetful.delivers(["a", "b", "a"], start_of(forgetful, kind)) == ["a", "b"]


# --- The command line ---


@pytest.mark.parametrize("words", [["listen"], ["listen", "--json"], ["read"], ["read", "--json"]])
def test_message_that_cannot_be_printed_stays_queued(node, words):
    queue(node, 1, 2, 3)
    with open("/dev/full", "wb") as full:
        done = ended(AURORA, "--node", node.http, *words, "kai", stdout=full, env=environment())
    assert done.returncode == 3 and "cannot write to standard output" in done.stderr
    assert read(node) == [1, 2, 3]


def test_command_that_ends_while_serve_has_no_node_does_not_run_again(node, tmp_path):
    node.replace(node.program).wait_converged()  # fixes its ports
    first, _ = ids = queue(node, 1, 2)
    gate, runs = tmp_path / "gate", tmp_path / "runs"
    os.mkfifo(gate)
    with Running([node], "serve", "--id", "kai", "--", "sh", "-c", f"cat {gate}; >{runs}") as kai:
        with open(gate, "wb"):  # returns when the command runs
            node.kill()
            kai.wait_line("cannot reach a node", of="err")
        wait_until(runs.exists, 15, "the command has ended")
        kai.stop()
    node.start().wait_converged()
    assert states(node, [first]) != ["read"]
    assert read(node) == [2]
    wait_read(node, ids)


@pytest.mark.parametrize("command", ["read kai", "listen kai", "mcp --name kai"])
def test_closed_output_consumes_nothing(node, command):
    queue(node, 1)
    ended("sh", "-c", f"{AURORA} --node {node.http} {command} >&-", input=READ_MESSAGES,
          env=environment())  # fmt: skip
    assert read(node) == [1]


def test_mcp_consumes_nothing_for_a_client_that_has_gone(node):
    queue(node, 1)
    output, gone = os.pipe()
    os.close(output)
    ended(AURORA, "--node", node.http, "mcp", "--name", "kai", input=READ_MESSAGES, stdout=gone,
          env=environment())  # fmt: skip
    os.close(gone)
    assert read(node) == [1]


def test_mcp_says_how_to_recover_messages_that_it_cannot_write(node):
    queue(node, 1)
    with open("/dev/full", "wb") as full:
        done = ended(AURORA, "--node", node.http, "mcp", "--name", "kai", input=READ_MESSAGES,
                     stdout=full, env=environment())  # fmt: skip
    assert done.returncode == 3 and "aurora read kai --recent" in done.stderr
    assert read(node, "--recent") == [1]


def replies(node):
    return [one["data"] for one in node.get("/v1/peers/mia/messages?wait=4").json()["messages"]]


@pytest.mark.parametrize("how", [signal.SIGINT, signal.SIGKILL])
def test_reply_survives_a_restart_of_serve_without_its_node(node, tmp_path, how):
    node.replace(node.program).wait_converged()  # fixes its ports
    ids = queue(node, 1)
    gate, runs = tmp_path / "gate", tmp_path / "runs"
    os.mkfifo(gate)
    serve = ["serve", "--id", "kai", "--", "sh", "-c"]
    with Running([node], *serve, f"cat {gate}; >{runs}") as kai:
        with open(gate, "w") as output:  # returns when the command runs
            node.kill()
            kai.wait_line("cannot reach a node", of="err")
            output.write("first")
        wait_until(runs.exists, 15, "the command has ended")
        if how == signal.SIGKILL:
            wait_until(lambda: list(handled.path_of("kai").parent.glob("*.reply")), 15, "saved")
        kai.ends(how, 5)
    node.start().wait_converged()
    with Running([node], *serve, "echo second"):
        wait_read(node, ids)
    assert replies(node) == [{"re": ids[0], "text": "first"}]
    assert not list(handled.path_of("kai").parent.glob("*.reply"))


def test_refused_replies_are_retried_in_order(node):
    ids = queue(node, 1, 2)
    # Fill kai's share of mia's mailbox.
    for size in (1 << power for power in range(19, -1, -1)):
        while (full := node.post("/v1/peers/mia/messages?from=kai", "x" * size)).ok:
            pass
    assert full.status_code == 429
    with Running([node], "serve", "--id", "kai", "--", "cat") as kai:
        kai.wait_line("will be sent again", of="err")
        assert "read" not in states(node, ids)
        got = []
        wait_until(lambda: got.extend(replies(node)) or got[-1:] == [{"re": ids[1], "text": "2"}],
                   30, "the last reply has arrived")  # fmt: skip
        wait_read(node, ids)
    assert [one["text"] for one in got if isinstance(one, dict)] == ["1", "2"]


@pytest.mark.parametrize("how", [signal.SIGTERM, signal.SIGHUP])
def test_serve_leaves_its_backlog_queued_when_it_stops(node, tmp_path, how):
    queue(node, 1, 2, 3)
    gate = tmp_path / "gate"
    os.mkfifo(gate)
    with Running([node], "serve", "--id", "kai", "--", "cat", str(gate)) as kai:
        with open(gate, "w") as output:
            kai.process.send_signal(how)
            kai.wait_line("no longer accepting jobs", of="err")
            assert node.post("/v1/peers/kai/messages?from=mia", 4).ok
            output.write("done")
        assert kai.process.wait(15) == 0, kai.err
    assert read(node) == [2, 3, 4], kai.err
    assert [one["text"] for one in replies(node)] == ["done"]


def test_data_that_resembles_a_reply_or_a_call_arrives_whole(node):
    invoice = {"re": "Invoice 7", "text": "pay", "amount": 5}
    for words in (["read", "kai"], ["mcp", "--name", "kai"]):
        queue(node, invoice)
        done = ended(AURORA, "--node", node.http, *words, input=READ_MESSAGES, env=environment())
        assert "amount" in done.stdout
    ids = queue(node, invoice, {"rtc": "12:00"})
    with Running([node], "serve", "--id", "kai", "--", "cat"):
        wait_read(node, ids)
    assert [json.loads(one["text"]) for one in replies(node)] == [invoice, {"rtc": "12:00"}]


def test_one_read_prints_the_whole_backlog_from_other_nodes(cluster):
    here, there, third = cluster.start(3)
    large = [f"{number}" + "x" * 700_000 for number in range(4)]
    ids = queue(there, *range(300))
    queue(third, *large)
    got = read(here)
    assert [one for one in got if one not in large] == list(range(300))
    assert [one for one in got if one in large] == large
    wait_read(there, ids)


def test_peek_consumes_nothing_and_recent_repeats_what_was_read(node):
    ids = queue(node, 1, 2)
    assert read(node, "--peek") == read(node, "--peek", "--wait", "86400") == [1, 2]
    assert "read" not in states(node, ids)
    assert read(node) == read(node, "--recent") == [1, 2]
    assert states(node, ids) == ["read", "read"]
    assert "--recent cannot" in aurora("read", "kai", "--recent", "--peek", status=1)


def test_read_acknowledges_a_duplicate_without_printing_it(node):
    ids = queue(node, 1, 2)
    handled.Handled(lambda: "kai").add(ids[0])
    assert read(node, "--peek") == [2]
    assert [state == "read" for state in states(node, ids)] == [True, False]


def test_interrupted_read_consumes_nothing(node):
    with Running([node], "read", "kai", "--wait", "50") as kai:
        wait_until(lambda: "kai" in node.peers(), 10, "the request has arrived")
        assert kai.stop() == -signal.SIGINT
    node.post("/v1/peers/kai/messages", "hello")
    assert read(node) == ["hello"]


def test_only_one_of_two_readers_prints_a_message(node):
    readers = [Running([node], "read", "kai") for _ in range(2)]
    wait_until(lambda: "kai" in node.peers(), 10, "a request has arrived")
    wait_read(node, [node.post("/v1/peers/kai/messages", "hello").json()["message"]])
    assert [reader.ends() for reader in readers] == [0, 0]
    assert len(readers[0].out + readers[1].out) == 1


@pytest.mark.parametrize("sender", [["--from", "mia"], []])
def test_send_queues_a_message_once_for_each_key(node, sender):
    queue(node)
    send = [AURORA, "--node", node.http, "send", "kai", *sender]
    for words in 2 * [["a", "--key", "1"], ["b"], ["--key", "2"]]:
        given = {"stdin": subprocess.DEVNULL} if words[0] != "--key" else {"input": "c\nc\n"}
        assert ended(*send, *words, env=environment(), **given).returncode == 0
    assert sorted(read(node)) == ["a", "b", "b", "c", "c"]
    assert "--key: expected 1 to 100 bytes" in aurora("send", "kai", "x", "--key", "", status=1)


def test_publish_is_not_repeated_at_the_next_node(node):
    member = Running([node], "listen", "--group", "room")
    wait_until(lambda: node.post("/v1/groups/room", "hello").json()["members"], 10, "it has joined")
    with socket.create_server(("127.0.0.1", 0)) as dying:
        nodes = f"127.0.0.1:{dying.getsockname()[1]},{node.http}"
        with Running([], "--node", nodes, "publish", "room", "uncertain") as publish:
            with dying.accept()[0] as connection:
                connection.recv(4096)
            assert publish.process.wait(15) == 6
    aurora("--node", nodes, "publish", "room", "refused at first")
    member.wait_line("refused at first")
    assert member.stop() == 0 and not any("uncertain" in line for line in member.out)
