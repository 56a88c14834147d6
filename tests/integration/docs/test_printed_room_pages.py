# SPDX-License-Identifier: Apache-2.0
"""Runs the video guide's page, room.html and hello.html as printed, and checks what they show.

Each page is a frame of one Chromium. The node has no relay, so all connections are direct.
"""

from __future__ import annotations

import contextlib
import json
import os
import uuid
from typing import Any, Callable, Iterator

import pytest

import manual
from harness import Cluster, Node, wait_until
from own_network import own_loopback
from releases import ROOT
from rtc_peers import TIMEOUT_S, Runtime
from test_documented_examples import add_a_card

pytestmark = pytest.mark.extended("needs root and a browser")

PHONE_WIDTH = 320
# Runs before the page's script. It shortens the pause between attempts to reach the site, removes
# devices, and lets a test stall what the page sends, or hide its network addresses.
PROBE = """<script>
  const { setTimeout: later, RTCPeerConnection: Connection } = window;
  const { send } = RTCDataChannel.prototype;
  const capture = navigator.mediaDevices.getUserMedia.bind(navigator.mediaDevices);
  Object.assign(window, { errors: [], connections: [], isStalled: false });
  onunhandledrejection = onerror = (event) => errors.push(`${event.reason ?? event}`);
  window.setTimeout = (task, ms, ...values) => {
    const isOfPage = !new Error().stack.includes('/clients/');
    if (isOfPage || ms !== 35000 || hasPath) return later(task, isOfPage ? 200 : ms, ...values);
    // Gives up on a member early, but not before its offer or answer has brought its name.
    const id = setInterval(() => {
      if (!connections.some((each) => each.remoteDescription)) return;
      clearInterval(id);
      task(...values);
    }, 500);
    return id;
  };
  navigator.mediaDevices.getUserMedia = async (kinds) => {
    if (Object.keys(kinds).every((kind) => devices.includes(kind))) return capture(kinds);
    throw new DOMException('Permission denied', 'NotAllowedError');
  };
  RTCDataChannel.prototype.send = function (data) { if (!isStalled) send.call(this, data); };
  window.RTCPeerConnection = class extends Connection {
    constructor(options) {
      super(hasPath ? options : { ...options, iceTransportPolicy: 'relay' });
      connections.push(this);
    }

    setConfiguration(options) { if (hasPath) super.setConfiguration(options); }
  };
</script>"""


class Page:
    def __init__(self, browser: Runtime, text: str, link: str) -> None:
        self.browser, self.id = browser, uuid.uuid4().hex
        browser.server.pages[f"/{self.id}.html"] = text
        browser.evaluate(f"""
            const frame = Object.assign(document.createElement('iframe'),
                {{ id: '{self.id}', src: '/{self.id}.html#{link}', width: {PHONE_WIDTH} }});
            await new Promise((done) => {{ document.body.appendChild(frame).onload = done; }});""")

    def run(self, script: str) -> Any:
        return self.browser.evaluate(f"""
            const frame = document.getElementById('{self.id}'), page = frame.contentWindow;
            const all = (selector) => [...page.document.querySelectorAll(selector)];
            {script}""")

    def wait_for(self, expression: str) -> None:
        try:
            wait_until(lambda: self.run(f"return {expression}"), TIMEOUT_S, expression)
        finally:
            print("shown:", self.run("return page.document.body.innerText"))

    def shows(self, text: str) -> None:
        self.wait_for(f"page.document.body.innerText.includes({json.dumps(text)})")

    def shows_members(self, *captions: str) -> None:
        self.wait_for(f"""all('figcaption').map((each) => each.innerText).sort().join()
                          === {json.dumps(",".join(sorted(captions)))}""")

    def rename(self, name: str) -> None:
        self.run(f"page.nickname.value = {json.dumps(name)}; page.nickname.onchange();")

    def chat(self, text: str) -> None:
        self.run(f"page.line.value = '{text}'; page.line.onkeydown({{ key: 'Enter' }});")

    def choose_file(self, name: str, size: int = 1000) -> None:
        self.run(f"""
            const list = new page.DataTransfer();
            list.items.add(new page.File(['x'.repeat(1000)], '{name}'));
            page.picker.files = list.files;
            Object.defineProperty(page.picker.files[0], 'size', {{ value: {size} }});
            page.picker.onchange();""")

    def close(self) -> None:
        self.run("frame.remove()")


Visit = Callable[..., Page]


@pytest.fixture(scope="module")
def lab(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[Node, Runtime]]:
    if os.geteuid() != 0:
        pytest.skip("only root can make namespaces")
    folder = tmp_path_factory.mktemp("room-pages")
    with contextlib.ExitStack() as cleanup:
        cleanup.enter_context(own_loopback())
        add_a_card()
        cluster = Cluster(folder)
        cleanup.callback(cluster.close)
        node = cluster.add("n0").wait_converged(TIMEOUT_S)
        node.options += ["--bind", node.gossip, "--http", node.http]  # for restarts
        browser = Runtime("chromium", folder / "browser", has_camera=True,
                          flags=["--disable-features=WebRtcHideLocalIpsWithMdns"])  # fmt: skip
        cleanup.callback(browser.close)
        yield node, browser


def example(file: str, node: Node) -> str:
    text = (ROOT / "clients/examples" / file).read_text(encoding="utf-8")
    return text.replace(":4781", ":4780").replace("http://127.0.0.1:4780", node.url(""))


@pytest.fixture
def visit(lab: tuple[Node, Runtime]) -> Iterator[Visit]:
    """Opens the video room, or the given text. A test fails if a page has an uncaught error."""
    (node, browser), link = lab, uuid.uuid4().hex
    video = manual.example("video-room").replace("https://discovery.example.net", node.url(""))

    def open_page(name: str, devices: str = "", has_path: bool = True, text: str = video) -> Page:
        settings = json.dumps({"devices": devices, "hasPath": has_path})
        return Page(browser, f"""{text}{PROBE}<script>
            Object.assign(window, {settings}); sessionStorage.nickname = '{name}';
            </script>""", link)  # fmt: skip

    yield open_page
    assert not browser.evaluate("""
        return [...document.querySelectorAll('iframe')].flatMap((frame) => {
          const { errors } = frame.contentWindow;
          frame.remove();
          return errors;
        });""")


@contextlib.contextmanager
def down(node: Node) -> Iterator[None]:
    node.kill()
    try:
        yield
    finally:
        node.start().wait_converged(TIMEOUT_S)


def test_every_member_has_a_name_and_fits_a_phone(visit: Visit) -> None:
    long_name = "W" * 40
    anna, ben, _ = visit("anna", "video"), visit("ben"), visit(long_name, "audio")
    anna.shows_members("anna · you", "ben · no camera", f"{long_name} · no camera")
    ben.shows_members("anna", "ben · you · no camera", f"{long_name} · no camera")
    ben.shows("Nobody can see or hear you")
    ben.wait_for("all('video').some((video) => video.videoWidth > 0 && video.currentTime > 0)")
    assert ben.run("return page.mute.disabled")
    assert ben.run(f"return page.document.documentElement.scrollWidth <= {PHONE_WIDTH}")
    assert set(ben.run("""
        const reports = await Promise.all(page.connections.filter((each) =>
          each.connectionState === 'connected').map((each) => each.getStats()));
        return reports.flatMap((report) => [...report.values()])
          .flatMap((row) => row.candidateType ?? []);""")) in ({"host"}, {"host", "prflx"})
    ben.close()
    anna.shows_members("anna · you", f"{long_name} · no camera")


def test_newest_line_is_on_a_phones_screen_with_two_cameras(visit: Visit) -> None:
    ben, _, _ = visit("ben"), visit("anna", "video"), visit("cleo", "video")
    ben.run("frame.height = 568")
    ben.wait_for("all('video').filter((video) => video.videoWidth > 0).length === 2")
    is_newest_visible = """
        const item = all('li').at(-1), { x, y, height } = item.getBoundingClientRect();
        return page.document.elementFromPoint(x + 2, y + height - 2) === item;"""
    ben.shows("Nobody can see or hear you")
    assert ben.run(is_newest_visible)
    ben.run("for (let i = 0; i < 40; i++) { page.line.value = i;"
            "page.line.onkeydown({ key: 'Enter' }); }")  # fmt: skip
    ben.choose_file("notes.txt")
    ben.wait_for("all('li').at(-1).innerText.match(/delivered/g)?.length === 2")
    assert ben.run(is_newest_visible)
    assert ben.run("return all('video')[0].getBoundingClientRect().y < page.innerHeight")


def test_mute_and_nickname_reach_present_and_later_members(visit: Visit) -> None:
    anna, ben = visit("anna", "audio video"), visit("ben")
    anna.shows_members("anna · you", "ben · no camera")
    anna.chat("hello")
    ben.shows("anna: hello")
    ben.wait_for("(page.first = all('video')[0])?.videoWidth > 0")
    is_heard = "return all('video')[0].srcObject.getAudioTracks()[0].enabled"

    anna.rename("<b>Anne")
    ben.shows_members("<b>Anne", "ben · you · no camera")
    anna.run("page.mute.click()")
    assert not anna.run(is_heard)
    ben.shows_members("<b>Anne · muted", "ben · you · no camera")
    assert anna.run("return [page.sessionStorage.nickname, page.localStorage.length]") == [
        "<b>Anne", 0]  # fmt: skip
    visit("cleo").shows("<b>Anne · muted")
    anna.run("page.mute.click()")
    assert anna.run(is_heard)
    anna.chat("again")
    for page in anna, ben:
        page.shows("anna: hello\n<b>Anne: again")
    assert ben.run("return page.first.isConnected")


def test_file_has_a_result_for_each_recipient(visit: Visit) -> None:
    anna = visit("anna")
    anna.wait_for("!page.controls.disabled")
    anna.choose_file("early.txt")
    anna.shows("early.txt → nobody received it")
    anna.shows("up to 256 MiB")
    anna.choose_file("film.mp4", 256 * 2**20 + 1)
    anna.shows("film.mp4 exceeds the limit of 256 MiB")

    ben = visit("ben")
    anna.shows("ben · no camera")
    cleo = visit("cleo")
    anna.shows("cleo · no camera")
    cleo.run("page.isStalled = true")
    anna.choose_file("notes.txt")
    anna.shows("notes.txt → ben: delivered; cleo: ")
    ben.shows("anna: notes.txt")
    cleo.run("page.isStalled = false; frame.remove();")
    anna.shows("notes.txt → ben: delivered; cleo: failed (lost)")
    anna.choose_file("later.txt")
    anna.wait_for("all('li').at(-1).innerText === 'later.txt → ben: delivered'")


def test_unreachable_member_is_shown_until_it_goes(visit: Visit) -> None:
    anna, ben = visit("anna", has_path=False), visit("ben", has_path=False)
    anna.shows("ben · cannot connect: ")
    ben.shows("anna · cannot connect: ")
    ben.close()
    anna.shows_members("anna · you · no camera")


def test_pages_report_a_site_that_is_down_and_recover(
    visit: Visit, lab: tuple[Node, Runtime]
) -> None:
    node = lab[0]
    with down(node):
        anna, ben = visit("anna", "audio"), visit("ben")
        rooms = [visit("", text=example("room.html", node)) for _ in range(2)]
        hello = visit("", text=example("hello.html", node))
        anna.shows("Cannot reach")
        assert anna.run("return page.controls.disabled")
        rooms[0].shows("Cannot join")
        hello.shows("Cannot connect")
    ben.wait_for("all('video[id]').length === 1 && !page.notice.innerText")
    rooms[0].shows("hello from")
    hello.run(f"""
        const {{ DiscoveryClient }} = await import('{node.url("/clients/web/aurora.js")}');
        window.worker = await DiscoveryClient.create(
          {{ endpoints: '{node.url("")}', archetypes: ['shout'] }});
        await worker.answer((text) => text.toUpperCase());
        page.question.value = 'hello';
        page.question.onchange();""")
    hello.shows("HELLO")
    hello.run("await worker.close(); frame.remove();")

    anna.shows("ben · no camera")
    with down(node):
        anna.shows("Cannot reach")
        anna.chat("still here")
        ben.shows("anna: still here")
    anna.wait_for("!page.notice.innerText")


@pytest.mark.parametrize("file", ["hello.html", "room.html"])
def test_page_without_an_origin_shows_why_it_is_refused(
    lab: tuple[Node, Runtime], file: str
) -> None:
    """A sandboxed frame sends `Origin: null`, as a local file does."""
    node, browser = lab
    browser.server.pages["/local.html"] = f"""{example(file, node)}<script>
        new MutationObserver(() => parent.postMessage(document.body.textContent, '*'))
          .observe(document.querySelector('pre'), {{ childList: true }});
        onload = () => window.question?.onchange();</script>"""
    assert "Origin: this node does not answer local files" in browser.evaluate("""
        const frame = Object.assign(document.createElement('iframe'),
                                    { src: '/local.html', sandbox: 'allow-scripts' });
        document.body.append(frame);
        const { data } = await new Promise((done) => { window.onmessage = done; });
        frame.remove();
        return data;""")
