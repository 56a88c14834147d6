# SPDX-License-Identifier: Apache-2.0
"""Builds the recipes for PeerJS, y-webrtc, Trystero and WebTorrent with Vite's defaults."""

from __future__ import annotations

import json
import tempfile
from pathlib import Path

import pytest

import manual
import npm
from harness import run
from recipe_lab import BUNDLERS, with_packages

pytestmark = pytest.mark.extended("needs Node.js and npm packages")

RECIPES = ["peerjs", "y-webrtc", "trystero-ws-relay", "trystero-torrent", "webtorrent"]
BUILD_TIMEOUT_S = 300


@pytest.mark.parametrize("version", [5, 6, 7, 8])
def test_vite_builds_every_recipe(version: int) -> None:
    """The configuration only lists the pages, and names the substitute for one package."""
    vite = npm.installed(BUNDLERS) / f"node_modules/vite{version}/bin/vite.js"
    packages = with_packages()
    with tempfile.TemporaryDirectory(dir=packages) as name:
        folder = Path(name)
        for recipe in RECIPES:
            (folder / f"{recipe}.js").write_text(manual.example(f"libraries-{recipe}"))
            (folder / f"{recipe}.html").write_text(
                f'<script type="module" src="{recipe}.js"></script>')
        config = {"build": {"rollupOptions": {"input": [f"{each}.html" for each in RECIPES]}},
                  "resolve": {"alias": {"@trystero-p2p/ws-relay": str(packages / "ws_relay.js")}}}
        (folder / "vite.config.mjs").write_text(f"export default {json.dumps(config)};")
        run("node", vite, "build", cwd=folder, timeout=BUILD_TIMEOUT_S)
        for recipe in RECIPES:
            (script,) = folder.glob(f"dist/assets/{recipe}-*.js")
            assert "discovery.example.net" in script.read_text()
