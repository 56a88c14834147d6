# SPDX-License-Identifier: Apache-2.0
"""Machines on which to install Aurora: each has its own network and its own /etc, /run, /usr/local
and /var. Needs root."""

from __future__ import annotations

import contextlib
import os
import subprocess
from pathlib import Path
from typing import Iterator, List

from harness import environment, run

FOLDERS = ("etc", "run", "usr/local", "var")

# Does what systemd would do with the service: "enable" does nothing, and "restart" returns once the
# node has started.
SYSTEMCTL = """#!/bin/sh
[ "$1" != enable ] || exit 0
[ "$*" = "restart aurora" ] || exit 1
old=$(cat /run/node.pid 2>/dev/null) && kill "$old"
while [ -n "$old" ] && [ -e "/proc/$old/exe" ]; do sleep 0.05; done
aurora-node --config /etc/aurora/node.conf --data /var/lib/aurora \\
    --key-file /etc/aurora/keys >>/run/log 2>&1 &
echo $! >/run/node.pid
until [ -e /var/lib/aurora/ports.json ]; do kill -0 $! && sleep 0.05 || exit 1; done
"""


class Host:
    """A machine without Aurora, on which systemd seems to run. Its name is that of its folder."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.programs = Path("/usr/local/bin")  # the folder of `aurora` and `aurora-node`
        for inner in ("etc/aurora", "etc/systemd/system", "run/systemd/system", "run/bin",
                      "usr/local", "var/lib/aurora"):  # fmt: skip
            (folder / inner).mkdir(parents=True)
        (folder / "run/bin/systemctl").write_text(SYSTEMCTL)
        (folder / "run/bin/systemctl").chmod(0o755)
        # The first process of the machine's PID namespace. When it ends, the kernel kills all
        # others in the namespace.
        self.init = subprocess.Popen(
            ["unshare", "--net", "--uts", "--pid", "--fork", "--kill-child", "--mount-proc", "cat"],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
        )
        assert self.init.stdin and self.init.stdout
        self.init.stdin.write(b"ready\n")
        self.init.stdin.flush()
        self.init.stdout.readline()
        children = Path(f"/proc/{self.init.pid}/task/{self.init.pid}/children")
        self.pid = children.read_text().split()[0]
        self.rename(folder.name)

    def rename(self, name: str) -> None:
        self.do("sh", "-c", f"echo {name} >/proc/sys/kernel/hostname")

    def ip(self, *words: str) -> None:
        run("nsenter", "--target", self.pid, "--net", "ip", *words)

    def do(self, *words: object, status: int = 0) -> str:
        """Runs a command on this machine, with its own Aurora programs ahead of any others in
        PATH."""
        script = f'for d in {" ".join(FOLDERS)}; do mount --bind "$0/$d" /$d; done && exec "$@"'
        path = f"/run/bin:{self.programs}:{os.environ['PATH']}"
        said: str = run("nsenter", "--target", self.pid, "--net", "--uts", "--pid", "--mount",
                        "unshare", "--mount", "sh", "-c", script, self.folder, *words,
                        status=status, env=environment(PATH=path))  # fmt: skip
        return said

    def end(self) -> None:
        self.init.kill()
        self.init.communicate()


@contextlib.contextmanager
def connected_hosts(folder: Path, count: int) -> Iterator[List[Host]]:
    """Machines on one network. Their addresses are 10.0.0.1, 10.0.0.2, and so on."""
    hosts = [Host(folder / f"host{number}") for number in range(1, count + 1)]
    first, *others = hosts
    first.ip("link", "add", "lan", "type", "bridge")
    for number, host in enumerate(others, 2):
        cable = f"link add port{number} type veth peer name lan netns {host.pid}"
        first.ip(*cable.split())
        first.ip(*f"link set port{number} master lan up".split())
    for number, host in enumerate(hosts, 1):
        host.ip("address", "add", f"10.0.0.{number}/24", "dev", "lan")
        host.ip("link", "set", "lo", "up")
        host.ip("link", "set", "lan", "up")
    yield hosts
    for host in hosts:
        host.end()
