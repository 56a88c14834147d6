# SPDX-License-Identifier: Apache-2.0
"""Offers a host this machine's coturn and HAProxy as packages, with Debian's own scripts, units
and configurations, from a repository in a folder."""

from __future__ import annotations

import shutil
from pathlib import Path

from harness import run
from hosts import UNIT_DIRECTORY, Host

PROGRAMS = {"coturn": "/usr/bin/turnserver", "haproxy": "/usr/sbin/haproxy"}
CONFIGS = {"coturn": "/etc/turnserver.conf", "haproxy": "/etc/haproxy/haproxy.cfg"}
FOLDERS = """/etc/apt/apt.conf.d /etc/apt/preferences.d /var/lib/apt/lists/partial /var/log/apt
    /var/cache/apt/archives/partial /var/lib/dpkg/info /var/lib/dpkg/updates /var/lib/turn /home"""


def build(folder: Path, name: str, version: str) -> None:
    tree = folder / f"{name}-{version}"
    (tree / "DEBIAN").mkdir(parents=True)
    (tree / "DEBIAN/control").write_text(f"Package: {name}\nVersion: {version}\n"
                                         "Architecture: all\nMaintainer: none\nDescription: copy\n")
    if name in PROGRAMS:
        configs = [CONFIGS[name], f"/etc/default/{name}"]
        (tree / "DEBIAN/conffiles").write_text("".join(f"{path}\n" for path in configs))
        for script in Path("/var/lib/dpkg/info").glob(f"{name}.p*"):
            shutil.copy(script, tree / "DEBIAN" / script.suffix[1:])
        for path in (PROGRAMS[name], f"{UNIT_DIRECTORY}/{name}.service", *configs):
            (tree / path[1:]).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(path, tree / path[1:])
    run("dpkg-deb", "-Znone", "--build", tree, folder / "var/repository")


def offer(host: Host, version: str) -> None:
    repository = host.folder / "var/repository"
    repository.mkdir(exist_ok=True)
    for name in (*PROGRAMS, "ca-certificates"):
        build(host.folder, name, version)
    (repository / "Packages").write_text(run("dpkg-scanpackages", ".", cwd=repository))


def start_without(host: Host, version: str = "2.6") -> None:
    """Removes both programs from the host, so that `aurora public up` must install them."""
    host.do("rm", *PROGRAMS.values())
    host.do("mkdir", "-p", *FOLDERS.split())
    for path in PROGRAMS.values():  # adduser needs files that the host lacks
        host.do("useradd", "--system", "--user-group", Path(path).name)
    (host.folder / "etc/apt/sources.list").write_text("deb [trusted=yes] file:/var/repository ./\n")
    (host.folder / "etc/apt/apt.conf").write_text(
        'APT::Sandbox::User root;\nDPkg::Options { "--force-unsafe-io"; };\n')
    offer(host, version)


def update(host: Host, version: str) -> None:
    """Starts no service, because Debian's coturn would wait for the site's ports."""
    offer(host, version)
    policy = host.folder / "upper/sbin/policy-rc.d"
    policy.write_text("#!/bin/sh\nexit 101\n")
    host.sh(f"apt-get update && apt-get install -y {' '.join(PROGRAMS)}")
    policy.write_text("#!/bin/sh\n")


def states(host: Host, name: str) -> list[str]:
    """Returns, for example, ["masked", "inactive"]."""
    output = host.sh(f"systemctl is-enabled {name}; systemctl is-active {name} || true")
    return output.replace("failed", "inactive").split()
