# SPDX-License-Identifier: Apache-2.0
"""Tests the demo of `make run`: its nodes are found without an address, survive a killed one, and
end with the script."""

from __future__ import annotations

import json
import os
import pathlib
import shutil
import subprocess
from typing import Any, Dict, Iterator, Tuple

import pytest

from dialogue import Program
from harness import AURORA, NODE, ended, environment, wait_until

SCRIPT = pathlib.Path(__file__).resolve().parents[3] / "tools" / "demo.sh"


@pytest.fixture
def demo(tmp_path: pathlib.Path) -> Iterator[Tuple[subprocess.Popen[str], pathlib.Path]]:
    """Runs the demo until it has shown everything. Yields its process and the folder of its
    programs."""
    shutil.copy(AURORA, tmp_path)
    shutil.copy(NODE, tmp_path)
    more = {"BUILD": str(tmp_path), "TMPDIR": str(tmp_path), "ANY_PORTS": "1", "EVERY": "0.2"}
    with Program(str(SCRIPT), env={**os.environ, **more}) as script:
        script.says("^Ctrl-C stops")
        yield script.process, tmp_path
        script.process.terminate()


def aurora(folder: pathlib.Path, *words: str) -> Any:
    done = ended(folder / "aurora", "--json", *words, env=environment())
    return json.loads(done.stdout or "null")


def pids_of(folder: pathlib.Path) -> Dict[str, int]:
    return {
        path.parent.name: json.loads(path.read_text())["pid"]
        for path in (folder / "demo").glob("*/ports.json")
    }


def test_its_peers_live_through_the_death_of_their_node(
    demo: Tuple[subprocess.Popen[str], pathlib.Path],
) -> None:
    _, folder = demo
    assert aurora(folder, "peers")["count"] == 3
    os.kill(pids_of(folder)["blue"], 9)

    def has_moved() -> bool:
        peers = (aurora(folder, "peers") or {}).get("peers", [])
        homes = {peer["peer_id"]: peer["home"] for peer in peers}
        return homes.get("printer-1") in ("red", "green")

    wait_until(has_moved, 30, "the printer has another home")


def test_its_nodes_end_with_it_even_when_it_is_killed(
    demo: Tuple[subprocess.Popen[str], pathlib.Path],
) -> None:
    script, folder = demo
    pids = pids_of(folder)
    assert set(pids) == {"red", "green", "blue"}
    script.kill()

    def is_running(pid: int) -> bool:
        path = pathlib.Path(f"/proc/{pid}/stat")
        return path.exists() and path.read_text().rpartition(")")[2].split()[0] != "Z"

    wait_until(lambda: not any(map(is_running, pids.values())), 10, "all nodes have ended")
