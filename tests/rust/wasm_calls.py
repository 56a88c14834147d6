# SPDX-License-Identifier: Apache-2.0
"""Tests the Rust client's calls in Chromium, against the JavaScript and Python clients.

It needs root, and the modules that tests/rust/wasm builds. `make test-wasm` runs both."""

from __future__ import annotations

import contextlib
import json
import os
import pathlib
import sys
from typing import Any, Iterator

import pytest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "integration/support"))

import manual  # noqa: E402
from dialogue import Program  # noqa: E402
from harness import Cluster, Node, aurora, secret_file, wait_until  # noqa: E402
from releases import ROOT  # noqa: E402
from rtc_peers import TIMEOUT_S, Runtime  # noqa: E402
from rust_page import MODULES, browser_in  # noqa: E402

SITE = "https://discovery.example.net"
# A JavaScript worker. `seen` has the requests that it has started, and those that were cancelled.
WORKER = """
    const seen = [];
    const worker = new DiscoveryClient({ endpoints: url, identity: true });
    worker.handleRequests(({ data, description, signal, reply }) => {
      seen.push(data);
      signal.onabort = () => seen.push(`${data} cancelled`);
      const never = new Promise((done) => signal.addEventListener('abort', done));
      if (data === 'hang') return never;
      if (data === 'deep') return JSON.parse('['.repeat(200) + ']'.repeat(200));
      if (!String(data).startsWith('stream')) return reply(data, description);
      return (async function* () {
        yield reply('a', 1);
        yield Uint8Array.of(7);
        if (data === 'stream and hang') await never;
        if (data === 'stream and fail') throw new Error('broken');
      })();
    }, { concurrency: 4 });
    let openCount = 0;
    worker.on('connection', ({ channel }) => {
      openCount++;
      channel.addEventListener('close', () => openCount--);
    });
    await worker.startHeartbeat();
    await worker.registered;
    const link = await agent.connect(worker.peerId);"""


class Page:
    def __init__(self, browser: Runtime, cluster: Cluster) -> None:
        self.browser, self.cluster = browser, cluster
        self.node: Node = cluster.add("n0", ["--cors-origin", "*"]).wait_converged()

    def run(self, body: str) -> Any:
        """Runs the body with the node's `url`, and with `agent`, the Rust client `agent-1`."""
        return self.browser.evaluate(f"""
            const url = '{self.node.url("/dev")}';
            const agent = globalThis.agent ??= new rust.Client(url, 'agent-1');
            const failure = (promise) => promise.then(() => 'no error', (error) => error);
            {body}""")


@pytest.fixture
def page(tmp_path: pathlib.Path) -> Iterator[Page]:
    with browser_in(tmp_path / "home") as browser, contextlib.closing(Cluster(tmp_path)) as cluster:
        yield Page(browser, cluster)


def test_example_sends_a_tensor_to_the_python_pool_and_to_a_second_agent(
        tmp_path: pathlib.Path) -> None:
    """The pages have a public token, as the visitors of a site do."""
    keys = secret_file(tmp_path / "keys", aurora("key", "new"))
    with browser_in(tmp_path / "home") as browser, contextlib.closing(Cluster(tmp_path)) as cluster:
        node = cluster.add("site", ["--access", "all", "--key-file", keys, "--cors-origin", "*"])

        def token(*permissions: str) -> str:
            return aurora("token", "new", "--data", node.data, *(f"--can={p}" for p in permissions))

        public = token("public", "read", "register:browser/visitor-*", "send:browser",
                       "send:inference")
        html = (MODULES / "agent/index.html").read_text()
        browser.server.pages["/agent/"] = html.replace(
            SITE, node.url(f"/dev/access_token={public}"))
        code = manual.example("worker-python", "python").replace(SITE, node.url(""))
        variables = {"PATH": os.environ["PATH"], "HOME": str(tmp_path),
                     "PYTHONPATH": str(ROOT / "clients/python"),
                     "AURORA_API_KEY": token("read", "register:inference", "send:browser")}
        with Program(sys.executable, "-Bc", code, tmp_path / "first.key", env=variables) as worker:
            worker.says("^ed25519:")
            assert browser.evaluate("""
                const open = async () => {
                  const frame = Object.assign(document.createElement('iframe'), { src: '/agent/' });
                  await new Promise((done) => { document.body.appendChild(frame).onload = done; });
                  const page = frame.contentWindow;
                  await until(() => !page.pool.disabled || page.result.value);
                  if (page.result.value) throw new Error(page.result.value);
                  return page;
                };
                const click = async (page, button) => {
                  page.result.value = '';
                  page[button].click();
                  await until(() => page.result.value);
                  return page.result.value;
                };
                const first = await open(), second = await open();
                return [await click(first, 'pool'), await click(first, 'other'),
                        await click(second, 'other')];""") == ["31 32", "2 4 6", "2 4 6"]
            one, _ = node.get(f"/discover?archetype=browser&access_token={public}").json()["peers"]
            neighbour = node.url(f"/v1/peers/{one['peer_id']}?access_token={public}")
            assert node.session.delete(neighbour).status_code == 401


def test_requests_and_parts_reach_a_javascript_worker(page: Page) -> None:
    results = page.run(WORKER + """
        const readAll = async (reader) => {
          const parts = [];
          for (let part; part = await reader.next().catch((error) => error);) parts.push(part);
          return parts;
        };
        return [await link.request('{"é":[1.5,null]}'),
                await readAll(link.parts('"stream"')),
                await readAll(await agent.pool_parts(worker.peerId, '"stream"')),
                await readAll(link.parts('"stream and fail"')),
                await failure(link.request('"deep"')),
                await failure(agent.connect('nobody'))];""")
    plain, parts, pool_parts, broken, deep, unknown = results
    assert json.loads(plain) == [{"é": [1.5, None]}, "from Rust"]
    assert parts == pool_parts == ['["a",1]', '[{"bytes":[7]},null]'] == broken[:-1]
    assert broken[-1].startswith("Failed: ") and "broken" in broken[-1]
    assert deep.startswith("Failed: data: Rust cannot represent")
    assert unknown.startswith("UnknownPeer: ") and "127.0.0.1" not in unknown


def test_dropping_cancels_a_request_and_closes_a_channel(page: Page) -> None:
    assert page.run(WORKER + """
        const wasDropped = await link.request_until('"hang"', until(() => seen.includes('hang')));
        await until(() => seen.includes('hang cancelled'));
        const reader = link.parts('"stream and hang"');
        link.free(); /* the stream keeps the channel open */
        const other = await agent.connect(worker.peerId);
        const kept = other.parts('"stream and hang"');
        await kept.next();
        kept.free();
        await until(() => seen.includes('stream and hang cancelled'));
        other.free();
        const part = await reader.next();
        reader.free();
        await until(() => openCount === 0);
        return [wasDropped, part];""") == [True, '["a",1]']


def test_handler_answers_and_is_dropped_when_cancelled(page: Page) -> None:
    assert page.run("""
        await agent.serve(100000);
        const caller = new DiscoveryClient({ endpoints: url, peerId: 'caller' });
        const channel = await caller.connect('agent-1'), cancel = new AbortController();
        const hung = failure(channel.request('hang', { signal: cancel.signal }));
        await until(() => rust.running_handlers() === 1);
        cancel.abort();
        await until(() => rust.running_handlers() === 0);
        const sent = Uint8Array.from({ length: 90000 }, (_, index) => index % 251);
        const echo = await channel.request(sent, { description: { shape: [3] } });
        const failed = await failure(channel.request('fail'));
        return [(await hung).code, String(new Uint8Array(echo.data)) === String(sent),
                echo.description, (await channel.request('who')).data,
                (await channel.request(new Uint8Array())).data.byteLength,
                failed.code, failed.message,
                (await failure(channel.request(new Uint8Array(100001)))).code];""") == [
        "aborted", True, {"shape": [3]}, ["caller", False], 0, "failed", "agent-1: as requested",
        "too-large"]


def test_panic_fails_only_its_request(page: Page) -> None:
    """The handler has one slot, which each panic must free."""
    assert page.run("""
        await agent.serve();
        console.error = () => {};
        const caller = new DiscoveryClient({ endpoints: url, peerId: 'caller' });
        const channel = await caller.connect('agent-1'), messages = new Set();
        for (const data of Array(200).fill(['panic later', 'panic']).flat())
          messages.add((await failure(channel.request(data))).message);
        return [...messages, (await channel.request(5)).data];""") == [
        "agent-1: the handler has panicked", 5]


def test_failed_change_of_metadata_is_not_sent_again(page: Page) -> None:
    """The library is the real one, but one change seems to get no response."""
    page.browser.server.pages["/flaky.js"] = """
        import { DiscoveryClient as Real } from '/clients/web/aurora.js';
        export class DiscoveryClient extends Real {
          async register(changes) {
            globalThis.inner = this;
            await super.register(changes);
            if (changes.metadata.v === 2) throw new Error('the response was lost');
          }
        }"""
    assert page.run("""
        globalThis.flaky = new rust.Client(url, 'flaky', '/flaky.js');
        await flaky.serve();
        await flaky.set_metadata('{"v":1}');
        const error = await failure(flaky.set_metadata('{"v":2}'));
        await inner.register({ metadata: inner.metadata }).catch(() => {});
        return error;""").endswith("the response was lost")
    assert page.node.peers()["flaky"]["metadata"] == {"v": 1}


def test_register_after_deregister_restores_the_handler_and_its_limits(page: Page) -> None:
    assert page.run("""
        await agent.serve(100);
        for (let count = 0; count < 2; count++) {
          await agent.deregister();
          await agent.register('', 0);
        }
        const caller = new DiscoveryClient({ endpoints: url, peerId: 'caller' });
        const channel = await caller.connect('agent-1');
        return [(await channel.request(5)).data,
                (await failure(channel.request(new Uint8Array(101)))).code];""") == [5, "too-large"]


def test_requests_leak_nothing(page: Page) -> None:
    """A leaked closure or value would grow the module's memory or its table of objects."""
    before, after, is_same = page.run("""
        globalThis.second = new rust.Client(url, 'agent-2'); /* a collected client would close */
        await second.serve();
        const link = await agent.connect('agent-2');
        const tables = Object.values(wasm).filter((one) => one instanceof WebAssembly.Table);
        const sizes = () => [wasm.memory.buffer.byteLength, ...tables.map((one) => one.length)];
        link.fill(1000);
        await link.echo(50, true);
        const before = sizes();
        await link.echo(1200, true);
        const after = sizes();
        link.fill(3000000); /* the memory grows while this is under way */
        return [before, after, await link.echo(1, true)];""")
    assert before == after and is_same


def test_agent_is_one_peer(page: Page) -> None:
    def record() -> list[Any]:
        (peer,) = page.node.peers().values()
        has_token = page.node.get("/v1/peers/agent-1").json()["has_token"]
        return [peer["peer_id"], peer["address"], peer["port"], peer["metadata"], has_token]

    page.run("""await agent.register('192.0.2.7', 9000);
                await agent.set_metadata('{"v":1}');
                await agent.serve();""")
    assert record() == ["agent-1", "192.0.2.7", 9000, {"v": 1}, False]
    assert page.run("""
        await agent.set_metadata('{"v":2}');
        await agent.register('192.0.2.8', 9001);
        await agent.heartbeat();
        const caller = new DiscoveryClient({ endpoints: url });
        const { data } = await (await caller.connect('agent-1')).request(5);
        await caller.close();
        return data;""") == 5
    wait_until(lambda: len(page.node.peers()) == 1, TIMEOUT_S, "the caller has left")
    assert record() == ["agent-1", "192.0.2.8", 9001, {"v": 2}, False]
    page.run("await agent.deregister();")
    assert not page.node.peers()
    page.run("""await agent.serve();
                await agent.set_metadata('{"v":3}');""")
    assert record()[3] == {"v": 3}
    page.run("agent.free();")
    wait_until(lambda: not page.node.peers(), TIMEOUT_S, "the dropped client's peer has left")


def test_library_that_is_missing_or_old_is_an_error_and_is_loaded_again(page: Page) -> None:
    pages = page.browser.server.pages
    pages["/old.js"] = "export class DiscoveryClient {}"
    old, missing = page.run("""
        globalThis.late = new rust.Client(url, 'late', '/late.js');
        return [await failure(new rust.Client(url, 'old', '/old.js').serve()),
                await failure(late.serve())];""")
    assert old.startswith("Unsupported: ") and missing.startswith("Unreachable: cannot load")
    pages["/late.js?attempt=1"] = "export * from '/clients/web/aurora.js';"
    page.run("await late.serve();")
    assert list(page.node.peers()) == ["late"]
