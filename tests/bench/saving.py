# SPDX-License-Identifier: Apache-2.0
"""Measures what saving costs, next to the last release: bytes written to the disk, and peak memory.

Neither figure depends much on the speed or load of the machine."""

import contextlib
import os
import pathlib
import re
import time
from typing import Any, Dict, Iterator, List, Optional

from beside_releases import NO_HIGHER, compared, programs
from harness import Cluster, Node, wait_until
from measure import Missing, progress, run_text
from nodes import LASTING, cluster_in, fill
from table import row

RENEWED_PEERS, HEARTBEAT_S, DAY_S = 1000, 100, 86400
WRITEBACK_S = 35  # by then, the kernel has written what the registrations have left in its cache
SECTOR_BYTES = 512
HELD_PEERS = 200000
TIMEOUT_S = 600
Row = Dict[str, Any]


@contextlib.contextmanager
def own_disk(path: pathlib.Path) -> Iterator[pathlib.Path]:
    """Mounts a new ext4 file system, so that its journal counts too. Yields its device's
    statistics."""
    if os.geteuid() != 0:
        raise Missing("right to mount a file system", command="only root has it")
    image = f"{path}.image"
    path.mkdir()
    run_text(["mkfs.ext4", "-q", "-b", "4096", "-E", "lazy_itable_init=0", image, "256M"])
    run_text(["mount", "-o", "loop", image, str(path)])
    try:
        device = path.stat().st_dev
        yield pathlib.Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat")
    finally:
        run_text(["umount", "--lazy", str(path)])


def written_bytes(statistics: pathlib.Path) -> int:
    return int(statistics.read_text(encoding="ascii").split()[6]) * SECTOR_BYTES


def send_heartbeats(clusters: List[Cluster], seconds: float) -> None:
    began = time.monotonic()
    for turn in range(int(seconds * RENEWED_PEERS / HEARTBEAT_S)):
        time.sleep(max(0, began + turn * HEARTBEAT_S / RENEWED_PEERS - time.monotonic()))
        number = turn % RENEWED_PEERS
        for cluster in clusters:
            cluster.nodes[number % 3].heartbeat(f"peer-{number}").raise_for_status()


def bytes_written(folder: pathlib.Path, seconds: Optional[float]) -> Iterator[Row]:
    """Three nodes share the peers, and the first has its own disk. Both clusters run at once."""
    clusters, disks = [], {}
    with contextlib.ExitStack() as stack:
        for name, path in programs().items():
            cluster = stack.enter_context(cluster_in(folder, LASTING))
            cluster.program = path
            disks[name] = stack.enter_context(own_disk(cluster.folder / "n0"))
            cluster.start(3)
            for number in range(RENEWED_PEERS):
                cluster.nodes[number % 3].register(f"peer-{number}")
            clusters.append(cluster)
        send_heartbeats(clusters, WRITEBACK_S)
        before, began = {name: written_bytes(disks[name]) for name in disks}, time.monotonic()
        send_heartbeats(clusters, seconds or 2 * HEARTBEAT_S)
        days = (time.monotonic() - began) / DAY_S
        seen = {name: [{"mb": (written_bytes(disks[name]) - before[name]) / days / 1e6}]
                for name in disks}  # fmt: skip
    what = f"written per day, {RENEWED_PEERS:,} peers with a heartbeat every {HEARTBEAT_S} s (MB)"
    yield compared(what, seen, "mb", NO_HIGHER)


def peak_mb(node: Node) -> float:
    status = pathlib.Path(f"/proc/{node.process.pid}/status").read_text(encoding="ascii")
    return int(re.findall(r"VmHWM:\s*(\d+)", status)[0]) * 1024 / 1e6


def settled_peak_mb(node: Node, home: Node, state: str) -> float:
    """Waits until the node lists all peers, sees their home node in this state, and has stopped
    writing their records."""
    sizes = [-1.0]

    def is_settled() -> bool:
        time.sleep(3)
        sizes.append(sum(file.stat().st_size for file in node.data.glob("orphans")))
        status = node.status()
        return (
            status["peers"] == HELD_PEERS
            and (node.members().get(home.name) == "alive") == (state == "alive")
            and (status["converged"] or state != "alive")
            and abs(sizes[-1] - sizes[-2]) < 10000
            and not (node.data / "orphans.tmp").exists()
        )

    wait_until(is_settled, TIMEOUT_S, f"{node.name} has settled")
    progress(f"{node.name}: peak of {peak_mb(node):.0f} MB, {sizes[-1] / 1e6:.0f} MB in `orphans`")
    return peak_mb(node)


def peaks(folder: pathlib.Path, program: pathlib.Path) -> Dict[str, float]:
    with cluster_in(folder, LASTING) as cluster:
        cluster.program = program
        [home] = cluster.start(1)
        fill(home, 1, HELD_PEERS)
        node = cluster.add("n1")
        seen = {"join": settled_peak_mb(node, home, "alive")}
        home.freeze()
        settled_peak_mb(node, home, "gone")
        home.thaw()
        seen["failure"] = settled_peak_mb(node, home, "alive")
        node.stop(timeout_s=60)
        node.start(seeds=[home], wait=False)
        wait_until((node.data / "ports.json").exists, TIMEOUT_S, "the node has started")
        node.wait_ready()
        seen["restart"] = settled_peak_mb(node, home, "alive")
    return seen


def peak_memory(folder: pathlib.Path, _seconds: Optional[float]) -> Iterator[Row]:
    """One node is home to all peers, and the other is measured."""
    seen = {name: [peaks(folder, path)] for name, path in programs().items()}
    what = f"peak memory after joining {HELD_PEERS:,} peers (VmHWM, MB)"
    yield compared(what, seen, "join")
    [ours] = seen["here"]
    for key, when, most in (
        ("failure", "when their home node fails and returns", 1.7),
        ("restart", "at a restart", 2.5),
    ):
        yield compared(f"peak memory {when} (VmHWM, MB)", seen, key)
        yield row(f"  times the peak after joining, {when}", ours[key] / ours["join"],
                  demand=f"value <= {most}")  # fmt: skip
