# SPDX-License-Identifier: Apache-2.0
"""Tests .ci/packages with fake programs instead of apt."""

from __future__ import annotations

import os
import pathlib
import pty
import re
import shutil
import subprocess

import pytest

from harness import ended

pytestmark = pytest.mark.extended("tests the packaging, and not the programs")

ROOT = pathlib.Path(__file__).resolve().parents[3]
PACKAGES = ROOT / ".ci" / "packages"
BUSY = "E: Could not get lock /var/lib/apt/lists/lock. It is held by process 4321 (apt-get)"
INSTALL = "install -y -qq --no-install-recommends"


@pytest.fixture
def machine(tmp_path: pathlib.Path) -> pathlib.Path:
    """A folder with fake programs. pkg-config does not know the libraries that the file `hidden`
    lists, until apt-get has installed something. apt-get's arguments go to the file `calls`."""
    (tmp_path / "os-release").write_text("ID=debian\n")
    (tmp_path / "hidden").write_text("libsodium\n")
    program(tmp_path, "pkg-config", f'! grep -qx -e "$2" {tmp_path}/hidden || exit 1\n'
                                    f'exec {shutil.which("pkg-config")} "$@"')
    program(tmp_path, "apt-get", f'echo "$*" >> {tmp_path}/calls\n'
                                 f'[ "$1" != install ] || : > {tmp_path}/hidden')
    program(tmp_path, "sleep", "exit 0")
    program(tmp_path, "sudo", 'exec "$@"')
    return tmp_path


def program(folder: pathlib.Path, name: str, text: str) -> None:
    (folder / name).write_text(f"#!/bin/sh\n{text}\n", encoding="utf-8")
    (folder / name).chmod(0o755)


def environment(machine: pathlib.Path, **more: str) -> dict[str, str]:
    path = f"{machine}:{os.environ['PATH']}"
    return {"PATH": path, "OS_RELEASE": f"{machine}/os-release", **more}


def install(machine: pathlib.Path, **more: str) -> subprocess.CompletedProcess[str]:
    return ended(PACKAGES, env=environment(machine, **more), stdin=subprocess.DEVNULL)


def calls(machine: pathlib.Path) -> list[str]:
    return (machine / "calls").read_text().splitlines() if (machine / "calls").exists() else []


def test_the_package_manager_is_not_called_if_nothing_is_missing(machine: pathlib.Path) -> None:
    (machine / "hidden").write_text("")
    for name in ("dpkg-query", "dpkg", "apt-cache", "sudo"):
        program(machine, name, f"echo {name} >> {machine}/calls")
    done = install(machine)
    assert (done.returncode, done.stdout, done.stderr, calls(machine)) == (0, "", "", [])


def test_only_what_is_missing_is_installed(machine: pathlib.Path) -> None:
    assert install(machine).returncode == 0
    assert calls(machine) == ["update -qq", f"{INSTALL} libsodium-dev"]


@pytest.mark.parametrize("shown, package", [("x", "libmsgpack-c-dev"), ("", "libmsgpack-dev")])
def test_a_renamed_package_gets_the_name_that_apt_knows(machine, shown, package) -> None:
    (machine / "hidden").write_text("msgpack\nmsgpack-c\n")
    program(machine, "apt-cache", f"echo {shown}")
    assert install(machine).returncode == 0
    assert calls(machine)[-1] == f"{INSTALL} {package}"


@pytest.mark.parametrize("typed, installs", [("y\n", True), ("\n", True), ("n\n", False),
                                             ("\x04", False)])
def test_make_asks_first_at_a_terminal(machine, typed, installs) -> None:
    keyboard, terminal = pty.openpty()
    try:
        os.write(keyboard, typed.encode())
        done = ended("make", "-C", ROOT, f"BUILD={machine}/build", f"{machine}/build/version.o",
                     env=environment(machine), stdin=terminal)
    finally:
        os.close(keyboard)
        os.close(terminal)
    assert "libsodium-dev" in done.stderr and "[Y/n]" in done.stderr
    assert (done.returncode == 0, bool(calls(machine))) == (installs, installs)


@pytest.mark.parametrize("value, cause", [("no", "libsodium-dev"), ("never", "ask, yes or no")])
def test_the_switch_forbids_installing(machine, value, cause) -> None:
    done = ended("make", "-C", ROOT, f"BUILD={machine}/build", f"INSTALL_PACKAGES={value}",
                 env=environment(machine))
    assert done.returncode != 0 and cause in done.stderr and not calls(machine)
    assert not (machine / "build").exists(), "it stops before building anything"


@pytest.mark.parametrize("release, advice", [
    ("ID=fedora", "dnf install libsodium-devel\n"),
    ('ID=almalinux\nID_LIKE="rhel centos"', "dnf install libsodium-devel\n"),
    ("ID=arch", "pacman -S libsodium\n"),
    ("ID=gentoo", "libsodium-dev\n"),
])
def test_other_distributions_stop_and_name_their_packages(machine, release, advice) -> None:
    (machine / "os-release").write_text(release)
    done = install(machine, INSTALL_PACKAGES="yes")
    assert done.returncode == 1 and advice in done.stderr and not calls(machine)


@pytest.mark.parametrize("name, value", [("CC", "no-such-cc"), ("CFLAGS", "--no-such-option")])
def test_a_wrong_setting_is_not_taken_for_a_missing_package(machine, name, value) -> None:
    done = install(machine, **{name: value})
    assert done.returncode == 1 and name in done.stderr and not calls(machine)


@pytest.mark.parametrize("version, compiler", [("12", "clang-22"), ("15.2.0", "clang-22"),
                                               ("16.1.0", "gcc"), ("17", "gcc")])
def test_clang_replaces_a_gcc_that_is_too_old(machine, version, compiler) -> None:
    program(machine, "gcc", f"echo {version}")
    assert ended(PACKAGES, "--compiler", env=environment(machine)).stdout == f"{compiler}\n"


def test_an_old_compiler_is_refused_with_the_versions_that_work(machine: pathlib.Path) -> None:
    done = install(machine, CPPFLAGS="-U__GNUC__ -D__GNUC__=15 -U__clang_major__")
    assert done.returncode == 1 and "GCC 16 or Clang 22" in done.stderr and not calls(machine)


def test_an_old_node_js_is_refused_with_the_version_that_works(machine: pathlib.Path) -> None:
    program(machine, "node", "echo v24.1.0")
    done = ended(PACKAGES, "reference", env=environment(machine))
    assert done.returncode == 1 and "Node.js 26" in done.stderr and not calls(machine)


def test_a_library_that_stays_missing_is_reported(machine: pathlib.Path) -> None:
    program(machine, "apt-get", "exit 0")
    done = install(machine)
    assert done.returncode == 1 and "still not found: libsodium-dev" in done.stderr


def test_it_waits_while_apt_is_busy_and_says_so(machine: pathlib.Path) -> None:
    log = machine / "calls"
    is_third = f'[ "$(grep -c "$1" {log})" -gt 2 ]'
    refuses = f'{{ echo "{BUSY}" >&2; exit 100; }}'
    program(machine, "apt-get",
            f'echo "$1" >> {log}; {is_third} || {refuses}; : > {machine}/hidden')
    done = install(machine)
    assert done.returncode == 0, done.stderr
    assert calls(machine) == ["update"] * 3 + ["install"] * 3
    assert done.stdout.count("waiting") == 1


def test_another_failure_of_apt_is_shown_and_ends_it(machine: pathlib.Path) -> None:
    program(machine, "apt-get", 'echo "E: Unable to locate package" >&2; exit 100')
    done = install(machine)
    assert done.returncode == 1 and "locate" in done.stderr


def test_a_shell_function_is_not_taken_for_a_program() -> None:
    """`command -v` also finds functions, so none may be named after a program that is needed."""
    text = PACKAGES.read_text()
    functions = set(re.findall(r"^(\w+)\(\)", text, re.MULTILINE))
    needed = re.findall(r"\bprogram ([\w-]+)", text)
    needed += " ".join(re.findall(r"^ +programs (.*)", text, re.MULTILINE)).split()
    assert "program" in functions and "firefox" in needed
    assert not functions.intersection(needed)


def test_goals_agree_on_the_package_of_a_program() -> None:
    """Two packages of one program conflict, so apt would refuse to install both goals at once."""
    text = PACKAGES.read_text()
    packages = {name: {name} for line in re.findall(r"^ +programs (.*)", text, re.MULTILINE)
                for name in line.split()}
    for package, name in re.findall(r"\bneed '?([^ ,']+)\S* program ([\w-]+)$", text, re.MULTILINE):
        packages.setdefault(name, set()).add(package)
    assert packages["dockerd"] == {"docker.io"}
    assert not {name: found for name, found in packages.items() if len(found) > 1}


@pytest.mark.parametrize("goal", ["all", "install", "static", "deb"])
def test_every_build_requires_esbuild(machine, goal) -> None:
    done = ended(PACKAGES, goal, stdin=subprocess.DEVNULL,
                 env=environment(machine, INSTALL_PACKAGES="no", ESBUILD="no-such-esbuild"))
    assert done.returncode == 1 and re.search(r"missing: .*\besbuild\b", done.stderr)
