# SPDX-License-Identifier: Apache-2.0
"""The guide "Several regions" works as printed, on six hosts with 80 ms between the regions."""

from __future__ import annotations

import contextlib
import os
import re
import signal
import subprocess
from pathlib import Path
from typing import Iterator

import pytest

import harness
import manual
from own_network import own_network  # noqa: F401 (fixture)
from wide_network import Host, WideNetwork

pytestmark = pytest.mark.extended("needs root, dig and jq")

EU, US = "10.0.0.1\n", "10.0.1.4\n"
DIG = "dig @127.0.0.1 -p 4753 +short"
COMMAND = re.compile(r"\$ ((?:.*\\\n)*.*)\n([^$]*)")


def host_names(block: manual.Block) -> list[str]:
    return re.findall(r"host\d", block.text.splitlines()[0])


def lookups(example: str) -> list[tuple[str, str, str]]:
    """Returns the host, the text and the printed output of each command."""
    return [(host_names(block)[0], command, output)
            for block in manual.blocks(example, "console")
            for command, output in COMMAND.findall(block.text)]  # fmt: skip


class Site:
    def __init__(self, folder: Path, stack: contextlib.ExitStack) -> None:
        self.folder, self.stack = folder, stack
        self.network = stack.enter_context(contextlib.closing(WideNetwork(lambda *_: 0.04)))
        self.hosts: dict[str, Host] = {}
        self.variables = {"PATH": f"{harness.BUILD}:{os.environ['PATH']}", "HOME": str(folder),
                          "TMPDIR": str(folder), "AURORA_NODE": "127.0.0.1:4780"}  # fmt: skip

    def start_node(self, cluster: harness.Cluster, name: str, settings: str) -> None:
        is_new = name > "host3"
        host = self.network.add(f"10.0.{is_new:d}.{name[-1]}", "us" if is_new else "eu")
        self.hosts[name] = host
        config = self.folder / f"{name}.conf"
        config.write_text(settings if is_new else f"dns = 127.0.0.1\n{settings}")
        options = ["--config", str(config), "--bind", host.address, "--http", "127.0.0.1"]
        with host.entered():
            cluster.add(name, options)

    def start_service(self, block: manual.Block) -> None:
        with self.hosts[host_names(block)[0]].entered():
            shell = subprocess.Popen(["sh", "-c", f"{block.text}wait"], env=self.variables,
                                     start_new_session=True)  # fmt: skip
        self.stack.enter_context(shell)
        self.stack.callback(os.killpg, shell.pid, signal.SIGKILL)

    def expect(self, name: str, command: str, output: str) -> None:
        with self.hosts[name].entered():
            harness.wait_until(
                lambda: harness.ended("sh", "-c", command, env=self.variables).stdout == output,
                60,
                f"on {name}, {command} prints {output}",
            )


@pytest.fixture
def site(cluster: harness.Cluster, tmp_path: Path) -> Iterator[Site]:
    keys = harness.secret_file(tmp_path / "keys", harness.aurora("key", "new"))
    cluster.options += ["--key-file", keys]
    with contextlib.ExitStack() as stack:
        made = Site(tmp_path, stack)
        for block in manual.blocks("regions", "ini"):
            for name in host_names(block):
                made.start_node(cluster, name, block.text)
        for block in manual.blocks("regions", "sh"):
            made.start_service(block)
        for name in made.hosts:
            made.expect(name, f"{DIG} api.aurora | sort", EU + US)
        yield made


@pytest.mark.usefixtures("own_network")
def test_lookups_stay_local_survive_a_cut_and_fail_over(site: Site) -> None:
    nearest, zone, http = lookups("regions")
    for lookup in (nearest, zone, http):
        site.expect(*lookup)

    site.network.cut_region = "us"
    (during_cut,) = lookups("regions-cut")
    site.expect(*during_cut)
    site.expect("host5", "aurora members | grep -cE '^host[123] .* dead '", "3\n")
    register = "aurora register db --archetype db --address 10.0.1.5 --port 1"
    site.expect("host5", f"{register} > /dev/null; echo $?", "0\n")
    site.network.cut_region = None
    site.expect("host2", f"{DIG} db.us.zone.aurora", "10.0.1.5\n")
    site.expect("host2", f"{DIG} api.aurora | sort", EU + US)

    site.hosts["host1"].is_connected = False
    for name, command, _ in (nearest, http):
        site.expect(name, command, US)
