# SPDX-License-Identifier: Apache-2.0
"""Tests the demo of `make run`: its nodes are found without an address, survive a killed one, and
end with the script. A proxy or a busy port does not stop it."""

from __future__ import annotations

import json
import os
import pathlib
import shutil
import signal
import subprocess
from typing import Any, Dict, Iterator, Tuple

import pytest

from dialogue import Program
from harness import AURORA, NODE, ended, environment, run, wait_until
from own_network import in_own_network  # noqa: F401
from refusing_proxy import refusing_proxy
from walkthrough import Shell, shell  # noqa: F401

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


def test_its_nodes_refuse_local_files_and_sandboxed_frames(
    demo: Tuple[subprocess.Popen[str], pathlib.Path],
) -> None:
    for member in aurora(demo[1], "members")["members"]:
        words = ["--noproxy", "*", "-sS", "-H", "Origin: null", f"{member['http']}/discover"]
        assert "does not answer local files" in run("curl", *words)


def is_running(pid: int) -> bool:
    try:
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] != "Z"
    except (FileNotFoundError, ProcessLookupError):
        return False


def test_its_nodes_end_with_it_even_when_it_is_killed(
    demo: Tuple[subprocess.Popen[str], pathlib.Path],
) -> None:
    script, folder = demo
    pids = pids_of(folder)
    assert set(pids) == {"red", "green", "blue"}
    script.kill()
    wait_until(lambda: not any(map(is_running, pids.values())), 10, "all nodes have ended")


def test_demo_and_its_suggested_commands_bypass_a_proxy(tmp_path: pathlib.Path) -> None:
    shutil.copy(AURORA, tmp_path)
    shutil.copy(NODE, tmp_path)
    with refusing_proxy() as proxy:
        variables = environment(BUILD=".", TMPDIR=str(tmp_path), ANY_PORTS="1", **proxy)
        options = {"env": variables, "cwd": tmp_path}
        with Program(str(SCRIPT), **options) as script:
            try:
                page = script.says("^Open this in two windows: +(.*)")
                node = script.says("^Or try the web console: +(.*)/#try")
                assert f"site = '{node}'" in run("curl", "--noproxy", "*", "-fsS", page)
                script.says("^Or try these commands")
                discover, watch, crash = [script.says("^  (.*)") for _ in range(3)]
                assert "printer-1" in run("sh", "-c", discover, **options)
                with Program(*watch.split(), **options) as watcher:
                    watcher.says("printer-1")
                    run("sh", "-c", crash)
                    watcher.says("! .*blue")
            finally:
                script.ends(signal.SIGTERM)


@pytest.mark.parametrize("gossip, http", [(4747, 4790), (4749, 4790), (4757, 4781)])
def test_demo_avoids_the_ports_of_another_node(
    shell: Shell, gossip: int, http: int  # noqa: F811
) -> None:
    shell.run(f"build/aurora-node --bind {gossip} --http {http} 2> build/other.log &")
    shell.run(f"build/aurora --node {http} status --wait --timeout 60")
    members = shell.run("make run ONCE=1")
    assert ("http://127.0.0.1:4780 " in members) == (http == 4790), "free HTTP ports are kept"
