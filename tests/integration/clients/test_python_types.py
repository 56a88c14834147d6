# SPDX-License-Identifier: Apache-2.0
"""Checks the Python client's type annotations with mypy, with the strict settings of its
pyproject.toml."""

import os
import pathlib
import sys

import pytest

from harness import BUILD, run
from python_stage import CLIENT

pytestmark = pytest.mark.extended("needs mypy")

# The type checker infers the type of an event from its `kind`, so the program needs no assert.
PROGRAM = """
from aurora_p2p import AuroraP2PClient
client = AuroraP2PClient("http://127.0.0.1:1")
for event in client.watch():
    if event.kind == "up":
        print(event.peer.peer_id)
    elif event.kind == "down":
        print(event.peer.port, event.reason.upper())

@client.on("message")
def hear(sender: str, data: object) -> None:
    print(sender)

hear("p", 1)
"""


@pytest.mark.parametrize("program", [None, PROGRAM])
def test_the_types_hold(program, tmp_path):
    what = [] if program is None else [str(tmp_path / "program.py")]
    for name in what:
        pathlib.Path(name).write_text(program, encoding="utf-8")
    environment = {name: text for name, text in os.environ.items() if name != "MYPYPATH"}
    run(sys.executable, "-m", "mypy", "--cache-dir", BUILD / "mypy", *what, cwd=CLIENT,
        env=environment)  # fmt: skip
