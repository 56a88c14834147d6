# SPDX-License-Identifier: Apache-2.0
"""Runs the workers and pages of the guides that serve a model from home, in a public_lab."""

from __future__ import annotations

import contextlib
import json
from typing import Any, Collection, Iterator

import manual
import npm
from dialogue import Program
from harness import BUILD, wait_until
from public_lab import NAME, Lab
from releases import ROOT
from rtc_peers import TIMEOUT_S, Runtime


def example(name: str, language: str) -> str:
    return manual.example(name, language).replace("discovery.example.net", NAME)


def wait_listed(lab: Lab, archetype: str, health: str, besides: Collection[str] = ()) -> None:
    """Waits until a visitor finds a peer with that health, whose ID is not in `besides`."""

    def is_listed() -> bool:
        _, body = lab.request(f"/v1/peers?archetype={archetype}&health={health}")
        return any(one["peer_id"] not in besides for one in json.loads(body)["peers"])

    wait_until(is_listed, TIMEOUT_S, f"a peer of {archetype} is {health}")


class Home:
    """A computer behind a NAT, with the libraries and the given files."""

    def __init__(self, lab: Lab, name: str, token: str, files: dict[str, str]) -> None:
        self.lab, self.token, self.device = lab, token, lab.device(name, "home NAT")
        self.folder = self.device.folder
        for file, text in files.items():
            (self.folder / file).write_text(text)
        npm.install(npm.SHARED, npm.PACKAGES.parent)
        (self.folder / "node_modules").mkdir()
        (self.folder / "node_modules/aurora-p2p").symlink_to(BUILD / "web")
        (self.folder / "node_modules/@roamhq").symlink_to(npm.PACKAGES / "@roamhq")

    @contextlib.contextmanager
    def running(self, command: str) -> Iterator[Program]:
        """Runs a guide's command, which replaces the shell to receive its signals."""
        script = command.replace("AURORA_API_KEY=TOKEN", f"AURORA_API_KEY={self.token} exec")
        trust = ("SSL_CERT_FILE", "REQUESTS_CA_BUNDLE", "NODE_EXTRA_CA_CERTS")
        variables = [f"PATH={npm.search_path(self.folder)}",
                     f"HOME={self.folder}", f"PYTHONPATH={self.folder}:{ROOT}/clients/python",
                     "PYTHONDONTWRITEBYTECODE=1", *(f"{one}={self.lab.roots}" for one in trust)]
        with self.device.entered():
            program = Program(*self.device.prefix, "env", "-iC", self.folder, *variables,
                              "sh", "-ec", script)  # fmt: skip
        with program:
            try:
                yield program
            finally:
                print(self.folder.name, "printed:", *program.lines, sep="\n")


class Frame:
    """Shows a page in a frame, so that the browser's driver can use it."""

    def __init__(self, browser: Runtime, name: str, text: str) -> None:
        self.browser, self.name = browser, name
        browser.server.pages[f"/{name}.html"] = text
        browser.evaluate(f"""
            const frame = Object.assign(document.createElement('iframe'),
                                        {{ id: '{name}', src: '/{name}.html' }});
            await new Promise((done) => {{ document.body.appendChild(frame).onload = done; }});""")

    def evaluate(self, script: str) -> Any:
        """The script can use the frame's window as `page`."""
        return self.browser.evaluate(
            f"const page = document.getElementById('{self.name}').contentWindow; {script}")

    def wait_for(self, expression: str) -> Any:
        value, seconds = wait_until(lambda: self.evaluate(f"return {expression}"), TIMEOUT_S,
                                    f"{self.name}: {expression}")  # fmt: skip
        print(f"{self.name} shows after {seconds:.1f} s: {value}")
        return value
