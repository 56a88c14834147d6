# SPDX-License-Identifier: Apache-2.0
"""The page /sim runs the same simulator in WebAssembly as the one built here, and describes events
correctly. test_browser.py tests it in a browser."""

import pathlib
import subprocess

import pytest

from harness import BUILD

pytestmark = pytest.mark.extended("needs Node.js")

ROOT = pathlib.Path(__file__).resolve().parents[3]
TESTS = ROOT / "tests" / "sim" / "web"
TIMEOUT_S = 60


def printed(*command: object) -> str:
    words = [str(word) for word in command]
    done = subprocess.run(words, capture_output=True, text=True, timeout=TIMEOUT_S, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


@pytest.mark.parametrize(
    "address",
    [
        "#seed=7&do=500r12.1500k7",
        "#seed=8&do=500l200.1000d300.2000c20.3000r3.9000h0.10000k1.12000s1",
    ],
)
def test_a_page_has_the_same_worlds_as_a_native_build(address: str):
    native = printed(BUILD / "aurora-sim", "replay", address, "--minutes", "0.25")
    page = printed("node", TESTS / "replay.mjs", address, "15000")
    assert f"trace {page}" in native, "nodes do something else than before: `make simulator`"


def test_a_trace_of_what_a_page_showed_tells_why(tmp_path: pathlib.Path):
    trace = tmp_path / "trace.txt"
    printed(BUILD / "aurora-sim", "replay", "http://n0/sim#seed=7&do=500k7", "--trace", trace)
    assert "7" in printed(BUILD / "aurora-sim", "why", trace, "13", "7")


@pytest.mark.parametrize(
    ("address", "complaint"),
    [
        ("#do=5k7", "the URL has no seed"),
        ("#seed=0&do=", "the URL has no seed"),
        ("#seed=7&do=5k7.5x5", "the URL contains an invalid action: '5x5'"),
        ("#seed=7&do=9k7.5k6", "the URL contains an invalid action: '5k6'"),
    ],
)
def test_a_damaged_address_is_refused(address: str, complaint: str):
    command = [str(BUILD / "aurora-sim"), "replay", address]
    done = subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT_S, check=False)
    assert done.returncode == 1 and complaint in done.stderr, done.stderr


def test_what_needs_no_browser():
    printed("node", "--test", TESTS / "story.test.mjs")
