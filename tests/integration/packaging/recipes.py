# SPDX-License-Identifier: Apache-2.0
"""Runs the manual's container recipes on a host of docker_hosts.py, exactly as they are printed."""

from __future__ import annotations

import json
import re
from typing import Any

from docker_hosts import Host
from harness import wait_until
from manual import example


def commands(name: str) -> list[str]:
    found = re.findall(r"^\$ ((?:.*\\\n)*.*)", example(name, "console"), re.M)
    assert found, name
    return found


def follow(host: Host, name: str) -> str:
    return host.do("\n".join(commands(name)), timeout_s=300)


def fetch(host: Host, url: str) -> Any:
    """Returns the JSON of a successful response, and otherwise an empty object."""
    status, body = host.get(url)
    return json.loads(body) if status == 200 else {}


def alive_ids(host: Host, node: str) -> set[str]:
    members = fetch(host, f"{node}/v1/members").get("members", [])
    return {member["id"] for member in members if member["state"] == "alive"}


def healthy(host: Host, node: str) -> dict[str, Any]:
    """Returns the healthy peers of the archetype `web`, by their IDs."""
    peers = fetch(host, f"{node}/discover?archetype=web&health=healthy").get("peers", [])
    return {peer["peer_id"]: peer for peer in peers}


def await_healthy(host: Host, node: str, count: int) -> set[str]:
    wait_until(lambda: len(healthy(host, node)) == count, 90, f"{count} instances are healthy")
    return set(healthy(host, node))


def token_ids(host: Host, aurora: str) -> set[str]:
    """Returns the tokens with the name `web`. `aurora` is a command line for an administrator."""
    output = host.do(f"{aurora} token list --json")
    assert output.startswith("{"), output
    tokens = json.loads(output)["tokens"]
    return {token["id"] for token in tokens if token.get("name") == "web"}
