# SPDX-License-Identifier: Apache-2.0
"""Reads a release's own tables of routes and WebSocket messages from its source, and
finds what the promises do not cover."""

from __future__ import annotations

import pathlib
import re
from typing import Callable, Dict, List

from shape import Offer

Tables = Dict[str, List[str]]

ROUTE = re.compile(r'^    (?:X|ROUTE)\(CAN_(\w+)[^"]*"([^"]*)"', re.M)
# A row of struct connect_type: the type of a request, and of its response, if any.
REQUEST = re.compile(r'^    \{"([\w-]+)", \w+, (?:"([\w-]+)"|NULL), \w+[,}]', re.M)
TYPE_WRITTEN = re.compile(r'writer_put_string\(&json, "type",([^;]*);|\\"type\\":\\("\w+)\\"')
# Types that /v1/connect passes on from watches and groups, whose code has no table of them.
PASSED_ON = ["snapshot", "resumed", "up", "update", "down", "home", "keep-alive", "missed"]
REQUEST_LINE = re.compile(r"(?:[a-z]+ )?([A-Z]+ [^ ?]+?),?(?:[ ?]|$)")

# Routes that have no successful response in released.json, and why. Their errors are promised.
ONLY_ERRORS = {
    "GET /peerjs/peers": "always refuses",
    "GET /install": "succeeds only in the static build",
    "GET /install/programs": "succeeds only in the static build",
    "POST /v1/accept": "is encrypted; the scenario `invitations` calls it through `aurora accept`",
}


def sources(root: pathlib.Path) -> List[str]:
    """Returns the paths of a working tree's source files that may have tables."""
    return [str(path.relative_to(root)) for top in ("node", "addons")
            for path in (root / top).rglob("*.[ch]")]  # fmt: skip


def take(paths: List[str], read: Callable[[str], str]) -> Tables:
    """`paths` lists a release's source files, and `read` returns the text of one."""

    def source(ending: str) -> str:  # the folders above differ between releases
        pattern = rf"(addons/\w+/)?node\b.*{ending}"
        return "".join(read(path) for path in sorted(paths) if re.fullmatch(pattern, path))

    requests = REQUEST.findall(source(r"/connect_\w+\.c"))
    written = TYPE_WRITTEN.findall(source(r"/connect(_ask|_work|_moving|_messages)?\.c"))
    routes = ROUTE.findall(source(r"(/app/routes\.h|_addon\.c)"))
    others = re.findall(r'"([\w-]+)"', " ".join(f'{one}{other}"' for one, other in written))
    return {
        "routes": [" ".join(route) for route in routes],
        "requests": [request for request, _ in requests],
        "messages": sorted({*(response for _, response in requests), *others, *PASSED_ON} - {""}),
    }


def pattern_of(route: str) -> str:
    """Returns a regular expression for the requests of a route, such as `GET /v1/peers/{id}`."""
    pattern = re.escape(route).replace(r"/\{path\}", "/.*")
    return re.sub(r"\\\{.*?\\\}", "[^/]+", pattern)


def statuses(route: str, promised: Offer) -> List[int]:
    """Returns the statuses of all promised responses of a route."""
    pattern = pattern_of(route)
    return [
        int(response["status"])
        for request, response in {**promised["answers"], **promised["routes"]}.items()
        if re.fullmatch(pattern, REQUEST_LINE.findall(request)[0])
    ]


def uncovered(tables: Tables, promised: Offer) -> List[str]:
    """Returns a line for each route, message or MCP tool of the release that nothing promises."""
    lines = [f"scenario {name}: {outcome}" for name, outcome in promised["scenarios"].items()
             if outcome != "completed"]  # fmt: skip
    for route in tables["routes"]:
        if not any(status < 300 or route in ONLY_ERRORS for status in statuses(route, promised)):
            lines.append(f"route {route}")
    connect = promised["websockets"]["/v1/connect"]
    received = {title.partition(",")[0] for title in connect["received"]}
    lines += [f"request {name}" for name in tables["requests"] if name not in connect["sent"]]
    lines += [f"message {name}" for name in tables["messages"] if name not in received]
    tools = promised["routes"]["POST /mcp/ada, tools/list"]["tools"]
    return lines + [f"MCP tool {name}" for name in tools
                    if f"POST /mcp/ada, tools/call {name}" not in promised["routes"]]  # fmt: skip
