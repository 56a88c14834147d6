# SPDX-License-Identifier: Apache-2.0
"""Runs Python and JavaScript clients in separate programs (drivers/). Tests control both with
the names and units of the Python client."""

from __future__ import annotations

import itertools
import json
import os
import pathlib
import sys
import urllib.parse
from typing import Any, Callable, Dict, List, Mapping, Optional, Sequence, Tuple

from dialogue import Program
from harness import BUILD, Node, wait_until
from python_stage import CLIENT

FOLDER = pathlib.Path(__file__).resolve().parent / "drivers"
COMMANDS = {
    "python": [sys.executable, "-W", "error", "-W", "ignore:::requests", FOLDER / "driver.py"],
    "web": ["node", "--no-warnings", FOLDER / "driver.mjs"],
}
ANSWER_TIMEOUT_S = 60  # for a busy machine; the clients give up much sooner


class Refusal(Exception):
    """An error that a client raised. `code` is the web client's error code. If a node refused the
    request, it is `refused`, and `status` is set. `field` names a wrong argument. `fault` marks an
    exception that is no AuroraError."""

    def __init__(self, code: str, field: Optional[str], status: Optional[int], message: str):
        super().__init__(f"{code} {status or field or ''}: {message}")
        self.code, self.field, self.status, self.message = code, field, status, message


class Driver(Program):
    """A program that runs clients and executes the test's orders."""

    def __init__(self, kind: str, home: pathlib.Path, authority: pathlib.Path):
        self.kind = kind
        self.answers: Dict[int, Mapping[str, Any]] = {}
        self.heard: Dict[str, List[Tuple[Any, ...]]] = {}
        self._numbers = itertools.count(1)
        environment = {
            **os.environ, "HOME": str(home), "XDG_CONFIG_HOME": "", "XDG_RUNTIME_DIR": str(home),
            "PYTHONPATH": str(CLIENT), "AUTHORITY": str(authority),
            "MODULE": (BUILD / "web" / "aurora.js").as_uri(), "NODE_OPTIONS": "",
            "NODE_EXTRA_CA_CERTS": str(authority),
        }  # fmt: skip
        super().__init__(*map(str, COMMANDS[kind]), env=environment, stderr=None)

    def _read(self) -> None:
        for line in self.process.stdout:
            told = json.loads(line)
            if "id" in told:
                self.answers[told["id"]] = told
            else:
                self.heard[told["client"]].append((told["event"], *told["data"]))

    def begin(self, order: str, **more: Any) -> int:
        number = next(self._numbers)
        self.tell(json.dumps({"id": number, "order": order, **more}))
        return number

    def answer(self, number: int) -> Any:
        """Waits for the answer and returns its value. Raises Refusal if the client raised an
        error."""

        def found() -> Optional[Mapping[str, Any]]:
            assert self._reader.is_alive() or number in self.answers, "the program has ended"
            return self.answers.get(number)

        told = wait_until(found, ANSWER_TIMEOUT_S, f"answer {number}")[0]
        if "error" in told:
            raise Refusal(**told["error"])
        return told["value"]

    def create(self, endpoints: Sequence[Node | str], **options: Any) -> Client:
        urls = [node if isinstance(node, str) else node.url("") for node in endpoints]
        name = f"client-{next(self._numbers)}"
        self.heard[name] = []
        client = Client(self, name)
        client.peer_id = client.ask("create", options={"endpoints": urls, **options})
        return client


class Client:
    """A proxy for a client in the driver program. Method calls are forwarded: for example,
    client.send("p1", "hello") calls send() there and waits for the result."""

    peer_id: str

    def __init__(self, driver: Driver, name: str):
        self._driver, self._name = driver, name
        self.heard = driver.heard[name]  # events: (name, arguments of its callback...)

    def ask(self, order: str, name: str = "", *words: Any, options: Any = None) -> Any:
        return self._driver.answer(self.begin(order, name, *words, options=options))

    def begin(self, order: str, name: str, *words: Any, options: Any = None) -> int:
        """Starts a call. Returns its number for answer()."""
        return self._driver.begin(
            order, client=self._name, name=name, words=words, options=options or {}
        )

    def answer(self, number: int) -> Any:
        return self._driver.answer(number)

    def __getattr__(self, name: str) -> Any:
        return lambda *words, **options: self.ask("call", name, *words, options=options)

    def listen(self, *events: str) -> None:
        for event in events:
            self.ask("on", event)

    def watch(self, *words: Any, **options: Any) -> None:
        self.ask("watch", "", *words, options=options)

    def listen_once(self, event: str) -> None:
        self.ask("once", event)

    def loop(self, events: str) -> None:
        """Iterates over `messages` or `states` and reports each item, then `end of loop`."""
        self.ask("loop", events)

    def follow(self, archetype: str) -> None:
        """Calls watch() with slow asynchronous callbacks."""
        self.ask("follow", archetype)

    def work(self) -> None:
        """Makes the client a worker. It answers each job with [sender, data], or a plain HTTP job
        with [headers, data]. Special jobs: `wait` is never answered, {"read": path} returns that
        file, and {"body": ..., "more": [status, headers]} returns that Response (a list of numbers
        as body stands for bytes)."""
        self.ask("answer")

    def join(self, group: str) -> None:
        self.ask("join", group)

    def hears(self, *expected: Tuple[Any, ...], timeout_s: float = 20) -> None:
        """Waits for these events. Fails if the client has heard anything else, or in another
        order."""
        wait_until(lambda: len(self.heard) >= len(expected), timeout_s, (expected, self.heard))
        assert self.heard == list(expected)


# --- Helpers for the tests of both clients ---

Make = Callable[..., Client]  # the type of the fixture `make`
Nodes = List[Node]

SOON_S = 20  # generous timeout for things that usually take a moment
numbers = itertools.count(1)


def new(stem: str) -> str:
    """Returns a name that no other test uses."""
    return f"{stem}-{next(numbers)}"


def record(node: Node, peer_id: str) -> Any:
    """Returns the node's record of a peer, or None."""
    answer = node.get(f"/v1/peers/{urllib.parse.quote(peer_id, safe='')}")
    return answer.json() if answer.ok else None


def wait_known(nodes: Nodes, *clients: Client) -> None:
    """Waits until all nodes list the peers of these clients."""
    for client in clients:
        wait_until(lambda: all(record(node, client.peer_id) for node in nodes), SOON_S,
                   f"{client.peer_id} is known everywhere")  # fmt: skip


def kept(make: Make, nodes: Nodes, **options: Any) -> Client:
    """Makes a client whose peer is registered and sends heartbeats."""
    client = make(nodes, **{"archetypes": ["kept"], **options})
    client.start_heartbeat()
    client.wait_registered()
    return client
