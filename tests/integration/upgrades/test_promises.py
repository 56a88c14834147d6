# SPDX-License-Identifier: Apache-2.0
"""Checks that released routes, messages, fields, options, metrics, events and names still exist.

tests/promises/released.json lists them, as collected by tests/promises/take. Additions are free. If
something is missing or changes its meaning, users' programs break: keep the old form beside the new
one.
"""

import copy
import json
import pathlib
import shutil
import sys

import pytest

from harness import ended, run
from releases import RELEASES

ROOT = pathlib.Path(__file__).resolve().parents[3]
PROMISES = ROOT / "tests" / "promises"
sys.path.append(str(PROMISES))

import exports  # noqa: E402  (needs the path above)
import offer  # noqa: E402
import shape  # noqa: E402
import tables  # noqa: E402


@pytest.fixture
def promised() -> shape.Offer:
    """Returns released.json, with the release's tables of routes and messages as `tables`."""
    return dict(json.loads((PROMISES / "released.json").read_text(encoding="utf-8")))


@pytest.fixture(scope="module")
def offered(tmp_path_factory: pytest.TempPathFactory) -> shape.Offer:
    """Uses every route, message and tool of this build, and returns what they responded."""
    return offer.take(ROOT, tmp_path_factory.mktemp("offer"))


def test_all_that_was_released_is_still_there(promised: shape.Offer, offered: shape.Offer) -> None:
    del promised["tables"], promised["web"]
    lines = shape.broken(promised, offered)
    if lines:
        pytest.fail("\n".join(["broken since the release:", *lines]), pytrace=False)


def test_every_current_route_message_and_tool_works_on_real_nodes(offered: shape.Offer) -> None:
    paths = tables.sources(ROOT)
    current = tables.take(paths, lambda path: (ROOT / path).read_text(encoding="utf-8"))
    assert tables.uncovered(current, offered) == [], "add a scenario in tests/promises"


@pytest.mark.extended("needs Node.js")
def test_the_web_client_exports_all_that_was_released(promised: shape.Offer) -> None:
    assert shape.broken(promised["web"], exports.web()) == []


def test_every_released_route_message_and_tool_is_promised(promised: shape.Offer) -> None:
    assert tables.uncovered(promised["tables"], promised) == []
    listed = promised["routes"]["GET /v1"]["routes"]
    assert set(promised["tables"]["routes"]) == {*listed, "GET /v1", "GET /"}


def test_the_tables_are_those_of_the_latest_release(promised: shape.Offer) -> None:
    commit = RELEASES[-1].commit
    if not shutil.which("git") or ended("git", "cat-file", "-e", commit, cwd=ROOT).returncode != 0:
        pytest.skip("releases are read from the git history, and this tree has none")
    paths = run("git", "ls-tree", "-r", "--name-only", commit, cwd=ROOT).splitlines()
    released = tables.take(paths, lambda path: run("git", "show", f"{commit}:{path}", cwd=ROOT))
    assert promised["tables"] == released


def test_a_route_message_or_tool_without_a_promise_is_reported(promised: shape.Offer) -> None:
    del promised["routes"]["GET /ready?once"]
    del promised["routes"]["DELETE /v1/members/n1"]  # its error responses do not count
    del promised["routes"]["POST /mcp/ada, tools/call set_status"]
    del promised["websockets"]["/v1/connect"]["sent"]["confirm"]
    del promised["websockets"]["/v1/connect"]["received"]["stop"]
    assert tables.uncovered(promised["tables"], promised) == [
        "route GET /ready",
        "route DELETE /v1/members/{name}",
        "request confirm",
        "message stop",
        "MCP tool set_status",
    ]


def test_removals_and_changes_are_reported_and_additions_are_not(promised: shape.Offer) -> None:
    del promised["tables"]
    later = copy.deepcopy(promised)
    received = later["websockets"]["/v1/connect"]["received"]
    tools = later["routes"]["POST /mcp, tools/list"]["tools"]
    later["routes"]["GET /v2"] = {"status": "200"}
    received["sent"][".new"] = tools["ask"]["arguments"]["new"] = "string"
    received["new"] = {".type": "'new'"}
    assert shape.broken(promised, later) == []

    del later["routes"]["GET /v1/ice"], received["move"], received["sent"][".to"]
    received["job"][".job"] = "string"
    tools["ask"]["required"] = "new|task|to"
    assert shape.broken(promised, later) == [
        "routes > GET /v1/ice: has disappeared",
        "routes > POST /mcp, tools/list > tools > ask > required: was task|to, is new|task|to",
        "websockets > /v1/connect > received > job > .job: was integer, is string",
        "websockets > /v1/connect > received > move: has disappeared",
        "websockets > /v1/connect > received > sent > .to: has disappeared",
    ]
