# SPDX-License-Identifier: Apache-2.0
"""Checks that released routes, messages, fields, options, metrics, events and names still exist.

tests/promises/released.json lists them, as collected by tests/promises/take. Additions are free. A
documented name may disappear or change its result only if an upgrade step of CHANGES.md names it.
"""

import copy
import functools
import json
import pathlib
import shutil
import sys
import tempfile

import pytest

import upgrade_steps
from harness import ended, run
from releases import PREVIOUS, unpack

ROOT = pathlib.Path(__file__).resolve().parents[3]
PROMISES = ROOT / "tests" / "promises"
sys.path.append(str(PROMISES))

import exports  # noqa: E402  (needs the path above)
import offer  # noqa: E402
import permitted  # noqa: E402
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


def require_history() -> None:
    words = ("git", "cat-file", "-e", PREVIOUS.commit)
    if not shutil.which("git") or ended(*words, cwd=ROOT).returncode != 0:
        pytest.skip("releases are read from the git history, and this tree has none")


@functools.lru_cache(maxsize=None)
def released_manual() -> str:
    require_history()
    with tempfile.TemporaryDirectory() as folder:
        unpack(PREVIOUS, pathlib.Path(folder))
        return permitted.code_of_manual(pathlib.Path(folder))


def assert_permitted(differences: list[shape.Difference], routes: list[str]) -> None:
    if lines := permitted.violations(differences, routes, upgrade_steps.read(), released_manual):
        pytest.fail("\n".join([f"changed since {PREVIOUS.version}:", *lines]), pytrace=False)


def test_all_that_was_released_is_still_there(promised: shape.Offer, offered: shape.Offer) -> None:
    routes = promised.pop("tables")["routes"]
    del promised["web"]
    assert_permitted(shape.broken(promised, offered), routes)


def test_every_current_route_message_and_tool_works_on_real_nodes(offered: shape.Offer) -> None:
    paths = tables.sources(ROOT)
    current = tables.take(paths, lambda path: (ROOT / path).read_text(encoding="utf-8"))
    assert tables.uncovered(current, offered) == [], "add a scenario in tests/promises"


@pytest.mark.extended("needs Node.js")
def test_the_web_client_exports_all_that_was_released(promised: shape.Offer) -> None:
    assert_permitted(shape.broken(promised["web"], exports.web()), [])


def test_every_released_route_message_and_tool_is_promised(promised: shape.Offer) -> None:
    assert tables.uncovered(promised["tables"], promised) == []
    listed = promised["routes"]["GET /v1"]["routes"]
    assert set(promised["tables"]["routes"]) == {*listed, "GET /v1", "GET /"}


def test_the_tables_are_those_of_the_latest_release(promised: shape.Offer) -> None:
    require_history()
    commit = PREVIOUS.commit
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
    assert list(map(str, shape.broken(promised, later))) == [
        "routes > GET /v1/ice: has disappeared",
        "routes > POST /mcp, tools/list > tools > ask > required: was task|to, is new|task|to",
        "websockets > /v1/connect > received > job > .job: was integer, is string",
        "websockets > /v1/connect > received > move: has disappeared",
        "websockets > /v1/connect > received > sent > .to: has disappeared",
    ]


def test_names_in_a_map_are_data_but_its_values_are_promised() -> None:
    def broken(services: object) -> list[str]:
        before, after = ({"routes": {"GET /v1/catalog/services": {"body": shape.fields(body)}}}
                         for body in ({"web": ["v2"], "v2": ["web"]}, services))  # fmt: skip
        return [one.path[-1] for one in shape.broken(before, after)]

    assert broken({"web": ["v2"]}) == []
    assert broken({"web": [2]}) == [".*[]"]
    assert broken({"web": ["v2"], "v2": "web"}) == [".*"]
    assert broken({}) == [".*", ".*[]"]


# --- Which differences are permitted ---

STEP = "### Upgrade steps\n\n- **Change this.** Replace\n  `{}`.\n"
OLDER = f"## {PREVIOUS.version} (2027-01-04)\n"
CLIENT = "python > aurora_p2p > AuroraP2PClient > members"


def violations(promised: shape.Offer, where: str, changelog: str) -> list[str]:
    """Removes a promise and the fields or series below it. `PATH = VALUE` changes it instead."""
    place, _, value = where.partition(" = ")
    *owners, key = place.split(" > ")
    routes = promised["tables"]["routes"]
    before = {owners[0]: {**promised, **promised["web"]}[owners[0]]}
    later = copy.deepcopy(before)
    owner = functools.reduce(dict.__getitem__, owners, later)
    for name in [key, *(name for name in owner if name.startswith((f"{key}[]", f"{key}{{")))]:
        del owner[name]
    if value:
        owner[key] = value
        owner.pop("body", None)  # of a response with another status
    steps = upgrade_steps.parse(changelog)
    return permitted.violations(shape.broken(before, later), routes, steps, released_manual)


@pytest.mark.parametrize("where, name, similar", [
    ("aurora-node > options > --ttl", "aurora-node --ttl 5", "--ttl-max"),
    ("aurora-node > options > --access = write", "--access=open", "access"),
    ("aurora > commands > run", "aurora run", "aurora run --port"),
    ("aurora > calls > why nobody > exit status = 0", "aurora why", "exit status"),
    ("metrics > aurora_members", "aurora_members", "aurora_members_total"),
    ('metrics > aurora_members{state="dead"}', 'aurora_members{state="dead"}', "state"),
    ("routes > DELETE /v1/members/n1", "DELETE /v1/members/{name}", "/v1/members"),
    ("routes > GET /ready?once > status = 400", "?once", "status"),
    ("answers > GET /discover > body > .peers", "peers", "aurora peers"),
    ("answers > GET /prod/health", "/prod/health", "/health"),
    ("websockets > /peerjs > sent > HEARTBEAT", "HEARTBEAT", "heartbeat"),
    ("log > events > member.dead > level = debug", "member.dead", "level"),
    (f"{CLIENT} > discover", "client.discover()", "AuroraP2PClient"),
    ("aurora.d.ts > Room > members", "Room.members", "Room"),
    ("package.json > ./aurora_wasm_client.js", "aurora_wasm_client.js", "aurora.js"),
])  # fmt: skip
def test_documented_name_may_differ_only_with_its_upgrade_step(
    promised: shape.Offer, where: str, name: str, similar: str
) -> None:
    assert violations(promised, where, STEP.format(name) + OLDER) == []
    (line,) = violations(promised, where, STEP.format(similar) + OLDER)
    assert line.startswith(where.partition(" = ")[0])


@pytest.mark.parametrize("changelog", [
    OLDER + STEP, STEP.replace("`", "") + OLDER, STEP.replace("Upgrade steps", "Fixes") + OLDER,
    f"### Upgrade steps\n\n### Fixes\n\n- `{{}}`\n{OLDER}",
], ids=["older release", "no backticks", "other section", "next section"])  # fmt: skip
def test_only_a_new_upgrade_step_counts(promised: shape.Offer, changelog: str) -> None:
    assert violations(promised, "aurora-node > options > --ttl", changelog.format("--ttl"))


def test_undocumented_name_needs_no_upgrade_step(promised: shape.Offer) -> None:
    promised["aurora-node"]["options"]["--never-documented"] = ""
    assert violations(promised, "aurora-node > options > --never-documented", OLDER) == []
