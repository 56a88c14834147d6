# SPDX-License-Identifier: Apache-2.0
"""Uses the web client's package, unchanged, in pages built with common bundlers and in a Node.js
service."""

import pathlib
import shutil
import subprocess

import pytest

import harness
import npm
import pages
from harness import wait_until

pytestmark = pytest.mark.extended("needs a browser")

SOURCES = pathlib.Path(__file__).resolve().parent / "bundlers"
BUILD_TIMEOUT_S = 180  # the first run also compiles esbuild
PAGE_TIMEOUT_S = 90  # includes the start of Chromium


@pytest.fixture(scope="module")
def project():
    """Makes a project in which the package is installed."""
    folder = npm.installed(SOURCES)
    library = folder / "node_modules" / "aurora-p2p"
    shutil.copytree(harness.BUILD / "web", library, dirs_exist_ok=True)
    return folder


def is_registered(node, peer_id):
    return lambda: peer_id in node.peers()


@pytest.mark.parametrize("bundler", ["esbuild", "vite", "webpack"])
@pytest.mark.release_check("runs three bundlers")
def test_a_page_that_is_built(node, project, tmp_path, bundler):
    built = harness.ended("node", "build.mjs", bundler, tmp_path, cwd=project,
                          timeout=BUILD_TIMEOUT_S)  # fmt: skip
    assert built.returncode == 0 and "warning" not in built.stderr.lower(), built
    if not (tmp_path / "index.html").exists():
        (tmp_path / "index.html").write_text('<script type="module" src="main.js"></script>')
    with pages.served(tmp_path) as url:
        with pages.shown(f"{url}/index.html?{node.url('')}|{bundler}", tmp_path):
            wait_until(is_registered(node, bundler), PAGE_TIMEOUT_S, "the page is a peer")


def test_a_service(cluster, project):
    node = cluster.add("n0")
    service = subprocess.Popen(
        ["node", "service.mjs", node.url(""), "service"], cwd=project, text=True,
        stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
    )
    assert service.stdout.readline() == "ready\n"
    assert is_registered(node, "service")()
    _, error = service.communicate("end\n", timeout=10)
    assert (service.returncode, error) == (0, "")
    assert node.peers() == {}
