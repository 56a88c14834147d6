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


@pytest.fixture
def image(cluster: Cluster) -> pathlib.Path:
    """An empty file system, to be mounted as the first node's data directory."""
    if os.geteuid() != 0 or not os.path.exists("/dev/loop-control"):
        pytest.skip("needs root and loop devices")
    (cluster.folder / "n0").mkdir()
    run("mkfs.ext4", "-q", "-b", "4096", cluster.folder / "image", "16M")
    return cluster.folder / "image"


def test_lease_survives_the_loss_of_its_heartbeats(cluster: Cluster, image: pathlib.Path) -> None:
    """A copy of the device has only what was synced, like a disk after a power cut."""
    copy, data = cluster.folder / "copy", cluster.folder / "n0"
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


def test_page_dropped_from_the_cache_is_no_power_cut(cluster: Cluster, image: pathlib.Path) -> None:
    """After a power cut, the lease would get a whole TTL again."""
    with mounted(image, cluster.folder / "n0"):
        node = cluster.add("n0", ["--join-wait", "0.1"]).wait_converged(30)
        node.register("p", ttl_seconds=TTL_S).raise_for_status()

        def is_half_over() -> bool:
            return bool(node.get("/v1/peers/p").json().get("expires_in", 0) <= TTL_S // 2)

        wait_until(is_half_over, TTL_S, "half of the TTL has passed")
        node.kill()
        with open(node.data / "running", "rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        node.start().wait_converged(30)
        assert is_half_over()
        node.kill()
