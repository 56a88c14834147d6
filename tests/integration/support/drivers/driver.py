#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Python clients that carry out commands from a test, which are lines of JSON.

The answer to a command has the same `id`: {"id": 1, "value": ...}, or `error` instead.

    {"id": 1, "order": "create", "client": "a", "options": {"endpoints": ["http://..."]}}
    {"id": 2, "order": "call", "client": "a", "name": "send", "words": ["b", "hello"]}
    {"id": 3, "order": "on", "client": "a", "name": "message"}
    {"id": 4, "order": "watch", "client": "a", "words": ["printer"]}
    {"id": 5, "order": "join", "client": "a", "name": "room-7"}
    {"id": 6, "order": "loop", "client": "a", "name": "messages"}
    {"id": 7, "order": "follow", "client": "a", "name": "printer"}
    {"id": 8, "order": "answer", "client": "a"}
    {"id": 9, "order": "end"}

Events are reported as {"client": "a", "event": "message", "data": ["b", "hello"]}. driver.mjs
does the same with the JavaScript client; both use the Python client's names and units.
"""

from __future__ import annotations

import asyncio
import functools
import json
import os
import pathlib
import pickle
import random
import sys
import threading
from typing import Any, Callable, Dict

import aurora_p2p
from aurora_p2p import AsyncAuroraP2PClient, AuroraError, AuroraP2PClient, PeerInfo, Response

Order = Dict[str, Any]

# The JavaScript client's error codes that correspond to the Python client's exceptions.
CODES = {
    aurora_p2p.AuroraArgumentError: "invalid",
    aurora_p2p.AuroraProtocolError: "nonsense",
    aurora_p2p.AuroraRefused: "refused",
    aurora_p2p.AuroraStopped: "aborted",
    aurora_p2p.AuroraTimeout: "timeout",
    aurora_p2p.base.errors.NodeTooOld: "unsupported",
    aurora_p2p.transport.nodes.NodeDown: "nonsense",
}

clients: Dict[str, AuroraP2PClient] = {}
saying = threading.Lock()


def say(**what: Any) -> None:
    with saying:
        print(json.dumps(what, default=vars), flush=True)


def tell(order: Order, event: str, *data: Any) -> None:
    say(client=order["client"], event=event, data=data)


def aside(work: Callable[..., Any], *arguments: Any) -> None:
    threading.Thread(target=work, args=arguments, daemon=True).start()


def create(order: Order) -> str:
    always: Order = {"auto_register": False, "verify": os.environ["AUTHORITY"]}
    client = AuroraP2PClient(**always, **order["options"])
    clients[order["client"]] = client
    return str(client.peer_id)


def call(order: Order) -> Any:
    found = getattr(clients[order["client"]], order["name"])
    return found(*order["words"], **order["options"]) if callable(found) else found


def listen(order: Order) -> None:
    add = getattr(clients[order["client"]], order["order"])
    add(order["name"], functools.partial(tell, order, order["name"]))


def loop(order: Order) -> None:
    told = getattr(clients[order["client"]], order["name"])()

    def read() -> None:
        for data in told:
            tell(order, order["name"], *data)
        tell(order, "end of loop")

    aside(read)


def answer(order: Order) -> None:
    """Makes the client a worker that echoes each job's data, with its sender or HTTP headers.
    Client.work() in ../drivers.py describes jobs that ask for other answers."""

    def work(data: Any, job: Any) -> Any:
        if data == "wait":
            tell(order, "job", data)
            threading.Event().wait()
        if isinstance(data, dict) and "read" in data:
            return pathlib.Path(data["read"]).read_text(encoding="utf-8")
        if data == "long":
            return "ü" * 2_000_000
        if isinstance(data, dict) and "body" in data:
            body = data["body"]
            return Response(bytes(body) if isinstance(body, list) else body, *data["more"])
        if not job.headers:
            return [job.sender, data]
        return Response([job.headers, data], 201, {"Mcp-Session-Id": "s1"})

    clients[order["client"]].answer(work)


def watch(order: Order) -> None:
    events = clients[order["client"]].watch(*order["words"], **order["options"])

    def read() -> None:
        for event in events:
            tell(order, event.kind, event.peer_id, *filter(None, [event.reason]))

    aside(read)


def follow(order: Order) -> None:
    """Starts a watch whose callbacks are coroutine functions that take a random time."""

    async def run() -> None:
        client = AsyncAuroraP2PClient(clients[order["client"]].discovery_url, auto_register=False)
        for event in ("up", "update", "down"):
            client.on(f"peer_{event}", functools.partial(hear, event))
        await client.start_watch(order["name"])
        await asyncio.Event().wait()

    async def hear(event: str, peer: PeerInfo, *_reason: str) -> None:
        await asyncio.sleep(random.random() / 50)
        tell(order, event, peer.peer_id, peer.metadata)

    aside(asyncio.run, run())


def explained(error: Exception) -> Dict[str, Any]:
    if not isinstance(error, AuroraError):
        return {"code": "fault", "field": None, "status": None, "message": repr(error)}
    # Errors must survive pickling, so that a worker process can send them to its parent.
    error = pickle.loads(pickle.dumps(error))
    code = CODES.get(type(error), "unreachable")
    name = str(error).partition(":")[0].replace("discovery_url", "endpoints")
    field = name if code == "invalid" else None
    status = getattr(error, "status", None)
    return {"code": code, "field": field, "status": status, "message": str(error)}


def obey(order: Order) -> None:
    orders = {"create": create, "call": call, "on": listen, "once": listen, "join": listen,
              "loop": loop, "watch": watch, "follow": follow, "answer": answer}  # fmt: skip
    try:
        say(id=order["id"], value=orders[order["order"]](order))
    except Exception as error:
        say(id=order["id"], error=explained(error))


def main() -> None:
    for line in sys.stdin:
        order: Order = {"words": [], "options": {}, **json.loads(line)}
        if order["order"] == "end":
            raise RuntimeError("as it was told")
        aside(obey, order)


if __name__ == "__main__":
    main()
