# SPDX-License-Identifier: Apache-2.0
"""The installer and the packages leave the last release running if the new node would not start."""

from __future__ import annotations

import json
import os
import re
import shutil
from pathlib import Path
from typing import Iterator

import pytest

from harness import run, wait_until
from hosts import Host, connected_hosts
from installations import OLD, STATIC, current_packages, release_installer, release_packages

pytestmark = [
    pytest.mark.extended("needs root and `make static`"),
    pytest.mark.skipif(not STATIC.exists(), reason="made by `make static`"),
    pytest.mark.skipif(os.geteuid() != 0, reason="only root can make namespaces"),
]
COMMAND = "ExecStart=\nExecStart=BIN/aurora-node"
CONFIG = "--config /etc/aurora/node.conf"
KEYLESS = f"{COMMAND} {CONFIG} --data /var/lib/aurora"
TLS = "tls-cert = /etc/aurora/chain.pem\ntls-key = /etc/aurora/"
# The content of node.conf, a drop-in, and a part of the refusal.
REFUSED = [
    ("http = 0.0.0.0", "", "add to /etc/aurora/node.conf:\n    access = write\n"),
    ("", "Environment=AURORA_HTTP=0.0.0.0", "AURORA_ACCESS=write"),
    ("", f"Environment=MORE=--bind=0.0.0.0\n{COMMAND} $MORE {CONFIG} --cors-origin *",
     "--key-file"),
    ("", f"{COMMAND} --config /etc/aurora/other.conf", "add to /etc/aurora/other.conf"),
    ("data = /var/lib/aurora", f"Environment=AURORA_DATA=/var/tmp\n{COMMAND} {CONFIG}",
     "AURORA_DATA"),
    (f"{TLS}utf16.pem", "", "UTF-16"),
    ("acess = write", "", "did you mean access"),
]  # fmt: skip
# The node can start only because of the drop-in.
ACCEPTED = (f"http = 0.0.0.0\n{TLS}mounted/key.pem",
            "Environment=AURORA_ACCESS=write\nSupplementaryGroups=ann\n"
            "BindReadOnlyPaths=/etc/tls:/etc/aurora/mounted")  # fmt: skip
FILES = """cd /etc/aurora; echo http = 0.0.0.0 >other.conf; mkdir /etc/tls mounted
openssl req -config /dev/null -x509 -newkey ed25519 -nodes -subj /CN=a \
    -keyout key.pem -out chain.pem
iconv -t UTF-16 key.pem >utf16.pem; install -g ann -m 640 key.pem /etc/tls"""


@pytest.fixture(name="host")
def bare_host(tmp_path: Path) -> Iterator[Host]:
    with connected_hosts(tmp_path, 1) as (host,):
        yield host


@pytest.fixture(name="old_installer", scope="module")
def built_old_installer(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return release_installer(tmp_path_factory.mktemp("release"))


def install_old(host: Host, installer: Path) -> None:
    shutil.copytree(installer.parent, host.folder / "run/old")
    host.do("/run/old/install")


def configure(host: Host, programs: str, config: str, drop_in: str) -> None:
    """Does not tell systemd, because the upgrade would."""
    (host.folder / "etc/aurora/node.conf").write_text(f"{config}\n")
    path = host.folder / "etc/systemd/system/aurora.service.d/test.conf"
    path.parent.mkdir(exist_ok=True)
    path.write_text(f"[Service]\n{drop_in.replace('BIN', programs)}\n")


def installed(host: Host, programs: str) -> tuple[str, str]:
    files = f"{programs}/aurora {programs}/aurora-node /usr/local/lib /etc/systemd/system/*.service"
    return host.service("MainPID"), host.sh(f"ls -iR {files} 2>&1; cat /etc/aurora/keys")


def check_upgrade(host: Host, programs: str, upgrade: str, status: int, check: str = "") -> None:
    """`check` is a line of shell that must succeed after each refusal."""
    host.sh(FILES)
    before = installed(host, programs)
    for config, drop_in, reason in REFUSED:
        configure(host, programs, config, drop_in)
        assert reason in host.sh(f"AURORA_ACCESS=open {upgrade}", status=status)
        assert installed(host, programs) == before and OLD.version in host.sh("aurora members")
        host.sh(check)
    configure(host, programs, *ACCEPTED)
    host.sh(upgrade)
    assert host.service("ActiveState") == "active" and host.service("MainPID") != before[0]
    assert OLD.version not in host.sh("aurora-node --version")


def test_the_installer_refuses_before_it_replaces_anything(host: Host, old_installer: Path) -> None:
    install_old(host, old_installer)
    check_upgrade(host, "/usr/local/bin", str(STATIC / "install"), 1)


def test_the_installer_creates_no_key_for_a_node_that_has_lost_its_own(
    host: Host, old_installer: Path
) -> None:
    install_old(host, old_installer)
    assert "/etc/aurora/keys" in host.sh(f"rm /etc/aurora/keys; {STATIC}/install", status=1)
    assert OLD.version in host.sh("aurora members")
    host.sh(f"aurora uninstall && {STATIC}/install", status=1)
    assert not (host.folder / "etc/aurora/keys").exists()


def test_the_installer_checks_a_users_own_node(host: Host) -> None:
    (host.folder / "run/ann/.local/share/aurora").mkdir(parents=True)
    (host.folder / "run/ann/.local/share/aurora/node.conf").write_text("http = 0.0.0.0\n")
    host.has_systemd = False
    host.sh("chown -R ann /run/ann; rm /usr/bin/systemctl")
    assert "access = write" in host.sh(f"{STATIC}/install", "ann", status=1)
    assert not (host.folder / "run/ann/.local/bin/aurora-node").exists()


def test_a_keyless_cluster_upgrades_once_it_is_declared_open(
    tmp_path: Path, old_installer: Path
) -> None:
    config = "bind = 0.0.0.0\nhttp = 0.0.0.0\nseed = 10.0.0.1\n"
    with connected_hosts(tmp_path, 2) as hosts:
        for host in hosts:
            install_old(host, old_installer)
            configure(host, "/usr/local/bin", config, KEYLESS)
            host.sh("systemctl daemon-reload; systemctl restart aurora")
        for host, other in (hosts, hosts[::-1]):
            assert "access = open" in host.do(STATIC / "install", status=1)
            host.sh(f"echo access = open >>/etc/aurora/node.conf; {STATIC}/install")
            host.sh("aurora status --wait --min-nodes 2 --timeout 60")
            body = json.dumps({"peer_id": f"via-{host.name}", "port": 80, "archetypes": ["a"]})
            other.do("curl", "-fsS", f"10.0.0.{host.name[-1]}:4780/dev/register", "-d", body)
            wait_until(lambda: f"via-{host.name}" in other.sh("aurora peers"), 10, "it has spread")


def empty_package(folder: Path, name: str, provides: str = "nothing") -> Path:
    (folder / name / "DEBIAN").mkdir(parents=True)
    (folder / name / "DEBIAN/control").write_text(
        f"Package: {name}\nVersion: 1\nArchitecture: all\nMaintainer: a <a@b.invalid>\n"
        f"Description: a\nProvides: {provides}\n"
    )
    run("dpkg-deb", "--build", folder / name)
    return folder / f"{name}.deb"


@pytest.mark.release_check("builds the packages")
def test_the_packages_refuse_together_and_leave_apt_usable(host: Host, tmp_path: Path) -> None:
    new = list(current_packages().values())
    old = release_packages(tmp_path / "release")
    # The machine has the libraries, but dpkg's database does not list them.
    fields = [run("dpkg-deb", "--show", "--showformat=${Depends},${Pre-Depends}", file)
              for file in old + new]  # fmt: skip
    needs = set(re.findall(r"(?:^|,) *(?!aurora)([\w.+-]+)", ",".join(fields)))
    libraries = empty_package(tmp_path, "libraries", ", ".join(f"{n} (= 9:9)" for n in needs))
    other = empty_package(tmp_path, "other")
    host.sh("mkdir -p /etc/apt/apt.conf.d /etc/apt/preferences.d /var/lib/apt/lists /var/log/apt")
    host.sh("mkdir -p /var/cache/apt/archives /etc/dpkg; echo force-unsafe-io >/etc/dpkg/dpkg.cfg")
    apt = "apt-get -y -o Dpkg::Use-Pty=0 install"
    host.sh(f"{apt} {libraries} {old[0]} {old[1]}")
    usable = f'[ -z "$(dpkg --audit)" ] && {apt} {other} && dpkg --purge other'
    configure(host, "/usr/bin", "http = 0.0.0.0", "")
    before = installed(host, "/usr/bin")
    for files in (new[:1], new[1:2], new[::-1]):
        host.do("dpkg", "--install", *files, status=1)
        assert installed(host, "/usr/bin") == before
        host.sh(usable)
    check_upgrade(host, "/usr/bin", f"{apt} {' '.join(map(str, new))}", 100, usable)
    assert not list((host.folder / "var/lib/dpkg/info").glob("*.checker"))
