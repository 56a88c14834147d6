# SPDX-License-Identifier: Apache-2.0
"""Runs the applications of apps/ in Chromium and uses them as people would."""

from __future__ import annotations

import pathlib
import shutil
import subprocess
from typing import Any, List

import guests
import npm

SOURCES = pathlib.Path(__file__).resolve().parent / "apps"
BUNDLE_TIMEOUT_S = 60
START_TIMEOUT_S = 60
USE_TIMEOUT_S = 480  # two of the longest steps of apps/driver.mjs
# The signalling protocol that each application uses. guests.url_of() turns it into a URL.
APPS = {
    "video-chat": "peerjs",
    "react-chat": "peerjs",
    "editor": "y-webrtc",
    "torrent": "tracker",
    "simple-peer": "connect",
    "game": "y-webrtc",
}


def build() -> None:
    """Installs and bundles the applications. Needs the network, so call it before
    own_loopback()."""
    folder = npm.installed(SOURCES)
    subprocess.run(["node", "bundle.mjs"], cwd=folder, check=True, timeout=BUNDLE_TIMEOUT_S)


class Browser(npm.Program):
    """One Chromium that runs all applications."""

    def __init__(self) -> None:
        # Use the full browser, because apps that call each other by WebRTC fail in the headless
        # shell.
        chromium = shutil.which("chromium")
        assert chromium, "chromium is missing: make packages"
        super().__init__("node", "driver.mjs", chromium, cwd=npm.folder_of(SOURCES))
        assert self.hear(START_TIMEOUT_S), "the browser does not start"

    def use(self, app: str, servers: List[Any]) -> float:
        """Opens the application in one page per server, in turn. Servers are nodes or {kind:
        URL}. Returns the milliseconds until the pages showed what they should, and fails if they
        did not."""
        self.say(app=app, servers=[guests.url_of(APPS[app], server) for server in servers])
        heard = self.hear(USE_TIMEOUT_S)
        assert heard, f"{app}: the browser is silent"
        assert "ms" in heard, heard["failed"]
        return heard["ms"]
