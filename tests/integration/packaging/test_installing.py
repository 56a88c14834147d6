# SPDX-License-Identifier: Apache-2.0
"""Machines without Aurora get it from a member that invites them."""

from __future__ import annotations

import os
import re
import shlex
import shutil
import stat
from pathlib import Path
from typing import Iterator, List

import pytest
import requests

import certificates
from harness import BUILD, Cluster, Node, aurora, run, secret_file, wait_until
from hosts import OWNER, Host, connected_hosts
from installations import check_boots

ROOT = Path(__file__).resolve().parents[3]
STATIC = BUILD / "static"

pytestmark = [
    pytest.mark.extended("needs root and `make static`"),
    pytest.mark.skipif(not STATIC.exists(), reason="made by `make static`"),
    pytest.mark.skipif(os.geteuid() != 0, reason="only root can make namespaces"),
]


@pytest.fixture(name="hosts")
def bare_hosts(tmp_path: Path) -> Iterator[List[Host]]:
    with connected_hosts(tmp_path, 3) as hosts:
        yield hosts


def test_three_lines_make_a_cluster_of_three_hosts(hosts: List[Host]) -> None:
    first, *others = hosts
    first.do(STATIC / "install")
    for host in others:
        line = first.do("aurora", "invite", "--bind", "10.0.0.1")
        assert line.count("\n") == 1
        host.do("sh", "-c", f"cd /run && {line}")
        assert not (host.folder / "run/aurora.sh").exists()
    wait_until(lambda: first.do("aurora", "members").count("alive") == 3, 10, "all are there")
    for host in others:
        keys = host.folder / "etc/aurora/keys"
        assert keys.read_text() == (first.folder / "etc/aurora/keys").read_text()
        assert stat.S_IMODE(keys.stat().st_mode) == 0o600
        for program in ("aurora", "aurora-node"):
            given = (host.folder / "usr/local/bin" / program).read_bytes()
            assert given == (STATIC / program).read_bytes(), "it can invite others, too"
        for rules in ROOT.glob("monitoring/*.yml"):
            installed = host.folder / "usr/local/share/aurora" / rules.name
            assert installed.read_bytes() == rules.read_bytes()
        notice = host.folder / "usr/local/share/doc/aurora/NOTICE"
        assert notice.read_bytes() == (STATIC / "NOTICE").read_bytes()
        unit = (host.folder / "etc/systemd/system/aurora.service").read_text()
        assert "ExecStart=/usr/local/bin/aurora-node " in unit
    check_boots(others[0], "/usr/local/bin")


def invited(first: Host) -> str:
    """Installs Aurora on the first host. Returns the command for another one."""
    first.do(STATIC / "install")
    return first.do("aurora", "invite", "--bind", "10.0.0.1")


def test_without_systemd_the_node_runs_as_long_as_the_command(hosts: List[Host]) -> None:
    first, second, _ = hosts
    second.has_systemd = False
    line = invited(first).strip()
    second.do("sh", "-c", f"cd /run && export HOME=/run AURORA_DATA=/run/another && "
                          f"({line}) >/run/output 2>&1 &")  # fmt: skip
    wait_until(lambda: re.search("host2 +alive", first.do("aurora", "members")), 20, "it runs")


def test_an_installed_command_that_is_too_old_is_named(hosts: List[Host]) -> None:
    first, second, _ = hosts
    second.has_systemd = False
    second.sh("cd /usr/local; mkdir -p bin; echo '#!/bin/sh' | tee bin/aurora bin/aurora-node; "
              "chmod +x bin/aurora*")  # fmt: skip
    assert "/usr/local/bin/aurora is too old" in second.sh(invited(first), status=1)


def test_another_architecture_is_named(hosts: List[Host]) -> None:
    first, second, _ = hosts
    line = invited(first)
    (second.folder / "run/bin/uname").write_text("#!/bin/sh\necho riscv64\n")
    (second.folder / "run/bin/uname").chmod(0o755)
    assert "this machine is riscv64" in second.do("sh", "-c", f"cd /run && {line}", status=1)
    assert not (second.folder / "usr/local/bin").exists()


def test_one_invitation_serves_both_processors(hosts: List[Host], tmp_path: Path) -> None:
    """The build for the other processor is this one, with a script that claims otherwise."""
    first, second, third = hosts
    other = "x86_64" if os.uname().machine == "aarch64" else "aarch64"
    (second.folder / "run/bin/uname").write_text(f"#!/bin/sh\necho {other}\n")
    (second.folder / "run/bin/uname").chmod(0o755)
    first.do(STATIC / "install")
    first.do("rm", "-f", f"/usr/local/lib/aurora/aurora-node-{other}")  # from `make static-arm64`
    error = second.sh(first.do("aurora", "invite", "--bind", "10.0.0.1"), status=1)
    assert "make static" in error and f"/usr/local/lib/aurora/aurora-node-{other}" in error

    both = shutil.copytree(STATIC, tmp_path / "both")
    programs = [BUILD / "linked/aurora-node", STATIC / "aurora"]
    script = run("packaging/bundle", other, *programs, STATIC / "NOTICE", cwd=ROOT)
    build = b"".join(file.read_bytes() for file in programs) + script.encode()
    (both / f"aurora-node-{other}").write_bytes(build)
    first.do(both / "install")
    for host, expected in ((second, build), (third, (STATIC / "aurora-node").read_bytes())):
        host.sh(first.sh("aurora invite"))
        assert (host.folder / "usr/local/bin/aurora-node").read_bytes() == expected


def test_a_used_invitation_is_named(hosts: List[Host]) -> None:
    first, second, third = hosts
    line = invited(first)
    second.sh(line)
    assert "used or expired" in third.sh(line, status=1)
    first.sh("aurora invite")  # the node hands out its programs again
    assert "already been used" in third.sh(line, status=3)
    third.sh(first.sh("aurora invite"))


@pytest.mark.parametrize("has_curl", [True, False])
def test_a_proxy_and_a_private_certificate_are_no_obstacle(
    hosts: List[Host], tmp_path: Path, has_curl: bool
) -> None:
    first, second, _ = hosts
    first.do(STATIC / "install")
    for file, name in zip(certificates.Authority(tmp_path / "ca").sign("hub"), ("cert", "key")):
        first.sh(f"install -o aurora -m 400 {file} /etc/aurora/{name}; "
                 f"echo tls-{name} = /etc/aurora/{name} >>/etc/aurora/node.conf")  # fmt: skip
    line = first.sh("aurora invite --bind 10.0.0.1")
    if not has_curl:
        if not shutil.which("wget"):
            pytest.skip("needs wget")
        links = "ln -s /usr/bin/* /usr/sbin/* /run/bin 2>/dev/null; rm /run/bin/curl"
        line = f"{links}; PATH=/run/bin:/usr/local/bin; {line}"
    assert "has joined" in second.sh(f"export https_proxy=http://127.0.0.1:9; {line}")


def files_in(host: Host, *folders: str) -> List[Path]:
    found = (file for name in folders for file in (host.folder / name).rglob("*"))
    return [file for file in found if file.is_file()]


def test_uninstall_keeps_the_data_unless_asked(hosts: List[Host]) -> None:
    host = hosts[0]
    host.sh(f"{STATIC}/install")
    installed = files_in(host, "usr/local", "etc/systemd/system")
    identity = (host.folder / "var/lib/aurora/identity").read_bytes()
    assert "try sudo" in host.sh("aurora uninstall", OWNER, status=3)
    assert "--yes" in host.sh("aurora uninstall --purge", status=3)
    said = host.sh("aurora uninstall")
    assert all(f"delete: /{file.relative_to(host.folder)}\n" in said for file in installed)
    assert not files_in(host, "usr/local", "etc/systemd/system")
    host.sh("curl -s 127.0.0.1:4780", status=7)
    host.sh(f"{STATIC}/install")
    assert (host.folder / "var/lib/aurora/identity").read_bytes() == identity
    host.sh("aurora uninstall --purge --yes")
    assert not files_in(host, "usr/local", "etc/systemd/system", "etc/aurora", "var/lib/aurora")
    assert "aurora" not in host.sh("cat /etc/passwd /etc/group")


def test_uninstall_reports_a_user_that_it_cannot_delete(hosts: List[Host]) -> None:
    host = hosts[0]
    host.sh(f"{STATIC}/install; ln -s /bin/false /run/bin/userdel")
    assert "Run as root: userdel aurora" in host.sh("aurora uninstall --purge --yes", status=3)
    assert not files_in(host, "usr/local", "etc/aurora")


def test_a_user_without_systemd_uninstalls_their_own_node(hosts: List[Host]) -> None:
    first, second, _ = hosts
    second.has_systemd = False
    # The user cannot write to the current directory.
    second.sh(f"(cd /; {invited(first).strip()}) >log 2>&1 &", OWNER)
    wait_until(lambda: re.search("host2 +alive", first.do("aurora", "members")), 20, "it runs")
    second.sh(".local/bin/aurora uninstall --purge --yes", OWNER)
    assert not files_in(second, f"run/{OWNER}/.local")
    assert first.do("aurora", "members").count("alive") == 1


def test_make_uninstall_stops_only_its_own_service(hosts: List[Host]) -> None:
    host = hosts[0]
    host.do(STATIC / "install")
    make = f"make -C {ROOT} uninstall UNITDIR=/etc/systemd/system"
    host.sh(f"{make} DESTDIR=/run/stage PURGE=1; aurora status")
    assert "keep: " in host.sh(make)
    host.sh("curl -s 127.0.0.1:4780", status=7)
    assert not files_in(host, "usr/local/bin", "etc/systemd/system")
    assert files_in(host, "var/lib/aurora")
    assert "keep: " in host.sh(f"{make} PREFIX=/opt PURGE=1") and files_in(host, "etc/aurora")
    host.sh(f"{make} PURGE=1")
    assert not files_in(host, "etc/aurora", "var/lib/aurora")
    assert "aurora" not in host.sh("cat /etc/passwd /etc/group")


def test_changed_programs_are_not_installed(hosts: List[Host]) -> None:
    host = hosts[0]
    (host.folder / "run/install").mkdir()
    changed = (STATIC / "aurora-node").read_bytes().replace(b"GNU", b"GNV")
    (host.folder / "run/install/programs").write_bytes(changed)
    host.do("sh", "-c", "cd /run && python3 -m http.server 8000 >/run/output 2>&1 &")
    host.do("sh", "-c", "until curl -fso /dev/null 127.0.0.1:8000; do sleep 0.05; done")
    shutil.copy(STATIC / "install", host.folder / "run/aurora.sh")
    said = host.do("sh", "/run/aurora.sh", "127.0.0.1:8000/secret", status=1)
    assert "changed in transit" in said
    assert not (host.folder / "usr/local/bin").exists()


# --- Downloads from the inviting node ---


@pytest.fixture(name="member")
def static_member(cluster: Cluster) -> Node:
    cluster.program = STATIC / "aurora-node"
    keys = secret_file(cluster.folder / "member.keys", aurora("key", "new") + "\n")
    node: Node = cluster.add("member", ["--key-file", keys])
    return node


def test_programs_are_given_only_while_an_invitation_is_open(member: Node, tmp_path: Path) -> None:
    paths = [member.url("/install"), member.url("/install/programs")]
    assert [requests.get(path, timeout=10).status_code for path in paths] == [404, 404]
    line = aurora("invite", "--data", member.data)
    assert [requests.get(path, timeout=10).status_code for path in paths] == [200, 200]
    aurora("accept", shlex.split(line)[-1], "--data", tmp_path / "new")
    assert [requests.get(path, timeout=10).status_code for path in paths] == [404, 404]


def test_a_changed_script_does_not_run(member: Node, tmp_path: Path) -> None:
    line = aurora("invite", "--data", member.data)
    script = requests.get(member.url("/install"), timeout=10).text
    # If the check is broken, the script runs on this machine, so it must exit before installing.
    (tmp_path / "install").write_text(script.replace("\n", "\ntouch here; exit\n", 1))
    line = re.sub("for u in [^;]+", f"for u in file://{tmp_path}", line)
    said = run("sh", "-c", line, cwd=tmp_path, status=1)
    assert "touch here" in (tmp_path / "aurora.sh").read_text()
    assert "invitation" in said and not (tmp_path / "here").exists()
