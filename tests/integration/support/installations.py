# SPDX-License-Identifier: Apache-2.0
"""Installs this build or a release on a machine of hosts.py, and checks its service."""

import json
import os
import re
import shutil

import pytest

import releases
from harness import BUILD, alone_in, run, wait_until
from hosts import ROOT

STATIC = BUILD / "static"
BOOTS = int(os.environ.get("AURORA_TEST_BOOTS", "1"))
LONG = BOOTS > 1
only_long = pytest.mark.skipif(not LONG, reason="runs in `make test-systemd`")
OLD = releases.PREVIOUS


def install_packages(host, files, status=0):
    """The machine has the libraries, but dpkg's database does not list them."""
    return host.do("dpkg", "--force-depends", "--force-unsafe-io", "--install", *files,
                   status=status)  # fmt: skip


def current_packages():
    """Builds the packages, once for all of a run's processes. Returns {name: file}."""
    quickly = {"DPKG_DEB_COMPRESSOR_LEVEL": "1", "DEB_BUILD_OPTIONS": "noautodbgsym"}
    # Another spelling of the build folder would relink the programs while other tests run them.
    build = os.path.relpath(BUILD, ROOT)
    mark = BUILD / "deb" / os.environ.get("PYTEST_XDIST_TESTRUNUID", f"run-{os.getpid()}")
    with alone_in(BUILD / "deb-lock"):
        if not mark.exists():
            # In this user namespace, make runs as an ordinary user who owns the checkout.
            run("unshare", "--map-user=4321", "--map-group=4321", "make", "-C", ROOT,
                f"BUILD={build}", "deb", env={**os.environ, **quickly})  # fmt: skip
            mark.touch()
    files = {file.name.split("_")[0]: file for file in (BUILD / "deb").glob("*.deb")}
    return dict(sorted(files.items()))


def release_installer(folder, release=OLD, has_source=False):
    """Returns the old release's own installer, with its dynamically linked programs."""
    programs = [releases.program(release, name=name) for name in ("aurora-node", "aurora")]
    static = folder / "build/static"
    static.mkdir(parents=True)
    archive = folder / "source.tar"
    paths = [] if has_source else ["packaging", "version.h", "monitoring"]
    run("git", "-c", "tar.umask=022", "archive", "-o", archive, release.commit, *paths, cwd=ROOT)
    shutil.unpack_archive(archive, folder)
    (static / "NOTICE").write_text("aurora\n")
    script = run("packaging/bundle", os.uname().machine, *programs, static / "NOTICE", cwd=folder)
    (static / "install").write_text(script)
    (static / "install").chmod(0o755)
    content = b"".join(program.read_bytes() for program in programs) + script.encode()
    (static / "aurora-node").write_bytes(content)
    return static / "install"


def release_packages(folder, release=OLD):
    """Packages the old release's node and command with its own debian/ directory. The simulator and
    the manual pages come from this build."""
    build = release_installer(folder, release, has_source=True).parents[1]
    for name in ("aurora-node", "aurora"):
        shutil.copy(releases.program(release, name=name), build)
    for name in ("aurora-sim", "static-packages"):
        shutil.copy(BUILD / name, build)
    shutil.copytree(BUILD / "man", build / "man")
    (build / "deb").mkdir()
    (build / "commit").touch()
    (folder / "Makefile").write_text("all man static:\n")
    quickly = {"DPKG_DEB_COMPRESSOR_TYPE": "none", "DEB_BUILD_OPTIONS": "nostrip", "MAKEFLAGS": ""}
    run("debian/rules", "binary", cwd=folder, env={**os.environ, **quickly, "BUILD": "build"})
    return [next(build.glob(f"deb/{name}_*.deb")) for name in ("aurora", "aurora-node")]


def membership(host):
    names = ("etc/aurora/keys", "etc/aurora/node.conf", "var/lib/aurora/identity")
    return [(host.folder / name).read_bytes() for name in names]


def assert_runs(host, directory):
    """Asserts that the service is enabled, and runs the program that is now in this directory."""
    found = host.sh("readlink /proc/$(systemctl show --value -p MainPID aurora)/exe; "
                    "systemctl is-enabled aurora; systemctl is-active aurora aurora-keys.path")
    assert found.split() == [f"{directory}/aurora-node", "enabled", "active", "active"]


def check_boots(host, directory):
    """Reboots the machine. Each shutdown must drain the node, and each boot must start it."""

    def drains():
        return len(re.findall(r' leaving: .* why="aurora drain"', host.log()))

    before = drains()
    for _ in range(BOOTS):
        host.reboot()
        assert_runs(host, directory)
    assert drains() - before == BOOTS
    assert "ordering cycle" not in host.sh("journalctl --boot --output=cat")
    print(f"{BOOTS} of {BOOTS} boots started the node, and all shutdowns drained it")


def fingerprints(host):
    status = json.dumps(json.loads(host.sh("aurora key status --json || true") or "{}"))
    return re.findall(r'"fingerprint": "(\w+)"', status)


def check_key_is_followed(host, edit="aurora key new >/etc/aurora/keys"):
    """Runs a command that leaves only a new key in the file, and waits until the node uses it."""
    before = set(fingerprints(host))
    assert before
    host.sh(edit)

    def is_followed():
        is_copied = host.sh("cmp /etc/aurora/keys /run/aurora/keys 2>&1 || true") == ""
        return is_copied and len(now := set(fingerprints(host))) == 1 and not now & before

    wait_until(is_followed, 30, "the node has only the new key")
