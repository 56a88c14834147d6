# SPDX-License-Identifier: Apache-2.0
"""Runs systemd-resolved without installing it, as its package would change the machine's
/etc/resolv.conf."""

import pathlib
import shutil
import socket
import subprocess
import tempfile
from typing import Dict, List, Tuple

from harness import BUILD, alone_in, run

INSTALLED = pathlib.Path("/lib/systemd/systemd-resolved")
PACKAGES = ["systemd-resolved", "libsystemd-shared"]  # must have the same version

# systemd-resolved needs its own user, and must not connect to the machine's D-Bus.
SCRIPT = """
mount -t tmpfs tmpfs /run && mkdir -m 755 /run/systemd &&
(cat /etc/passwd; echo systemd-resolve:x:989:989::/:/bin/false) > /run/passwd &&
(cat /etc/group; echo systemd-resolve:x:989:) > /run/group &&
mount --bind /run/passwd /etc/passwd && mount --bind /run/group /etc/group &&
mkdir -m 755 /run/systemd/netif && cp -r "$1/links" /run/systemd/netif &&
mount --bind "$1" /etc/systemd && exec "$2"
"""


def fetch(folder: pathlib.Path) -> None:
    """Downloads the program and its library, which must have the same version."""
    with tempfile.TemporaryDirectory() as scratch:
        run("apt-get", "download", "-qq", *PACKAGES, cwd=scratch)
        for package in pathlib.Path(scratch).glob("*.deb"):
            run("dpkg-deb", "-x", package, scratch)
        for library in pathlib.Path(scratch).glob("usr/lib/*/systemd/libsystemd-shared*"):
            shutil.copy(library, folder)
        # Debian 12 has it in /lib, and Debian 13 in /usr/lib.
        (found,) = pathlib.Path(scratch).rglob("lib/systemd/systemd-resolved")
        shutil.copy(found, folder)


def program() -> Tuple[pathlib.Path, Dict[str, str]]:
    """Returns the program's path and the environment variables that it needs."""
    if INSTALLED.exists():
        return INSTALLED, {}
    folder = BUILD / "systemd-resolved"
    with alone_in(folder):  # a second download would overwrite the library of a running program
        if not (folder / INSTALLED.name).exists():
            fetch(folder)
    return folder / INSTALLED.name, {"LD_LIBRARY_PATH": str(folder)}


def command(folder: pathlib.Path, configuration: str, *links: Tuple[str, str]) -> List[str]:
    """Returns the command that runs systemd-resolved on 127.0.0.53 in the caller's network
    namespace. Each link is an interface, and the DNS server that DHCP has given it."""
    own = folder / "systemd"
    (own / "resolved.conf.d").mkdir(parents=True)
    (own / "resolved.conf").write_text("[Resolve]\nLLMNR=no\nMulticastDNS=no\n", encoding="utf-8")
    (own / "resolved.conf.d" / "aurora.conf").write_text(configuration, encoding="utf-8")
    (own / "links").mkdir()
    for name, server in links:  # the state that systemd-networkd writes
        state = f"ADMIN_STATE=configured\nOPER_STATE=routable\nDNS={server}\n"
        (own / "links" / str(socket.if_nametoindex(name))).write_text(state, encoding="utf-8")
    subprocess.run(["chmod", "-R", "a+rX", own], check=True)
    path, variables = program()
    assigned = [f"{name}={value}" for name, value in variables.items()]
    return ["env", *assigned, "unshare", "-m", "sh", "-c", SCRIPT, "sh", str(own), str(path)]
