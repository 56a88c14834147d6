# SPDX-License-Identifier: Apache-2.0
"""A power cut loses the heartbeats that were not synced, but does not end a lease early."""

import contextlib
import os
import pathlib
import time
from typing import Iterator

import pytest

from harness import Cluster, run, wait_until

pytestmark = pytest.mark.extended("mounts a file system, and waits for a TTL")

TTL_S = 10


@contextlib.contextmanager
def mounted(image: pathlib.Path, path: pathlib.Path) -> Iterator[None]:
    run("mount", "-o", "loop", image, path)
    try:
        yield
    finally:
        run("umount", "--lazy", path)


def test_lease_survives_the_loss_of_its_heartbeats(cluster: Cluster) -> None:
    """A copy of the device has only what was synced, like a disk after a power cut."""
    if os.geteuid() != 0 or not os.path.exists("/dev/loop-control"):
        pytest.skip("needs root and loop devices")
    image, copy, data = (cluster.folder / name for name in ("image", "copy", "n0"))
    data.mkdir()
    run("mkfs.ext4", "-q", "-b", "4096", image, "16M")
    with mounted(image, data):
        node = cluster.add("n0", ["--join-wait", "0.1"]).wait_converged(30)
        node.register("p", ttl_seconds=TTL_S).raise_for_status()
        saved_until = time.monotonic() + TTL_S + 1

        def has_outlived_its_registration() -> bool:
            node.heartbeat("p").raise_for_status()
            return time.monotonic() > saved_until

        wait_until(has_outlived_its_registration, 60, "heartbeats for a whole TTL")
        node.kill()
        run("cp", image, copy)
    with mounted(copy, data):
        node.start().wait_converged(30)
        assert "p" in node.peers()
        wait_until(lambda: "p" not in node.peers(), 3 * TTL_S, "the lease ends")
        node.kill()
