# SPDX-License-Identifier: Apache-2.0
"""Compares the load generator in tests/bench/pages with the WebRTC guide's page in Chromium.

Both go through one scenario: a page opens, and a second one calls it. Both are idle, and then
close, the caller first."""

from __future__ import annotations

import asyncio
import contextlib
import json
import math
import os
import re
import signal
import subprocess
import threading
import urllib.parse
from pathlib import Path
from typing import Any, Callable, Iterator

import pytest
import websockets

import harness
import manual
import pages
from dialogue import Program
from harness import Cluster, wait_until
from own_network import own_network  # noqa: F401 (a fixture)
from site_templates import narrow_permissions, node_settings, plain_haproxy
from test_web_bundle import start_haproxy
from traffic_recorder import Message, Recorder, recording

pytestmark = pytest.mark.extended("needs root, Chromium and Node.js")

GENERATOR = harness.BUILD / "bench-pages"
CLIENT = Path(__file__).resolve().parents[3] / "clients/web/src"
PROXY = ("127.0.0.1", 80)
LAN_ADDRESS = "192.0.2.1"
TIMEOUT_S = 90  # includes the start of Chromium
SIZE_TOLERANCE = 0.1
INTERVAL_TOLERANCE = 0.15
# The client repeats an unanswered offer after 1.5 s or more, which a busy machine can cause.
REPEAT_MIN_S = 1.0
RUNS_MAX = 3
CROWD = 251
HEARTBEATS = ("heartbeat", "keepalive")
PEER_ID = r"visitor-[\da-f-]{36}"
VARYING_FIELDS = {"peer_id", "lease_token", "id", "to", "session", "usernameFragment", "connect_ms"}
# Shows the pages that the file `pages` lists, each in a frame.
FRAMES = """<!doctype html><body><script type="module">
const frames = new Map();
for (;;) {
  const names = (await (await fetch('pages', { cache: 'no-store' })).text()).split(' ');
  for (const [name, frame] of frames) if (!names.includes(name)) frame.remove();
  for (const src of names.filter((name) => name && !frames.has(name)))
    frames.set(src, document.body.appendChild(
      Object.assign(document.createElement('iframe'), { src })));
  await new Promise((resolve) => setTimeout(resolve, 300));
}
</script>"""
# On a busy machine, gathering candidates and finding a path can take longer than the client waits,
# and it then sends more messages. This makes those two timers wait for the machine.
LONGER_TIMERS = """<script>{
const set = setTimeout;
window.setTimeout = (run, ms, ...more) => set(run, %s.includes(ms) ? 25000 : ms, ...more);
window.Worker = undefined; /* the client has a second clock in one */
}</script>"""
# Chromium stops gathering once it has a path, which on one machine can be before its second
# candidate. So the called page starts the connectivity checks, once both sides have two candidates.
LATER_CHECKS = r"""<script>
window.RTCPeerConnection = class extends RTCPeerConnection {
  #ownCount = 0;
  #remote = [];
  constructor(configuration) {
    super(configuration);
    this.addEventListener('icecandidate', ({ candidate }) => {
      if (candidate) this.#ownCount++;
      this.#check();
    });
  }
  setRemoteDescription({ type, sdp }) {
    return super.setRemoteDescription({ type, sdp: sdp.replace(/a=(candidate:.*)\r\n/g,
      (_, candidate) => (this.#remote.push({ candidate, sdpMid: '0' }), '')) });
  }
  async addIceCandidate(candidate) {
    this.#remote.push(candidate);
    this.#check();
  }
  #check() {
    if (this.remoteDescription?.type === 'offer' && this.#ownCount > 1 && this.#remote.length > 1)
      for (const candidate of this.#remote.splice(0)) super.addIceCandidate(candidate);
  }
};
</script>"""

Show = Callable[[list[Recorder]], None]


def source_constant(file: str, prefix: str) -> float:
    """Returns the number, or product of numbers, after the prefix in a file of the client."""
    match = re.search(rf"\b{prefix} ([\d. *]+)[;,]", (CLIENT / file).read_text())
    assert match, f"{file} no longer has {prefix}"
    return math.prod(float(factor) for factor in match[1].split("*"))


@contextlib.contextmanager
def idle_pages(url: str, count: int) -> Iterator[None]:
    """Keeps WebSockets without peers open, and responds to their pings in another thread."""

    async def connect() -> list[Any]:
        return [await websockets.connect(url, origin="https://example.net", ping_interval=None)
                for _ in range(count)]

    async def close() -> None:
        await asyncio.gather(*(each.close() for each in connections))

    with contextlib.closing(asyncio.new_event_loop()) as loop:
        connections = loop.run_until_complete(connect())
        thread = threading.Thread(target=loop.run_forever)
        thread.start()
        try:
            yield
        finally:
            loop.call_soon_threadsafe(loop.stop)
            thread.join()
            loop.run_until_complete(close())


@pytest.fixture(params=[False, True], ids=["small", "crowded"])
def keepalive(request: pytest.FixtureRequest, own_network: None, cluster: Cluster,  # noqa: F811
              tmp_path: Path) -> Iterator[str]:
    """Starts a site in the test's own network, and yields the type of message with which its pages
    test their connections. Its TURN server is only listed: direct calls do not use it."""
    # Chromium gathers ICE candidates only on the interface of the default route.
    for command in ("link add lan up type veth peer name other", "link set other up",
                    f"address add {LAN_ADDRESS}/24 dev lan", "route add default dev lan"):
        harness.run("ip", *command.split())
    node = cluster.add("site", [
        *(f"--{name}={value}" for name, value in node_settings().items()),
        "--key-file", harness.secret_file(tmp_path / "keys", harness.aurora("key", "new")),
        "--turn-secret-file", harness.secret_file(tmp_path / "turn", "0" * 32),
        "--stun", LAN_ADDRESS, "--service", f"stun {LAN_ADDRESS}:3478 check=none",
        "--service", f"turn {LAN_ADDRESS}:3479 check=none"])
    token = harness.aurora("token", "new", "--data", node.data, *narrow_permissions())
    config = plain_haproxy(tmp_path, "%s:%d" % PROXY, node.http, token)
    with contextlib.ExitStack() as made:
        start_haproxy(made, tmp_path / "haproxy.cfg", config, PROXY[1])
        if request.param:
            admin = harness.aurora("token", "new", "--data", node.data, "--can=admin")
            made.enter_context(idle_pages(f"ws://{node.http}/v1/connect?access_token={admin}",
                                          CROWD))
        yield "keepalive" if request.param else "heartbeat"


@contextlib.contextmanager
def real_pages(folder: Path) -> Iterator[Show]:
    folder.mkdir()
    (folder / "index.html").write_text(FRAMES)
    timers = [source_constant("call/negotiation.js", name) for name in ("GATHERING_MS =", "none:")]
    page = manual.example("public-site-page") + LONGER_TIMERS % timers + LATER_CHECKS

    def show(recorders: list[Recorder]) -> None:
        names = [f"{each.server_address[1]}.html" for each in recorders]
        for name, each in zip(names, recorders):
            (folder / name).write_text(
                page.replace("https://discovery.example.net", f"http://{each.address}"))
        (folder / "next").write_text(" ".join(names))
        (folder / "next").rename(folder / "pages")

    show([])
    with pages.served(folder) as url, open(folder / "chromium.log", "wb") as log:
        # Unlike pages.shown(), this keeps the defaults that decide which candidates a call has.
        command = [pages.headless_chromium(), "--headless", "--no-sandbox", "--disable-gpu",
                   "--disable-dev-shm-usage", "--remote-debugging-port=0",
                   f"--user-data-dir={folder / 'profile'}", url]
        with subprocess.Popen(command, stdout=log, stderr=log, process_group=0) as browser:
            try:
                yield show
            finally:
                os.killpg(browser.pid, signal.SIGKILL)


@contextlib.contextmanager
def generated_pages(folder: Path) -> Iterator[Show]:
    """Each page is a process, because each has its own recorder as its endpoint."""
    folder.mkdir()
    running: dict[Recorder, Program] = {}

    def show(recorders: list[Recorder]) -> None:
        for each in set(running) - set(recorders):
            assert running.pop(each).ends() == 0
        for each in set(recorders) - set(running):
            running[each] = programs.enter_context(Program(
                GENERATOR, "--endpoints", each.address, "--slots", "1", "--total-slots", "2",
                "--first-slot", str(len(running)), "--shared", folder / "pages"))
            running[each].tell("rates 1 0 0")

    with contextlib.ExitStack() as programs:
        yield show


def idle_times_s(page: Recorder, keepalive: str) -> list[float]:
    """Returns the time from each response to a heartbeat until the next heartbeat, if nothing else
    arrived. A busy machine can make these longer, but not shorter."""
    # A response can be recorded before its request, because each direction has its own thread.
    relevant = [each for each in sorted(page.messages, key=lambda each: each.time)
                if not each.is_from_page or each.fields["type"] == keepalive]
    return [after.time - before.time for before, after in zip(relevant, relevant[1:])
            if before.fields["type"] in ("renewed", "alive") and after.fields["type"] == keepalive]


def run_scenario(show: Show, keepalive: str) -> list[Recorder]:
    """Returns the records of the called page and the caller."""

    def wait(condition: Callable[[], object], what: str) -> None:
        wait_until(condition, TIMEOUT_S, (what, callee.requests, callee.messages, caller.messages))

    with recording(PROXY) as callee, recording(PROXY) as caller:
        show([callee])
        # After a heartbeat, the page has got its empty sample, and will call nobody.
        wait(lambda: callee.sent(keepalive) and any("/discover" in x for x in callee.requests),
             "the first page has registered")
        show([callee, caller])
        wait(lambda: caller.sent("call"), "the call is reported")
        wait(lambda: all(idle_times_s(page, keepalive) for page in (caller, callee)),
             "both pages are idle")
        signal_count = len(callee.sent("send"))
        show([callee])
        wait(lambda: caller.sent("close"), "the caller has closed")
        wait(lambda: len(callee.sent("send")) > signal_count, "the called page has noticed")
        show([])
        wait(lambda: callee.sent("close"), "the called page has closed")
    return [callee, caller]


def request_shape(head: str) -> tuple[Any, ...]:
    """Returns the method, the path, the parameters, and the names of the headers."""
    first, *headers = head.strip().split("\r\n")
    method, target, _ = first.split()
    url = urllib.parse.urlsplit(re.sub(PEER_ID, "ID", target))
    return (method, url.path, sorted(urllib.parse.parse_qsl(url.query)),
            sorted(header.split(":")[0].lower() for header in headers))


def requests_of(page: Recorder) -> list[tuple[Any, ...]]:
    """A page requests its ICE servers and its sample at once, on two connections, so those two may
    arrive in either order."""
    shapes = [*map(request_shape, page.requests)]
    if [path for _, path, *_ in shapes[2:4]] == ["/discover", "/v1/ice"]:
        shapes[2:4] = shapes[3], shapes[2]
    return shapes


def message_shape(fields: dict[str, Any]) -> dict[str, Any]:
    """Replaces the values that differ between runs with their types or numbers of candidates."""
    return {name: message_shape(value) if isinstance(value, dict)
            else value.count(" typ ") if name in ("sdp", "candidate")
            else type(value).__name__ if name in VARYING_FIELDS else value
            for name, value in fields.items()}


def messages_of(page: Recorder) -> list[Message]:
    """Returns what the page has sent, with only one heartbeat, and without late repetitions."""
    kept = []
    last_sent_at: dict[str, float] = {}
    for each in page.messages:
        if each.is_from_page and each.fields["type"] not in HEARTBEATS:
            content = json.dumps(each.fields.get("data", each.fields))
            if each.time - last_sent_at.get(content, each.time) < REPEAT_MIN_S:
                kept.append(each)
            last_sent_at[content] = each.time
    return kept + page.sent("heartbeat")[:1] + page.sent("keepalive")[:1]


def candidate_types(messages: list[Message]) -> list[str]:
    """Sorts them, because a host candidate waits for its mDNS name, and a STUN response on the same
    machine can overtake it. The first is sent in the description."""
    return sorted(re.findall(r" typ (\w+)", json.dumps([each.fields for each in messages])))


def assert_same_traffic(real: Recorder, generated: Recorder) -> None:
    assert requests_of(generated) == requests_of(real)
    expected, actual = messages_of(real), messages_of(generated)
    assert ([message_shape(each.fields) for each in actual]
            == [message_shape(each.fields) for each in expected])
    assert candidate_types(actual) == candidate_types(expected)
    assert [each.size for each in actual] == pytest.approx([each.size for each in expected],
                                                           rel=SIZE_TOLERANCE)


def test_the_generator_sends_what_the_guides_page_sends(tmp_path: Path, keepalive: str) -> None:
    """A stall of the machine can delay a heartbeat, or make a page reconnect, so the scenario may
    be repeated. A real difference shows in every run."""
    for run in range(1, RUNS_MAX + 1):
        with real_pages(tmp_path / f"real-{run}") as show:
            real = run_scenario(show, keepalive)
        with generated_pages(tmp_path / f"generated-{run}") as show:
            generated = run_scenario(show, keepalive)
        try:
            for pair in zip(real, generated):
                assert_same_traffic(*pair)
            expected_s, actual_s = (
                min(time_s for page in records for time_s in idle_times_s(page, keepalive))
                for records in (real, generated))
            assert actual_s == pytest.approx(expected_s, rel=INTERVAL_TOLERANCE)
            return
        except AssertionError as error:
            if run == RUNS_MAX:
                raise
            print(f"run {run}: {error}")


class MockNode:
    """A crowded node's end of one WebSocket."""

    def __init__(self, socket: Any) -> None:
        self.socket = socket

    async def send(self, **fields: Any) -> None:
        await self.socket.send(json.dumps(fields, separators=(",", ":")))

    async def offer(self) -> None:
        await self.send(type="message", **{"from": "visitor-00000000-0000-4000-8000-000000000099"},
                        data={"rtc": {"session": "7", "description": {"type": "offer"}}})

    async def expect(self, kind: str, status: int | None = 200) -> None:
        """Receives the next message other than a heartbeat. Responds unless the status is None."""
        while (message := json.loads(await self.socket.recv()))["type"] in HEARTBEATS:
            await self.send(type="alive", pages=CROWD)
        assert kind == message["type"] or kind in message.get("data", {}).get("rtc", {}), message
        if status == 200:
            await self.send(type={"register": "registered", "send": "sent", "ice": "ice"}[
                message["type"]], id=message.get("id"), pages=CROWD)
        elif status:
            await self.send(type="error", status=status, of="send", id=message["id"])


def test_the_generator_repeats_candidates_and_prepares_only_once() -> None:
    """The scenario has no failures. These are rules 1 and 4 of negotiation.js."""

    async def converse(sockets: asyncio.Queue[Any]) -> None:
        node = MockNode(await sockets.get())
        await node.expect("register")
        await node.expect("ice")
        for status in (200, 503):
            await node.offer()
            await node.expect("description")
            await node.expect("candidate", status)
        await node.expect("candidate", None)
        await node.socket.close(1012)
        node = MockNode(await sockets.get())
        await node.expect("register")
        await node.expect("candidate")
        await node.offer()
        await node.expect("description")

    async def run() -> None:
        sockets: asyncio.Queue[Any] = asyncio.Queue()

        async def accept(socket: Any) -> None:
            sockets.put_nowait(socket)
            await socket.wait_closed()

        async with websockets.serve(accept, "127.0.0.1", 0, compression=None,
                                    ping_interval=None) as server:
            address = "%s:%d" % next(iter(server.sockets)).getsockname()
            with Program(GENERATOR, "--endpoints", address, "--slots", "1",
                         "--max-keepalive-ms", "10000") as generator:
                generator.tell("greet 0\nrates 1 0 0")
                await asyncio.wait_for(converse(sockets), TIMEOUT_S)

    asyncio.run(run())


@pytest.mark.parametrize("server, last", [("aurora", "/v1/peers"), ("peerjs", "/peerjs")])
def test_a_page_with_a_list_of_hosts_names_each_one(server: str, last: str) -> None:
    """While a node restarts, HAProxy passes requests for the site's name to another host. If that
    one died, a simulated page would blame the wrong host, and then wait for the dead one."""
    addresses = ["127.0.0.1", "127.0.0.2"]
    seen: set[tuple[str, str, str]] = set()

    async def run() -> None:
        is_done = asyncio.Event()

        async def respond(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            with contextlib.closing(writer), contextlib.suppress(EOFError, ConnectionError):
                head = (await reader.readuntil(b"\r\n\r\n")).decode()
                path, (host,) = re.split("[ ?]", head)[1], re.findall(r"\nHost: (.*)\r", head)
                seen.add((path, writer.get_extra_info("sockname")[0], host))
                status = 200 if path.endswith(".js") else 503
                writer.write(b"HTTP/1.1 %d -\r\nConnection: close\r\n\r\n" % status)
                if sum(each[0] == last for each in seen) == len(addresses):
                    is_done.set()

        async with await asyncio.start_server(respond, addresses, 0) as hosts:
            endpoints = ",".join("%s:%d" % each.getsockname() for each in hosts.sockets)
            with Program(GENERATOR, "--endpoints", endpoints, "--slots", "1", "--server", server,
                         "--host", "site.example") as generator:
                generator.tell("rates 1 0 0")
                await asyncio.wait_for(is_done.wait(), TIMEOUT_S)

    asyncio.run(run())
    paths = {"/clients/web/aurora.js", "/v1/connect", last} if server == "aurora" else {last}
    assert {path for path, _, _ in seen} == paths
    for path, address, host in seen:
        assert host == (address if path.startswith("/v1/") else "site.example"), path


def test_the_generator_has_the_clients_timing_rules() -> None:
    """The scenario has no large crowd and no failure, so this compares their rules directly."""
    rules = json.loads(harness.run(GENERATOR, "--constants"))
    calls = [key for key in rules if key.endswith(")")]
    listed = ",".join(calls).replace("transport/crowd.js ", "crowd.")
    script = (f"import * as crowd from '{(CLIENT / 'transport/crowd.js').as_uri()}';"
              f"console.log(JSON.stringify([{listed}]));")
    results = json.loads(harness.run("node", "--input-type=module", "-e", script))
    expected = dict(zip(calls, results))
    for file, name in (key.split() for key in rules if key not in calls):
        expected[f"{file} {name}"] = source_constant(file, f"const {name} =")
    assert rules == expected

    # A new rule in crowd.js needs its counterpart.
    functions = re.findall(r"export const ([a-z]\w+)", (CLIENT / "transport/crowd.js").read_text())
    assert set(functions) == {re.split("[ (]", call)[1] for call in calls}
