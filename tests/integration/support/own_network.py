# SPDX-License-Identifier: Apache-2.0
"""Gives a test its own network namespace. Otherwise WebRTC would try all addresses of the
machine."""

import contextlib
import ctypes
import os
import subprocess

import pytest

CLONE_NEWNET = 0x40000000


@contextlib.contextmanager
def own_loopback():
    """Moves this thread, and all that it starts, to a new network namespace. It also has 127.0.0.2,
    since aiortc ignores 127.0.0.1. Raises PermissionError without root."""
    libc = ctypes.CDLL(None, use_errno=True)
    with open("/proc/thread-self/ns/net", "rb") as before:
        if libc.unshare(CLONE_NEWNET) != 0:
            raise PermissionError(os.strerror(ctypes.get_errno()))
        try:
            subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
            subprocess.run(["ip", "address", "add", "127.0.0.2/8", "dev", "lo"], check=True)
            yield
        finally:
            assert libc.setns(before.fileno(), CLONE_NEWNET) == 0


@pytest.fixture
def own_network():
    try:
        with own_loopback():
            yield
    except PermissionError as error:
        pytest.skip(f"no network namespaces here: {error}")


@pytest.fixture
def in_own_network():
    """Returns the words to put before a command so that it gets a network namespace with only
    loopback. Unlike `own_network`, this needs no root where users may create namespaces."""
    as_user = [] if os.geteuid() == 0 else ["--map-current-user", "--keep-caps"]
    start = 'PATH=$PATH:/usr/sbin ip link set lo up && exec setpriv --ambient-caps=-all "$@"'
    words = ["unshare", "--net", *as_user, "sh", "-c", start, "sh"]
    trial = subprocess.run([*words, "true"], capture_output=True, text=True, check=False)
    if trial.returncode != 0:
        pytest.skip(f"no network namespaces here: {trial.stderr}")
    return words


@pytest.fixture
def any_address(own_network):
    """Lets programs bind to any address, such as those in the manual's examples."""
    for family in ("ipv4", "ipv6"):
        with open(f"/proc/sys/net/{family}/ip_nonlocal_bind", "w") as setting:
            setting.write("1")
