# SPDX-License-Identifier: Apache-2.0
"""Collects the interface of three running nodes: routes, event stream, metrics and command line."""

from __future__ import annotations

import contextlib
import json
import os
import pathlib
import re
import signal
import socket
import subprocess
import threading
from typing import Any, Callable, Dict, Iterator, Tuple

from harness import AURORA, Cluster, Node, wait_until
from programs import call, options, text_of
from python_stage import Server
from shape import Offer, either, fields, parts

VECTORS = pathlib.Path(__file__).resolve().parents[1] / "vectors"
# The overridden zone gives the status a warning.
OPTIONS = "--probe-interval 0.2 --suspicion-min 1 --orphan-grace 0.5 --zone a --zone hall".split()
# Extra headers for the lines of REQUESTS that start with one of these words. Lines that start with
# `token` send the token of the last lease.
ASKS_WITH = {
    "page": {"Accept": "text/html"},
    "json": {"Accept": "application/json"},
    "wrong": {"Authorization": "Bearer wrong"},
    "text": {"Content-Type": "text/csv"},
}
REQUEST = re.compile(r"^(?:([a-z]+) )?([A-Z]+) (\S+) ?(.*)$")
REQUESTS = """
GET /health
GET /dev/health
GET /staging/health
GET /prod/health
page GET /
json GET /
GET /demo
GET /clients/web/aurora.js
GET /clients/web/aurora.d.ts
GET /v1
POST /register {"peer_id":"a","port":1,"archetypes":["x"],"metadata":{"k":"v"},"ttl_seconds":60}
POST /register {"peer_id":"b","port":"2","ip":"192.0.2.1","archetypes":null,"metadata":null}
POST /register {"peer_id":"c"}
text POST /register {"peer_id":"c","port":1}
POST /heartbeat {"peer_id":"a"}
POST /heartbeat {"peer_id":"nobody"}
GET /discover
GET /discover?archetype=x&meta.k=v&exclude=b&limit=9&reputation=true&unknown=1
GET /discover?limit=1
GET /v1/peers?archetype=x&meta.k=v&exclude=b
GET /v1/peers?limit=1&sort=-registered_at
GET /v1/peers?sort=registered_at
GET /v1/peers?sort=peer_id
GET /v1/peers?unknown=1
POST /v1/peers {"peer_id":"d","port":1,"address":"192.0.2.1","archetypes":["x"],"ttl_seconds":60}
POST /v1/peers {"peer_id":"d","port":1}
GET /v1/peers/d
GET /v1/peers/nobody
POST /v1/peers/d/heartbeat
wrong POST /v1/peers/d/heartbeat
token POST /v1/peers/d/heartbeat
PUT /v1/peers/d
PUT /v1/peers
PUT /discover
OPTIONS /register
GET /v1/members
GET /v1/status
token DELETE /v1/peers/d
GET /v1/why/a
GET /v1/why/n1
GET /v1/why/nobody
GET /metrics
GET /nowhere
"""
LISTS = ("Allow", "Access-Control-Allow-Methods", "Access-Control-Allow-Headers")
OTHERS = ("Aurora-Peer", "ETag", "Mcp-Session-Id", "Retry-After", "X-Aurora-Converged",
          "X-Aurora-Truncated", "X-Aurora-View")  # fmt: skip

# Arguments for `aurora`, one call per line. $AURORA_NODE and $AURORA_DATA are set.
CALLS = """
--version
members
--json members
--json peers --archetype x --meta k=v --exclude b --limit 9 --sort peer_id
--json register cli --archetype x --address 192.0.2.1 --port 1 --metadata {"k":"v"} --ttl 60
heartbeat cli
heartbeat cli --token wrong
deregister nobody --token wrong
--json status --timeout 5
--json why a
peers
why a
why nobody
key new
join PEER
frob
--node BUSY members
--node CLOSED members
"""


def answer_of(got: Any, describe: Callable[[Any], Offer] = fields) -> Offer:
    """Returns a response's status and headers, and the field types of its body if that is JSON, or
    else its Content-Type."""
    kind = got.headers.get("Content-Type", "none").partition(";")[0]
    headers = {name: "there" for name in OTHERS if name in got.headers}
    for name in LISTS:
        values = re.split(", *", got.headers.get(name, ""))
        headers.update({f"{name}: {value}": "there" for value in values if value})
    told = {"body": describe(got.json())} if kind == "application/json" else {"kind": kind}
    return parts(status=str(got.status_code), headers=headers, **told)


def signed(node: Node) -> Offer:
    """Registers a peer that signs for itself, with the signature from a test vector."""
    vectors = json.loads((VECTORS / "peers.json").read_text(encoding="utf-8"))
    peer = next(each for each in vectors["peers"] if each["name"] == "plain")
    text = json.dumps(
        {
            **{key: peer["fields"][key] for key in ("peer_id", "address", "port", "archetypes")},
            "metadata": json.loads(peer["fields"]["metadata"]),
            "ttl_seconds": peer["fields"]["ttl_s"],
            "peer_version": int(peer["fields"]["peer_version"]),
            "signature": peer["signature"],
        },
        separators=(",", ":"),  # the signature covers the exact text of the metadata
    )
    wrong = text.replace('"port":0', '"port":1')
    names = {"": text, ", once more": text, ", but another port": wrong}
    return {
        f"POST /v1/peers, signed{name}": answer_of(
            node.session.post(node.url("/v1/peers"), data=body, timeout=10)
        )
        for name, body in names.items()
    }


def answers(node: Node) -> Offer:
    found = signed(node)
    token = ""
    for line in REQUESTS.strip().splitlines():
        ((asks_with, method, path, body),) = REQUEST.findall(line)
        headers = {"Accept": "*/*", "Content-Type": "application/json"}
        headers.update(ASKS_WITH.get(asks_with, {}))
        if asks_with == "token":
            headers["Authorization"] = f"Bearer {token}"
        got = node.session.request(
            method, node.url(path), data=body or None, headers=headers, timeout=10
        )
        found[line] = answer_of(got)
        if ".lease_token" in found[line].get("body", ()):
            token = got.json()["lease_token"]
    return found


def control(node: Node) -> Dict[str, str]:
    """Returns the fields of the answer from the control socket."""
    with socket.socket(socket.AF_UNIX) as link:
        link.connect(str(node.data / "control.sock"))
        link.sendall(b'{"command":"status"}\n')
        return fields(json.loads(link.makefile().readline()))


# --- Events in the stream ---


def events(node: Node, last_id: str = "") -> Iterator[Tuple[str, Any, str]]:
    """Yields (name, data, last event id) until no event arrives for a while."""
    got = node.session.get(
        node.url("/v1/watch?archetype=x"),
        headers={"Last-Event-ID": last_id} if last_id else {},
        stream=True,
        timeout=8,
    )
    name, data = "", ""
    with got, contextlib.suppress(OSError):
        for line in got.iter_lines(chunk_size=1, decode_unicode=True):
            field, _, value = line.partition(": ")
            name = value if field == "event" else name
            data = value if field == "data" else data
            last_id = value if field == "id" else last_id
            if not line and name:
                yield name, json.loads(data), last_id
                name = ""


def until(stream: Iterator[Tuple[str, Any, str]], last: str, found: Offer) -> str:
    """Collects the fields of each event up to one named `last`. Returns the last event id."""
    for name, data, last_id in stream:
        title = " ".join([name, *(data[key] for key in ("reason", "status") if key in data)])
        shape = found.setdefault(title, {})
        for path, kind in fields(data).items():
            shape[path] = either(shape.get(path, ""), kind)
        if title == last:
            return last_id
    return ""


def watched(node: Node, other: Node, dying: Node) -> Offer:
    """Collects the events when peers come, change and go, and when a node with a peer dies."""
    found: Offer = {}
    stream = events(node)
    until(stream, "snapshot new", found)
    for peer, archetypes in (("w1", ["x"]), ("w1", ["x", "y"]), ("w1", ["y"]), ("w2", ["x"])):
        node.register(peer, archetypes)
    node.session.delete(node.url("/v1/peers/w2"), timeout=5)
    last_id = until(stream, "down left", found)
    until(events(other, last_id), "snapshot other-node", found)
    dying.register("w3", ["x"])
    until(stream, "up", found)
    dying.kill()
    until(stream, "down home-dead", found)
    until(events(node, last_id), "resumed", found)
    return found


# --- Metrics and their types ---


def metrics(node: Node) -> Dict[str, str]:
    """Returns the type of each metric, and of each series with its labels. Labels that differ
    between nodes are left empty."""
    text = node.get("/metrics").text
    kinds = dict(re.findall(r"^# TYPE (\S+) (\S+)$", text, re.M))
    found = dict(kinds)
    for series, name in re.findall(r"^((\w+)\{[^}]*\}) ", text, re.M):
        if name == "aurora_info":
            series = re.sub(r'"[^"]*"', '""', series)
        found[series] = kinds.get(name) or kinds.get(name.rpartition("_")[0], "none")
    return found


# --- Results of `aurora` commands ---


def watch_command(environment: Dict[str, str]) -> Offer:
    """Runs `aurora watch` until it prints a line. Returns its exit status and the line's fields."""
    words = ["--json", "watch", "--archetype", "x", "--meta", "k=v", "--exclude", "b"]
    with subprocess.Popen([str(AURORA), *words], env=environment, stdout=subprocess.PIPE) as run:
        assert run.stdout is not None
        too_late = threading.Timer(10, run.kill)
        too_late.start()
        line = run.stdout.readline()
        run.send_signal(signal.SIGINT)
        status = run.wait()
        too_late.cancel()
    return {"exit status": str(status), "prints": fields(json.loads(line or "null"))}


def too_busy(connection: socket.socket, _: Any) -> None:
    connection.recv(65536)
    connection.sendall(b"HTTP/1.1 503 Not Now\r\nContent-Length: 2\r\n\r\n{}")


def command_line(node: Node, peer: Node) -> Offer:
    environment = {**os.environ, "AURORA_NODE": node.url(""), "AURORA_DATA": str(node.data)}
    busy = Server(too_busy)
    calls = {}
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))  # reserves a port, but never listens
        stand_for = {"BUSY": busy.url, "PEER": peer.gossip,
                     "CLOSED": f"http://127.0.0.1:{closed.getsockname()[1]}"}  # fmt: skip
        for line in CALLS.strip().splitlines():
            words = [stand_for.get(word, word) for word in line.split()]
            calls[line] = call(AURORA, words, environment)
    busy.close()
    calls["--json watch"] = watch_command(environment)
    calls["leave"] = call(AURORA, ["leave"], environment)
    usage = text_of(AURORA, "--help")
    commands = {
        name: dict.fromkeys(options(text_of(AURORA, "help", name)), "explained")
        for name in re.findall(r"^  ([a-z]+)  +[A-Z]", usage, re.M)
    }
    return {"calls": calls, "options": options(usage), "commands": commands}


# --- Collecting the results of a whole cluster ---


def take(folder: pathlib.Path) -> Offer:
    folder.mkdir()
    cluster = Cluster(folder, OPTIONS)
    try:
        node, other, dying = cluster.start(3)
        wait_until(
            lambda: all(
                each["rtt_ms"] is not None for each in node.get("/v1/members").json()["members"]
            ),
            10,
            "all members are measured",
        )
        ports = fields(json.loads((node.data / "ports.json").read_text(encoding="utf-8")))
        return {
            "ports.json": ports,
            "control.sock": control(node),
            "answers": answers(node),
            "watch": watched(node, other, dying),
            "metrics": metrics(node),
            "aurora": command_line(node, other),
        }
    finally:
        cluster.close()
