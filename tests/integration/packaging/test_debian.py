# SPDX-License-Identifier: Apache-2.0
"""Installs, upgrades, removes and purges the Debian packages in a minimal system, and checks the
restrictions of the systemd service."""

import pathlib
import re
import shutil

import pytest

from harness import BUILD, aurora, run, wait_until
from hosts import connected_hosts
from installations import (STATIC, assert_runs, check_boots, check_key_is_followed,
                           current_packages, install_packages, membership, only_long,
                           release_packages)  # fmt: skip
from markdown_links import assert_has_whole_manual
from public_lab import UP, PublicHost, public_lab

pytestmark = pytest.mark.extended("needs root and `make static`", minutes=5)

ROOT = pathlib.Path(__file__).resolve().parents[3]
UNIT = "aurora.service"


@pytest.fixture(scope="module")
def packages():
    files = current_packages()
    return {name: files[name] for name in ("aurora", "aurora-node")}


class System:
    """A minimal Debian in a folder, with the dependencies of the packages."""

    def __init__(self, folder, packages):
        self.folder = folder
        needs = set()
        for file in packages.values():
            listed = run("dpkg-deb", "--field", file, "Depends", "Pre-Depends")
            listed = listed.replace("Pre-Depends:", ",").replace("Depends:", "")
            needs |= {one.split("|")[0].split("(")[0].strip() for one in listed.split(",")}
        needs -= {"", "aurora"}
        include = f"--include={','.join(sorted(needs))}"
        run("mmdebstrap", "--variant=apt", include, "bookworm", folder)

    def run(self, *words):
        return run("chroot", self.folder, *words)

    def install(self, *files):
        for file in files:
            shutil.copy(file, self.folder / "tmp")
        names = [f"/tmp/{file.name}" for file in files]
        return self.run("env", "DEBIAN_FRONTEND=noninteractive", "dpkg", "--install", *names)

    def path(self, name):
        return self.folder / name.lstrip("/")


@pytest.fixture(scope="module")
def system(packages, tmp_path_factory):
    return System(tmp_path_factory.mktemp("debian") / "root", packages)


def calls_in(group):
    """Returns the system calls in a systemd filter group, including nested groups."""
    found = set()
    for line in run("systemd-analyze", "syscall-filter", group).splitlines()[1:]:
        name = line.partition("#")[0].strip()
        found |= calls_in(name) if name.startswith("@") else {name} - {""}
    return found


def test_a_node_makes_no_system_call_that_its_unit_forbids(cluster, tmp_path):
    unit = (ROOT / "debian" / "aurora-node.aurora.service").read_text(encoding="utf-8")
    allowed = set()
    for words in re.findall("^SystemCallFilter=(.*)", unit, re.M):
        groups = set().union(*map(calls_in, words.strip("~").split()))
        allowed = allowed - groups if words.startswith("~") else allowed | groups
    trace = tmp_path / "trace"
    node = cluster.add("n0", ["--stun", "127.0.0.1:0", "--http-threads", "2"],
                       prefix=["strace", "--follow-forks", "-qq", "-o", trace])
    node.register("p")
    assert node.peers() and node.get("/").ok
    aurora("leave", "--data", node.data)
    assert node.process.wait(20) == 0
    made = set(re.findall(r"^\d+ +(?:<\.\.\. )?([a-z]\w+)[ (]", trace.read_text(), re.M))
    assert {"openat", "recvmmsg", "epoll_wait"} <= made and made <= allowed, made - allowed


def older(file, folder):
    """Repacks the package as version 0.9, which had a conffile."""
    tree = folder / "tree"
    run("dpkg-deb", "--raw-extract", file, tree)
    control = tree / "DEBIAN" / "control"
    text = control.read_text(encoding="utf-8")
    version = re.search(r"^Version: (.*)", text, re.M)[1]
    control.write_text(text.replace(version, "0.9"), encoding="utf-8")
    if file.name.startswith("aurora-node_"):
        config = tree / "etc" / "aurora" / "node.conf"
        config.parent.mkdir(parents=True)
        config.write_text("# as version 0.9 explained it\n", encoding="utf-8")
        (tree / "DEBIAN" / "conffiles").write_text("/etc/aurora/node.conf\n", encoding="utf-8")
    run("dpkg-deb", "-Znone", "--build", tree, folder / f"older-{file.name}")
    shutil.rmtree(tree)
    return folder / f"older-{file.name}"


@pytest.mark.release_check("builds the packages")
def test_the_commands_package_has_the_whole_manual(packages, tmp_path):
    run("dpkg-deb", "--extract", packages["aurora"], tmp_path)
    assert_has_whole_manual(tmp_path / "usr/share/doc/aurora")
    units = "".join(path.read_text() for path in ROOT.glob("debian/*.service"))
    pages = re.findall(r"file:///(\S+)", units)
    assert pages and all((tmp_path / page).is_file() for page in pages), pages


@pytest.mark.release_check("runs lintian")
def test_lintian_finds_no_error(packages):
    said = run("lintian", "--allow-root", "--fail-on", "error", *packages.values())
    assert "E: " not in said


@pytest.mark.release_check("runs lintian")
def test_the_simulator_is_a_package_of_its_own_with_plans_to_begin_with(packages):
    (file,) = (BUILD / "deb").glob("aurora-sim_*.deb")
    assert "E: " not in run("lintian", "--allow-root", "--fail-on", "error", file)
    listed = run("dpkg-deb", "--contents", file)
    for path in ("/usr/bin/aurora-sim", "/man1/aurora-sim.1.gz", "/plans/three-regions.plan"):
        assert f"{path}\n" in listed
    assert len(packages) == 2, "no node needs it"


@pytest.mark.release_check("bootstraps a Debian system")
def test_the_service_may_do_little(packages, system):
    system.install(*packages.values())
    run("systemd-analyze", f"--root={system.folder}", "--man=no", "verify", UNIT)
    said = run("systemd-analyze", f"--root={system.folder}", "--offline=true", "--threshold=20",
               "security", UNIT)
    assert "Overall exposure level" in said
    wanted = system.path(f"/etc/systemd/system/multi-user.target.wants/{UNIT}")
    assert wanted.is_symlink(), "it starts with the machine"


@pytest.fixture(name="bare")
def bare_root(tmp_path):
    """A root directory with a shell and wget, and little else."""
    folder = tmp_path / "bare"
    run("mmdebstrap", "--variant=extract", "--include=busybox-static", "bookworm", folder)
    run("chroot", folder, "/bin/busybox", "--install", "-s", "/bin")
    return folder


@pytest.mark.release_check("bootstraps a Debian system")
def test_a_machine_without_aurora_gets_it_from_the_package(packages, bare, tmp_path):
    with connected_hosts(tmp_path, 2) as (first, second):
        second.has_systemd = False
        install_packages(first, packages.values())
        line = first.do("aurora", "invite", "--bind", "10.0.0.1").strip()
        second.do("chroot", bare, "sh", "-c", f"cd /tmp; HOME=/root; ({line}) >/tmp/log 2>&1 &")
        wait_until(lambda: first.do("aurora", "members").count("alive") == 2, 10, "both are there")


@pytest.mark.release_check("bootstraps a Debian system")
def test_upgraded_removed_and_purged(packages, system, tmp_path):
    system.run("dpkg", "--purge", "aurora-node", "aurora")
    system.install(*(older(file, tmp_path) for file in packages.values()))
    keys, config = system.path("/etc/aurora/keys"), system.path("/etc/aurora/node.conf")
    assert not keys.exists(), "the service creates the key at its first start"
    system.run("aurora", "key", "new", "--file", "/etc/aurora/keys")
    before = keys.read_text()
    config.write_text(config.read_text() + "name = mine\n")
    data = system.path("/var/lib/aurora")
    data.mkdir(exist_ok=True)
    (data / "snapshot").write_text("leases")
    system.install(*packages.values())
    assert keys.read_text() == before and config.read_text().endswith("name = mine\n")
    system.run("dpkg", "--remove", "aurora-node")
    assert not system.path("/usr/bin/aurora-node").exists()
    assert keys.exists() and (data / "snapshot").exists(), "who installs it again goes on"
    system.run("dpkg", "--purge", "aurora-node", "aurora")
    assert not data.exists() and not system.path("/etc/aurora").exists()


@pytest.mark.release_check("bootstraps a Debian system")
def test_man_pages_and_completions_are_where_their_programs_look(packages, system):
    system.install(*packages.values())
    share = system.path("/usr/share")
    assert "aurora token" in run("man", "--local-file", share / "man" / "man1" / "aurora.1.gz")
    for path in ("bash-completion/completions/{}", "fish/vendor_completions.d/{}.fish"):
        for program in ("aurora", "aurora-node"):
            assert "--help" in (share / path.format(program)).read_text()
    assert (share / "zsh" / "vendor-completions" / "_aurora").exists()


@pytest.mark.skipif(not (BUILD / "static").exists(), reason="made by `make static`")
@pytest.mark.release_check("bootstraps a Debian system")
def test_without_packages_a_script_makes_the_same_service(packages, system):
    """Must be the last test with `system`: the files that it installs take precedence over those
    of the packages."""
    system.install(*packages.values())
    system.run("dpkg", "--purge", "aurora-node", "aurora")
    shutil.copytree(BUILD / "static", system.path("/opt/static"))
    system.run("/opt/static/install")
    assert not system.path("/etc/aurora/keys").exists()
    assert system.path(f"/etc/systemd/system/multi-user.target.wants/{UNIT}").is_symlink()
    run("systemd-analyze", f"--root={system.folder}", "--man=no", "verify", UNIT)
    # systemd-analyze checks only the first command of each kind.
    unit = system.path(f"/etc/systemd/system/{UNIT}").read_text()
    for program in re.findall(r"^Exec\w+=[-+]*(\S+)", unit, re.M):
        system.run("test", "-x", program)


# --- Under a real systemd ---


@pytest.fixture(name="host")
def bare_host(tmp_path):
    with connected_hosts(tmp_path, 1) as (host,):
        yield host


@only_long
def test_systemd_restarts_an_upgraded_service_unless_it_is_disabled(packages, host):
    install_packages(host, packages.values())
    before = host.service("MainPID")
    install_packages(host, packages.values())
    assert host.service("MainPID") not in (before, "0")
    host.sh("systemctl disable --now aurora")
    install_packages(host, packages.values())
    assert (host.service("UnitFileState"), host.service("ActiveState")) == ("disabled", "inactive")


@only_long
def test_systemd_switches_between_the_installer_and_the_packages(packages, host):
    install_packages(host, packages.values())
    assert host.sh("stat -c '%U %a' /etc/aurora/keys /usr/bin/aurora") == "root 600\nroot 755\n"
    assert host.sh("stat -c %U /var/lib/aurora/identity") == "aurora\n"
    before = membership(host)
    assert "apt-get remove" in host.do(STATIC / "install", status=1)
    assert not (host.folder / "usr/local/bin").exists()
    host.sh("dpkg --force-depends --remove aurora-node aurora")
    assert host.service("ActiveState") == "inactive"
    host.do(STATIC / "install")
    assert "aurora uninstall" in install_packages(host, packages.values(), status=1)
    assert_runs(host, "/usr/local/bin")

    host.sh("aurora uninstall")
    install_packages(host, packages.values())
    check_boots(host, "/usr/bin")
    assert membership(host) == before

    host.sh(f"dpkg --force-depends --remove aurora-node aurora; {STATIC}/install")
    host.sh("dpkg --purge aurora-node aurora")
    assert_runs(host, "/usr/local/bin")
    assert membership(host) == before


@only_long
@pytest.mark.parametrize("removal", ["aurora uninstall --purge --yes", "dpkg -P aurora-node"])
def test_systemd_keeps_the_other_of_two_installations(packages, host, removal):
    """Earlier releases allowed both at once."""
    install_packages(host, packages.values())
    before = membership(host)
    unit = "/lib/systemd/system/aurora.service"
    host.sh(f"mv {unit} hidden; {STATIC}/install && mv hidden {unit}")
    host.sh(removal)
    assert_runs(host, "/usr/bin" if removal.startswith("aurora") else "/usr/local/bin")
    assert membership(host) == before


@only_long
def test_systemd_upgrades_from_the_last_release_and_purges(packages, host, tmp_path):
    install_packages(host, release_packages(tmp_path / "release"))
    before = membership(host)
    install_packages(host, packages.values())
    assert_runs(host, "/usr/bin")
    assert membership(host) == before
    check_key_is_followed(host)
    check_boots(host, "/usr/bin")
    host.sh("dpkg --purge aurora-node aurora")
    assert host.sh("find /etc /var/lib -name '*aurora*'; systemctl list-units -q 'aurora*'") == ""


@only_long
def test_systemd_upgrades_a_public_site(packages, tmp_path):
    with public_lab(tmp_path) as lab:
        host = PublicHost(lab, 1)
        install_packages(host, release_packages(tmp_path / "release"))
        host.public(UP)
        host.sh("aurora register payroll --archetype db --port 4780 --check tcp --ttl 1h")
        output = install_packages(host, packages.values())
        assert "Upgraded the public site" in output and "these services: db\n" in output
        host.sh("nft flush ruleset")
        wait_until(lambda: host.sh("nft list tables"), 60, "the relay has its rules")
        assert host.hourly_run() == 0
        host.sh("systemctl stop aurora-public.timer aurora")
        wait_until(lambda: lab.status("/public-health") == 503, 60, "the monitor fails")


@only_long
def test_systemd_purges_a_data_directory_that_is_a_mount_point(packages, host):
    host.sh("mkdir /var/lib/aurora; mount -t tmpfs none /var/lib/aurora")
    install_packages(host, packages.values())
    host.sh("dpkg --purge aurora-node aurora")
    assert host.sh("ls -A /var/lib/aurora") == "" and not (host.folder / "etc/aurora").exists()
