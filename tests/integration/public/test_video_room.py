# SPDX-License-Identifier: Apache-2.0
"""Follows the video room's guide in Chromium and Firefox, on a site with the defaults of
`aurora public`. Each visitor's page is a frame, so that its browser's driver can use and reload it.
"""

from __future__ import annotations

import re
import sys
import time
from pathlib import Path
from typing import Any

import pytest

import manual
from cpu_share import ONE_AT_A_TIME, larger_cpu_share
from dialogue import Program
from harness import wait_until
from public_lab import NAME, REQUIREMENTS, UP, Lab, public_lab
from releases import ROOT
from rtc_peers import TIMEOUT_S, Runtime

pytestmark = [pytest.mark.extended("needs root and browsers", minutes=2), ONE_AT_A_TIME,
              *REQUIREMENTS]  # fmt: skip

PAUSE_S = 45  # longer than the others wait for a network path
FILE_NAME = "<b>notes</b> é.html"
FILE_BYTES = "Uint8Array.from({ length: 300000 }, (_, i) => i % 251)"


class Visitor:
    def __init__(self, browser: Runtime, name: str, fragment: str = "",
                 library: str | None = None) -> None:  # fmt: skip
        self.browser, self.name = browser, name
        page = manual.example("video-room").replace("discovery.example.net", NAME)
        page = page.replace("room = await ", "room = window.room = await ")
        if library:
            own_library = manual.example("video-room-own-import")
            page, count = re.subn("const LIBRARY .*", own_library, page)
            assert count == 1
            browser.server.pages["/aurora_room.js"] = library
        browser.server.pages[f"/{name}.html"] = f"""{page}<script>
            sessionStorage.nickname = '{name}';
            navigator.mediaDevices.getDisplayMedia = async () =>
              (window.shown = await navigator.mediaDevices.getUserMedia({{ video: true }}));
            </script>"""
        browser.evaluate(f"""
            const frame = Object.assign(document.createElement('iframe'),
                {{ id: '{name}', src: '/{name}.html{fragment}', width: 1100, height: 500 }});
            await new Promise((done) => {{ document.body.appendChild(frame).onload = done; }});""")

    def run(self, script: str) -> Any:
        """The script has the frame's `page`, and `all`, which selects its elements."""
        return self.browser.evaluate(f"""
            const page = document.getElementById('{self.name}').contentWindow;
            const all = (selector) => [...page.document.querySelectorAll(selector)];
            {script}""")

    def wait_for(self, expression: str) -> Any:
        try:
            return wait_until(lambda: self.run(f"return {expression}"), TIMEOUT_S, expression)[0]
        finally:
            print(self.name, "shows", self.run("""return [all('li').map((li) => li.textContent),
                all('video').map((v) => [v.id, v.videoWidth, v.currentTime, v.paused])]"""))

    def wait_for_others(self, count: int) -> set[str]:
        """Waits for this many other members, with sound and a playing video. Returns their IDs."""
        self.wait_for(f"""all('video[id]').length === {count} && all('video[id]').every((video) =>
            video.videoWidth > 0 && video.currentTime > 0
            && video.srcObject.getAudioTracks().length === 1)""")
        return set(self.run("return all('video[id]').map(({ id }) => id)"))

    def wait_for_line(self, text: str) -> None:
        self.wait_for(f"all('li').some((item) => item.textContent === '{text}')")

    def chat(self, text: str) -> None:
        self.run(f"""page.line.value = '{text}';
            page.line.dispatchEvent(new page.KeyboardEvent('keydown', {{ key: 'Enter' }}));""")

    def choose_file(self, after_pause_ms: int = 0) -> None:
        """A phone's page gets the picker's event as soon as it runs again."""
        self.run(f"""
            let last = Date.now();
            const timer = setInterval(() => {{
              if (-last + (last = Date.now()) < {after_pause_ms}) return;
              clearInterval(timer);
              const list = new page.DataTransfer();
              list.items.add(new page.File([{FILE_BYTES}], '{FILE_NAME}'));
              page.picker.files = list.files;
              page.picker.dispatchEvent(new page.Event('change'));
            }}, 100);""")

    def wait_for_file(self, sender: str) -> None:
        self.wait_for_line(f"{sender}: {FILE_NAME}")
        assert self.run(f"""
            const links = all('a').filter((link) => link.previousSibling.data === '{sender}: ');
            const bytes = new Uint8Array(await (await page.fetch(links[0].href)).arrayBuffer());
            return [links.length, bytes.join() === {FILE_BYTES}.join()];""") == [1, True]

    def share_screen_with(self, other: Visitor) -> None:
        screen = f"all('video').find((video) => video.title === `{self.name}'s screen`)"
        self.run("page.share.click()")
        other.wait_for(f"{screen}?.videoWidth > 0")
        self.run("page.shown.getVideoTracks()[0].onended()")  # the browser's "Stop sharing"
        other.wait_for(f"!{screen}")


def start_bot(lab: Lab, fragment: str) -> Program:
    device = lab.device("bot", "home NAT")
    variables = [f"PYTHONPATH={ROOT}/clients/python", "no_proxy=*", f"SSL_CERT_FILE={lab.roots}",
                 f"REQUESTS_CA_BUNDLE={lab.roots}"]  # fmt: skip
    code = manual.example("video-room-bot").replace("discovery.example.net", NAME)
    with device.entered():
        return Program(*device.prefix, "env", *variables, sys.executable, "-Bc", code, fragment)


def test_visitors_with_the_same_link_share_video_and_files(tmp_path: Path) -> None:
    with public_lab(tmp_path) as lab:
        host = lab.installed_host()
        host.public(UP)
        chromium = lab.browser("home", "home NAT", has_camera=True)
        firefox = lab.browser("office", "only port 443", "firefox", has_camera=True)
        anna, stranger = Visitor(chromium, "anna"), Visitor(chromium, "stranger")
        fragment = anna.wait_for("page.location.hash")
        assert re.fullmatch("#[0-9a-f-]{36}", fragment)
        assert stranger.wait_for("page.location.hash") != fragment

        library = lab.request(manual.example("video-room-own-copy").split(":4780")[1].strip())[1]
        firefox.evaluate("")  # its start has no deadline, and would take much of the larger share
        with larger_cpu_share(chromium.process.pid, firefox.process.pid):
            ben = Visitor(firefox, "ben", fragment, library)
            anna.wait_for_others(1)
            ben.wait_for_others(1)
            for sender, receiver in (anna, ben), (ben, anna):
                sender.chat("<i>hello")
                receiver.wait_for_line(f"{sender.name}: <i>hello")
                sender.share_screen_with(receiver)
            with start_bot(lab, fragment):
                for visitor in anna, ben:
                    visitor.wait_for("page.room.members.size === 2")
                anna.chat("ping")
                anna.wait_for_line("Echo: ping")
                ben.choose_file()
                anna.wait_for_file("ben")
                ben.wait_for_file("Echo")
                ben.wait_for_line(f"{FILE_NAME} → anna: delivered; Echo: delivered")
            assert "browser" not in lab.request("/discover")[1]

            for reloading, staying in (anna, ben), (ben, anna):
                before = staying.wait_for_others(1)
                reloading.run("page.location.reload()")
                wait_until(lambda: staying.wait_for_others(1) != before, TIMEOUT_S, "a new ID")
                reloading.wait_for_others(1)
            assert stranger.run("return all('video[id], li').length") == 0

        anna.choose_file(after_pause_ms=PAUSE_S * 900)
        chromium.freeze()
        resume_at = time.monotonic() + PAUSE_S
        ben.wait_for_others(0)
        wait_until(lambda: time.monotonic() > resume_at, TIMEOUT_S, "the pause is over")
        chromium.thaw()
        with larger_cpu_share(chromium.process.pid, firefox.process.pid):
            ben.wait_for_file("anna")
            ben.wait_for_others(1)
            anna.wait_for_others(1)
