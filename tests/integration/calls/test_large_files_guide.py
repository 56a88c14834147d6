# SPDX-License-Identifier: Apache-2.0
"""Follows the guide to sending a large file, in Chromium and Firefox.

Each visitor's page is a frame, so that its browser's driver can use and reload it. A driver cannot
open a file dialogue, so the sender's file is in another folder of its browser's storage.
"""

from __future__ import annotations

import asyncio
import contextlib
import hashlib
import json
import os
import shutil
import threading
import uuid
from pathlib import Path
from typing import Any, Callable, Iterator

import numpy
import pytest
import websockets

import manual
from harness import Cluster, run, wait_until
from own_network import own_loopback
from rtc_peers import TIMEOUT_S, Runtime

pytestmark = pytest.mark.extended("needs root and browsers", minutes=2)

PIECE_BYTES = 4 << 20
WRITE_STEP_BYTES = 32 * PIECE_BYTES
LARGE_TIMEOUT_S = 1800
FILE_NAME = "big <b>.bin"
FACTOR = 2654435761  # odd, so no two words of a file are equal
# Browsers use only the address of their default route. This one leads nowhere, and packets to that
# address take the loopback interface.
INTERFACE = """link add eth0 type veth peer name eth1
link set eth0 addrgenmode none
link set eth1 addrgenmode none
link set eth0 up
link set eth1 up
address add 192.0.2.1/24 dev eth0
route add default dev eth0
"""
STORED = "(await Array.fromAsync((await root.getDirectoryHandle('received')).values()))"
CUT = """table inet cut { chain input {
    type filter hook input priority 0; meta l4proto udp drop; }; }
"""
# Runs before the guide's script. It records the pieces that the page reads and stores, and can hold
# back a read, so that a fault hits an exact place.
PROBE = """<script>
  Object.assign(window, { reads: [], stored: 0, heldRead: -1, errors: [] });
  onunhandledrejection = onerror = (event) => errors.push(`${event.reason ?? event}`);
  const released = new Promise((resolve) => { window.release = resolve; });
  released.then(() => { heldRead = -1; });
  const { slice } = Blob.prototype, { postMessage } = Worker.prototype;
  File.prototype.slice = function (start, end) {
    reads.push(start);
    const piece = slice.call(this, start, end);
    if (start !== heldRead) return piece;
    return { arrayBuffer: () => released.then(() => piece.arrayBuffer()) };
  };
  Worker.prototype.postMessage = function (...message) {
    if (message[1]) stored++; // only a write transfers its buffer
    postMessage.apply(this, message);
  };
  const { createDataChannel } = RTCPeerConnection.prototype, connections = new Set();
  RTCPeerConnection.prototype.createDataChannel = function (...options) {
    connections.add(this);
    return createDataChannel.apply(this, options);
  };
  window.closeConnections = () => connections.forEach((connection) => connection.close());
</script>"""


def expected_hash(size: int) -> str:
    digest = hashlib.sha256()
    for start in range(0, size, PIECE_BYTES):
        words = numpy.arange(start // 4, (start + PIECE_BYTES) // 4, dtype="<u4")
        digest.update((words * numpy.uint32(FACTOR)).tobytes()[: size - start])
    return digest.hexdigest()


class Visitor:
    """A browser, which shows the guide's page."""

    def __init__(self, kind: str, folder: Path, site_url: str) -> None:
        self.folder, self.downloads = folder, folder / "saved"
        self.downloads.mkdir(parents=True)
        self.browser = Runtime(
            kind, folder, flags=["--disable-features=WebRtcHideLocalIpsWithMdns"]
            if kind == "chromium" else [],
            settings={"media.peerconnection.ice.obfuscate_host_addresses": False,
                      "browser.safebrowsing.downloads.enabled": False,  # would wait for a server
                      "browser.download.folderList": 2,
                      "browser.download.dir": str(self.downloads)})  # fmt: skip
        page = manual.example("large-files").replace("https://discovery.example.net", site_url)
        self.browser.server.pages["/page.html"] = page + PROBE

    def open(self, link: str) -> None:
        self.browser.evaluate(f"""
            const frame = Object.assign(document.createElement('iframe'),
                                        {{ src: '/page.html#{link}' }});
            await new Promise((done) => {{ document.body.appendChild(frame).onload = done; }});""")

    def reload(self) -> None:
        self.run("await new Promise((done) => { frame.onload = done; page.location.reload(); });")

    def close_page(self) -> None:
        self.browser.evaluate("""document.querySelector('iframe')?.remove();
            const root = await navigator.storage.getDirectory();
            for (const name of await Array.fromAsync(root.keys()))
              await root.removeEntry(name, { recursive: true });""")

    def run(self, script: str) -> Any:
        """The script has the frame's `page`, and `all`, which selects its elements."""
        return self.browser.evaluate(f"""
            const frame = document.querySelector('iframe'), page = frame.contentWindow;
            const all = (selector) => [...page.document.querySelectorAll(selector)];
            const root = await navigator.storage.getDirectory();
            {script}""")

    def wait_for(self, expression: str, timeout_s: float = TIMEOUT_S) -> Any:
        try:
            return wait_until(lambda: self.run(f"return {expression};"), timeout_s, expression)[0]
        except BaseException:
            print(self.run("return [page.document.body.innerText, page.errors, page.stored];"))
            raise

    def wait_for_text(self, text: str, timeout_s: float = TIMEOUT_S) -> None:
        self.wait_for(f"page.document.body.innerText.includes({json.dumps(text)})", timeout_s)

    def click(self, text: str, row: int = 0) -> None:
        element = (f"all('button, a:not([hidden])').filter((one) => one.textContent === '{text}')"
                   f"[{row}]")  # fmt: skip
        self.wait_for(f"!!{element}")
        self.run(f"{element}.click();")

    def create_file(self, size: int) -> None:
        """Writes in steps, because each script has a time limit."""
        self.run(f"""const handle = await root.getFileHandle('{FILE_NAME}', {{ create: true }});
            window.writer = await handle.createWritable();""")
        for first in range(0, size, WRITE_STEP_BYTES):
            end = min(first + WRITE_STEP_BYTES, size)
            self.run(f"""const words = new Uint32Array(1 << 20);
              for (let at = {first}; at < {end}; at += words.byteLength) {{
                for (let i = 0; i < words.length; i++) words[i] = Math.imul(at / 4 + i, {FACTOR});
                await writer.write(new Uint8Array(words.buffer).subarray(0, {end} - at));
              }}""")
        self.run("await writer.close();")

    def choose_file(self, timeout_s: float = TIMEOUT_S) -> None:
        self.run(f"""
            const file = await (await root.getFileHandle('{FILE_NAME}')).getFile();
            const chosen = new page.DataTransfer();
            chosen.items.add(Object.setPrototypeOf(file, page.File.prototype));
            page.note.textContent = '';
            page.picker.files = chosen.files;
            page.picker.dispatchEvent(new page.Event('change'));""")
        self.wait_for_text("Offering", timeout_s)

    def offer(self, size: int) -> None:
        self.create_file(size)
        self.choose_file()

    def hold_read(self, piece: int) -> None:
        self.run(f"page.heldRead = {piece * PIECE_BYTES};")

    def take_reads(self) -> list[int]:
        """Returns the pieces that the sender has read from its file."""
        return [start // PIECE_BYTES for start in self.run("return page.reads.splice(0);")]

    def stored_count(self) -> int:
        return int(self.run(f"return {STORED}.length;"))

    def overwrite(self, handle: str, position: int) -> None:
        """Writes a few bytes to the file whose handle this expression returns."""
        self.run(f"""const writer = await ({handle}).createWritable({{ keepExistingData: true }});
            await writer.write({{ type: 'write', position: {position}, data: 'other bytes' }});
            await writer.close();""")

    @contextlib.contextmanager
    def allowing_downloads(self) -> Iterator[None]:
        """Headless Chromium saves files only while a debugger tells it where."""
        if self.browser.kind != "chromium":
            yield
            return
        port, path = (self.folder / "DevToolsActivePort").read_text().split()

        async def connect() -> Any:
            socket = await websockets.connect(f"ws://127.0.0.1:{port}{path}")
            await socket.send(json.dumps({"id": 1, "method": "Browser.setDownloadBehavior",
                "params": {"behavior": "allow", "downloadPath": str(self.downloads)}}))  # fmt: skip
            await socket.recv()
            return socket

        with contextlib.closing(asyncio.new_event_loop()) as loop:
            socket = loop.run_until_complete(connect())
            try:
                yield
            finally:
                loop.run_until_complete(socket.close())

    def saved_hash(self, size: int, row: int = 0) -> str:
        """Clicks Save, and returns the hash of the file in the downloads folder."""

        def finished() -> list[Path]:
            with contextlib.suppress(FileNotFoundError):  # the browser has just renamed it
                return [path for path in self.downloads.glob("big*.bin")
                        if path.stat().st_size == size]  # fmt: skip
            return []

        with self.allowing_downloads():
            self.click("Save", row)
            (path,), _ = wait_until(finished, TIMEOUT_S + size / 1e6, "the file is saved")
        digest = run("sha256sum", path).split()[0]
        path.unlink()
        return str(digest)

    def memory_mb(self) -> float:
        """Returns what all the browser's processes use, apart from their mapped files."""
        total_kb = 0
        for path in Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):  # the process has exited
                if os.getsid(int(path.name)) == self.browser.process.pid:
                    total_kb += sum(int(line.split()[1])
                                    for line in (path / "smaps_rollup").read_text().splitlines()
                                    if line.startswith(("Pss_Anon", "Pss_Shmem")))  # fmt: skip
        return total_kb * 1024 / 1e6


Visit = Callable[..., list[Visitor]]


@pytest.fixture(scope="module")
def visitor_named(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Callable[[str], Visitor]]:
    """Starts each browser at its first use. A name has the form KIND[ ROLE]."""
    if os.geteuid() != 0:
        pytest.skip("only root can make namespaces")
    folder = tmp_path_factory.mktemp("large-files")
    visitors: dict[str, Visitor] = {}
    with contextlib.ExitStack() as cleanup:
        cleanup.enter_context(own_loopback())
        run("ip", "-batch", "-", input=INTERFACE)
        cluster = Cluster(folder, ["--cors-origin", "*"])
        cleanup.callback(cluster.close)
        site_url = cluster.add("n0").wait_converged(TIMEOUT_S).url("")

        def named(name: str) -> Visitor:
            if name not in visitors:
                visitors[name] = Visitor(name.split()[0], folder / name, site_url)
                cleanup.callback(shutil.rmtree, folder / name, ignore_errors=True)
                cleanup.callback(visitors[name].browser.close)
            return visitors[name]

        yield named


@pytest.fixture
def visit(visitor_named: Callable[[str], Visitor]) -> Iterator[Visit]:
    """Opens the same new link in each of the named browsers."""
    link, visitors = uuid.uuid4().hex, []

    def open_pages(*names: str) -> list[Visitor]:
        visitors.extend(map(visitor_named, names))
        for visitor in visitors:
            visitor.open(link)
        return visitors

    yield open_pages
    with contextlib.ExitStack() as cleanup:  # a page that stayed open would fail the next test
        for visitor in visitors:
            cleanup.callback(visitor.close_page)


@contextlib.contextmanager
def path_cut() -> Iterator[None]:
    run("nft", "-f", "-", input=CUT)
    try:
        yield
    finally:
        run("nft", "delete", "table", "inet", "cut")


@contextlib.contextmanager
def sampled_memory(visitors: list[Visitor]) -> Iterator[list[list[float]]]:
    """Yields a growing list of samples, each with the megabytes of every visitor."""
    samples, is_done = [[visitor.memory_mb() for visitor in visitors]], threading.Event()

    def sample() -> None:
        while not is_done.wait(0.25):
            samples.append([visitor.memory_mb() for visitor in visitors])

    thread = threading.Thread(target=sample)
    thread.start()
    try:
        yield samples
    finally:
        is_done.set()
        thread.join()


def receive_first_piece(sender: Visitor, receiver: Visitor, size: int) -> None:
    """The sender holds back the second piece, until the test calls the page's release()."""
    sender.offer(size)
    sender.hold_read(1)
    receiver.click("Accept")
    receiver.wait_for(f"all('progress')[0].value === {PIECE_BYTES}")


@pytest.mark.parametrize("waits_for_timers", [
    False, pytest.param(True, marks=pytest.mark.release_check("waits until ICE gives up")),
])  # fmt: skip
def test_two_receivers_resume_after_a_cut_at_90_percent(
    visit: Visit, waits_for_timers: bool
) -> None:
    size = 10 * PIECE_BYTES - 1001
    sender, *receivers = visit("chromium sender", "chromium", "firefox")
    sender.offer(size)
    sender.hold_read(9)
    for receiver in receivers:
        receiver.click("Accept")
    for receiver in receivers:
        receiver.wait_for(f"all('progress')[0].value === {9 * PIECE_BYTES}")
    with path_cut():
        sender.run("page.release();")
        if not waits_for_timers:
            for visitor in (sender, *receivers):
                visitor.run("page.closeConnections();")
        for receiver in receivers:
            receiver.wait_for("all('i')[0].textContent !== 'Receiving.'")
            assert receiver.run("return all('a')[0].hidden;")
        sender.take_reads()
    for receiver in receivers:
        assert receiver.saved_hash(size) == expected_hash(size)
        assert receiver.run("return [page.stored, page.errors];") == [10, []]
        receiver.click("Delete")
        receiver.wait_for_text("Deleted.")
        assert receiver.stored_count() == 0
    assert set(sender.take_reads()) == {9}


@pytest.mark.parametrize("sending, receiving", [("chromium sender", "firefox"),
                                                ("firefox", "chromium")])  # fmt: skip
def test_receiver_resumes_after_a_reload_in_the_middle_of_a_write(
    visit: Visit, sending: str, receiving: str
) -> None:
    size = 2 * PIECE_BYTES + 1001
    sender, receiver = visit(sending, receiving)
    receive_first_piece(sender, receiver, size)
    receiver.overwrite(f"{STORED}[0]", PIECE_BYTES)  # as if a write had been interrupted
    receiver.reload()
    sender.run("page.release();")
    receiver.wait_for_text("Complete.")
    assert receiver.run("return [page.stored, page.errors];") == [2, []]
    sender.close_page()
    receiver.reload()  # a complete copy needs no sender
    assert receiver.saved_hash(size) == expected_hash(size)


@pytest.mark.parametrize("sending", ["chromium sender", "firefox"])
def test_changed_file_is_noticed_and_offered_as_a_new_one(visit: Visit, sending: str) -> None:
    sender, receiver = visit(sending, "chromium")
    receive_first_piece(sender, receiver, 2 * PIECE_BYTES)
    sender.overwrite(f"await root.getFileHandle('{FILE_NAME}')", PIECE_BYTES)
    sender.run("page.release();")
    for visitor in (sender, receiver):
        visitor.wait_for_text("has changed")
    sender.choose_file()
    receiver.wait_for("all('progress').length === 2")
    assert receiver.run("return all('a').map((link) => link.hidden);") == [True, True]
    assert receiver.stored_count() == 1


def test_transfer_moves_to_another_sender_of_the_same_file(visit: Visit) -> None:
    size = PIECE_BYTES + 1001
    first, second, receiver = visit("firefox", "chromium sender", "chromium")
    first.offer(size)
    receiver.wait_for_text(FILE_NAME)
    receiver.run("""const { request } = page.navigator.locks; // each offer asks for the lock
        page.navigator.locks.request = function (...options) {
          page.hasSecondOffer = true;
          return request.apply(this, options);
        };""")
    second.offer(size)
    second.hold_read(1)
    receiver.wait_for("page.hasSecondOffer")
    first.take_reads()
    receiver.click("Accept")
    receiver.wait_for(f"all('progress')[0].value === {PIECE_BYTES}")
    second.close_page()
    assert receiver.saved_hash(size) == expected_hash(size)
    assert first.take_reads() == [1]


def test_request_for_no_piece_does_not_alarm_the_sender(visit: Visit) -> None:
    sender, receiver = visit("chromium sender", "chromium")
    sender.offer(1001)
    pages = receiver.browser.server.pages
    original = pages["/page.html"]
    try:
        for index in ("-1", "0.5", "null"):
            pages["/page.html"] = original.replace("offer.id, index", f"offer.id, index: {index}")
            receiver.reload()
            receiver.click("Accept")
            receiver.wait_for_text("no such piece")
    finally:
        pages["/page.html"] = original
    assert sender.run("return page.note.textContent;").startswith("Offering")


def test_nothing_is_requested_without_consent_and_quota(visit: Visit) -> None:
    sender, receiver = visit("chromium sender", "chromium")
    sender.offer(1001)
    sender.take_reads()
    receiver.wait_for_text(FILE_NAME)
    receiver.wait_for("(await navigator.locks.query()).held.length === 0")
    assert receiver.stored_count() == 0
    receiver.run("page.navigator.storage.estimate = async () => ({ quota: 5000, usage: 4000 });")
    receiver.click("Accept")
    receiver.wait_for_text("too large")
    assert sender.take_reads() == []
    receiver.run("delete page.navigator.storage.estimate;")
    receiver.click("Accept")
    assert receiver.saved_hash(1001) == expected_hash(1001)


def test_delete_stops_a_transfer_and_frees_its_storage(visit: Visit) -> None:
    sender, receiver = visit("chromium sender", "chromium")
    receive_first_piece(sender, receiver, 2 * PIECE_BYTES)
    receiver.click("Delete")
    receiver.wait_for_text("Deleted.")
    assert receiver.stored_count() == 0


def test_damaged_copy_cannot_be_saved_and_is_received_again(visit: Visit) -> None:
    size = PIECE_BYTES + 1001
    sender, receiver = visit("chromium sender", "chromium")
    receive_first_piece(sender, receiver, size)
    receiver.overwrite(f"{STORED}[0]", 0)
    sender.run("page.release();")
    receiver.wait_for_text("damaged")
    assert receiver.run("return all('a')[0].hidden;")
    receiver.click("Delete")
    receiver.click("Accept")
    assert receiver.saved_hash(size) == expected_hash(size)


@pytest.mark.release_check("sends 2 GB")
@pytest.mark.parametrize("sending, receiving", [("chromium sender", "firefox"),
                                                ("firefox", "chromium")])  # fmt: skip
def test_2_gb_grow_neither_browser_by_more_than_200_mb(
    visit: Visit, sending: str, receiving: str
) -> None:
    size = 2 * 10**9
    sender, receiver = visitors = visit(sending, receiving)
    sender.create_file(size)
    with sampled_memory(visitors) as samples_mb:
        sender.choose_file(LARGE_TIMEOUT_S)
        receiver.click("Accept")
        receiver.wait_for("all('i')[0].textContent.match(/^(?!Receiving)./)", LARGE_TIMEOUT_S)
        assert receiver.saved_hash(size) == expected_hash(size)
    growth_mb = [round(max(samples) - samples[0]) for samples in zip(*samples_mb)]
    print(f"growth of the sender and the receiver, in MB: {growth_mb}")
    assert max(growth_mb) <= 200
