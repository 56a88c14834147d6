# SPDX-License-Identifier: Apache-2.0
"""The service under a real systemd: boots, upgrades and changes of the key file. test_debian.py
covers the packages. `make test-systemd` runs the long version of both."""

import json
import os
import shutil

import pytest

import manual
from harness import BUILD, ended, run, wait_until
from hosts import ROOT, UNIT_DIRECTORY, connected_hosts
from installations import (LONG, OLD, STATIC, check_boots, check_key_is_followed, fingerprints,
                           membership, only_long, release_installer)  # fmt: skip

pytestmark = [
    pytest.mark.extended("needs root and `make static`"),
    pytest.mark.skipif(not STATIC.exists(), reason="made by `make static`"),
    pytest.mark.skipif(os.geteuid() != 0, reason="only root can make namespaces"),
]
BIN = "/usr/local/bin"
UNIT = "/etc/systemd/system/aurora.service"


@pytest.fixture(name="host")
def bare_host(tmp_path):
    with connected_hosts(tmp_path, 1) as (host,):
        yield host


@pytest.fixture(name="old_installer", scope="module")
def built_old_installer(tmp_path_factory):
    return release_installer(tmp_path_factory.mktemp("release"))


def install_old(host, installer):
    shutil.copytree(installer.parent, host.folder / "run/old")
    host.do("/run/old/install")
    assert OLD.version in host.sh("aurora members")


def test_the_enabled_units_form_no_ordering_cycle(tmp_path):
    """Includes all of the distribution's units, most of which the test machines leave out."""
    units = tmp_path / "etc/systemd/system"
    shutil.copytree(ROOT / "packaging/systemd", units)
    run("systemctl", "--root", tmp_path, "enable", "aurora.service", "aurora-keys.path")

    def has_cycle():
        variables = {**os.environ, "SYSTEMD_UNIT_PATH": f"{units}:{UNIT_DIRECTORY}"}
        done = ended("systemd-analyze", "verify", "--man=no", "multi-user.target", env=variables)
        return "ordering cycle" in done.stdout + done.stderr

    assert not has_cycle()
    with open(units / "aurora-keys.path", "a", encoding="utf-8") as unit:
        unit.write("[Unit]\nAfter=aurora.service\n")
    assert has_cycle(), "the check finds the cycle of release 1.4.0"


@only_long
def test_installed_and_invited_machines_boot(tmp_path):
    with connected_hosts(tmp_path, 2) as (first, second):
        first.do(STATIC / "install")
        second.sh(first.sh("aurora invite --bind 10.0.0.1"))
        for host in (first, second):
            check_boots(host, BIN)
            wait_until(lambda: first.sh("aurora members").count("alive") == 2, 30, "it has joined")


@only_long
def test_make_install_and_the_steps_of_the_manual(host):
    steps = manual.example("service-after-make-install")
    run("make", "-C", ROOT, f"BUILD={os.path.relpath(BUILD, ROOT)}", "-o", "all", "install",
        f"DESTDIR={host.folder}", "PREFIX=/usr/local")  # fmt: skip
    host.sh("set -e\n" + steps.replace("sudo ", ""))
    check_boots(host, BIN)
    host.sh(f"make -C {ROOT} uninstall PURGE=1")
    assert host.sh("find /etc /var/lib /usr/local -name '*aurora*'") == ""
    host.sh("rm /etc/alternatives/awk")
    assert "awk is not installed" in host.sh(f"make -C {ROOT} uninstall 2>&1")
    assert host.sh("systemctl list-units -q --state=active 'aurora*'") == ""


def test_an_upgrade_is_undone_if_the_node_does_not_start_and_can_be_repeated(host, old_installer):
    install_old(host, old_installer)
    before = membership(host)
    units = host.sh("cat /etc/systemd/system/aurora*.service")
    host.start_only_if(f"{BIN}/aurora-node --version | grep -F {OLD.version}")
    assert "previous programs were restored" in host.do(STATIC / "install", status=1)
    assert OLD.version in host.sh("aurora members")
    assert host.sh("cat /etc/systemd/system/aurora*.service") == units

    host.sh(f"rm -r {UNIT}.d; {STATIC}/install")
    assert not list((host.folder / "etc/systemd/system").glob("*.new"))
    assert OLD.version not in host.sh("aurora members") and membership(host) == before
    check_boots(host, BIN)


@only_long
def test_an_edited_unit_of_the_last_release_still_follows_the_key_file(host, old_installer):
    install_old(host, old_installer)
    host.sh(f"sed -i s/LimitNOFILE=.*/LimitNOFILE=4096/ {UNIT}; {STATIC}/install")
    assert host.service("LimitNOFILE") == "4096"
    check_key_is_followed(host)


@pytest.mark.parametrize("is_edited", [False, True], ids=["unchanged", "edited"])
def test_units_without_a_checksum_are_replaced_unless_edited(host, is_edited):
    """The samples are the units that the installer of 1.4.0 wrote."""
    units = host.folder / "etc/systemd/system"
    host.sh(f"{STATIC}/install && systemctl stop aurora")
    current = (units / "aurora.service").read_text()
    shutil.copytree(ROOT / "tests/integration/packaging/units-1.4.0", units, dirs_exist_ok=True)
    if is_edited:
        host.sh(f"sed -i s/LimitNOFILE=.*/LimitNOFILE=4096/ {UNIT}")
    host.sh("systemctl daemon-reload && systemctl enable --now aurora aurora-keys.path")
    host.do(STATIC / "install")
    assert [path.name for path in units.glob("*.new")] == ["aurora.service.new"] * is_edited
    assert ((units / "aurora.service").read_text() == current) != is_edited
    check_key_is_followed(host)


def test_an_upgrade_keeps_an_edited_unit_and_a_disabled_service(host):
    host.sh(f"{STATIC}/install && systemctl disable aurora")
    before = host.service("MainPID")
    host.sh(f"sed -i s/LimitNOFILE=.*/LimitNOFILE=4096/ {UNIT}")
    assert f"{UNIT}.new" in host.sh(f"{STATIC}/install 2>&1")
    assert host.service("MainPID") not in (before, "0"), "a running node is restarted"
    assert host.service("LimitNOFILE") == "4096"
    assert host.sh("cd /etc/systemd/system; echo *.new") == "aurora.service.new\n"
    host.sh(f"systemctl stop aurora && {STATIC}/install")
    assert (host.service("UnitFileState"), host.service("ActiveState")) == ("disabled", "inactive")


def test_an_upgrade_that_does_not_fit_changes_nothing_and_a_purge_empties_mount_points(host):
    host.sh("for d in /usr/local /etc/aurora /var/lib/aurora; do mkdir -p $d; "
            f"mount -t tmpfs -o mode=755 none $d; done; {STATIC}/install")  # fmt: skip
    host.do("test", "-s", host.service("Documentation").removeprefix("file://"))
    listing = "find /usr/local /etc/systemd -type f -printf '%p %i %s\\n' | sort"
    before = host.sh(listing)
    used_kib = int(host.sh("df -k --output=used /usr/local | tail -n 1"))
    for free_kib in (0, 12000):
        host.sh(f"mount -o remount,size={used_kib + free_kib}k /usr/local")
        host.do(STATIC / "install", status=1)
        assert host.sh(listing) == before
    host.sh("mount -o remount,size=1g /usr/local")
    host.sh("echo 'kill 0' >/run/bin/sync; chmod +x /run/bin/*")
    host.do("setsid", "--wait", STATIC / "install", status=1)  # interrupted at the last moment
    assert host.sh(listing) == before
    host.sh("aurora uninstall --purge --yes")
    assert host.sh("find /usr/local /etc/aurora /var/lib/aurora ! -type d") == ""


def test_the_service_follows_an_interface_and_logs_with_priorities(host):
    host.install_like_the_packages(has_sandbox=True)
    (host.folder / "etc/aurora/node.conf").write_text("http = 127.0.0.1, wg0\naccess = write\n")
    pid = host.service("MainPID")
    host.sh("ip link add wg0 up type bridge; ip address add 10.9.0.1/24 dev wg0")
    host.sh("aurora --node 10.9.0.1:4780 --timeout 30 status --wait")
    wait_until(lambda: host.service("SubState") == "running", 10, "systemd knows that it runs")
    assert host.service("MainPID") == pid
    warnings = host.sh("journalctl --sync; journalctl --output=cat -u aurora -p warning")
    assert "\nwarning interface.changed" in warnings and " ready: " not in warnings
    host.sh("cd /etc/aurora; echo bind = wg1 >node.conf; aurora-node --check --config node.conf",
            status=1)  # fmt: skip


# --- System images ---


def clone(original, copy):
    copy.install_like_the_packages()
    for name in ("etc/aurora", "var/lib/aurora"):
        shutil.rmtree(copy.folder / name, ignore_errors=True)
        # The copy fails if the running node renames a temporary file meanwhile.
        command = ("cp", "-aT", original.folder / name, copy.folder / name)
        wait_until(lambda: ended(*command).returncode == 0, 10, "the disk is copied")


def wait_alive(host, count):
    wait_until(lambda: host.sh("aurora members || true").count(" alive ") == count, 30, "joined")


def test_an_installation_into_an_image_creates_no_secret(host):
    host.has_systemd = False
    host.do(STATIC / "install")
    assert host.sh("ls /etc/aurora /var/lib | grep -x 'keys\\|aurora' || true") == ""


@only_long
def test_an_upgrade_leaves_a_template_without_secrets(host):
    host.sh(f"{STATIC}/install && aurora reset --template --yes && {STATIC}/install")
    assert host.sh("find /etc/aurora /var/lib/aurora ! -type d") == "/etc/aurora/node.conf\n"
    host.sh("cd /etc/aurora; touch keys /keys; mount --bind /keys keys")
    host.sh("aurora uninstall --purge --yes", status=3)
    assert host.service("UnitFileState") == "enabled"


def test_machines_of_a_template_join_with_the_script_of_the_manual(tmp_path):
    script = manual.example("first-boot")
    with connected_hosts(tmp_path, 2) as (first, second):
        first.install_like_the_packages()
        first.sh("aurora reset --template --yes")
        assert first.sh("find /etc/aurora /var/lib/aurora ! -type d") == "/etc/aurora/node.conf\n"
        clone(first, second)
        first.sh("systemctl start aurora")
        assert first.sh("cat /etc/aurora/keys") != second.sh("cat /etc/aurora/keys")
        key = first.sh("aurora key new").strip()
        second.sh("echo access = all >>/etc/aurora/node.conf")
        for host in (first, second, second):
            host.sh(f"fetch_secret() {{ echo {key}; }}\n{script}")
        wait_alive(first, 2)
        assert second.sh("grep ^access /etc/aurora/node.conf") == "access = all\n"
        assert '"ephemeral"' in first.sh("aurora members --json")
        second.sh("rm /etc/aurora/keys; systemctl restart aurora", status=1)


@only_long
@pytest.mark.parametrize("is_template", [False, True])
def test_an_invited_machine_keeps_its_peers_unless_its_identity_is_taken(tmp_path, is_template):
    with connected_hosts(tmp_path, 2) as (first, second):
        second.install_like_the_packages()
        second.sh("aurora status --wait; aurora register web-1")
        if is_template:
            clone(second, first)
        else:
            first.install_like_the_packages()
        invitation = json.loads(first.sh("aurora invite --bind lan --json"))
        second.sh(f"aurora accept 10.0.0.1:4780/{invitation['secret']}")
        wait_alive(first, 2)
        wait_until(lambda: "web-1" in first.sh("aurora peers"), 10, "the peer is listed")


@only_long
def test_a_clone_that_starts_a_cluster_is_warned_and_not_merged(tmp_path):
    with connected_hosts(tmp_path, 2) as (first, second):
        first.install_like_the_packages()
        first.sh("aurora status --wait")
        clone(first, second)
        assert "is a clone" in second.sh("aurora invite --bind lan 2>&1")
        first.sh("aurora invite --bind lan || true")
        wait_until(lambda: "conflict.key" in first.log() + second.log(), 20, "they have met")
        assert "identity.renewed" not in first.log()


@only_long
def test_a_clone_with_the_same_machine_id_stops(tmp_path):
    with connected_hosts(tmp_path, 2) as (first, second):
        first.install_like_the_packages()
        (first.folder / "etc/aurora/node.conf").write_text("bind = 0.0.0.0\nseed = 10.0.0.1\n")
        first.sh("aurora status --wait")
        clone(first, second)
        shutil.copy(first.folder / "etc/machine-id", second.folder / "etc")
        wait_until(lambda: second.service("ExecMainStatus") == "3", 20, "the clone has stopped")


def test_a_clone_accepts_an_invitation_and_never_displaces_its_original(tmp_path):
    with connected_hosts(tmp_path, 3) as (first, second, third):
        first.install_like_the_packages()
        first.sh("aurora status --wait")
        clone(first, second)
        invitation = json.loads(first.sh("aurora invite --bind lan --json"))
        second.sh(f"aurora accept 10.0.0.1:4780/{invitation['secret']}; systemctl stop aurora")
        clone(second, third)
        wait_alive(third, 2)
        third.sh("aurora status --wait")
        second.sh("systemctl start aurora")
        wait_alive(first, 3)


# --- The key file ---

NEW_KEY = "aurora key new >keys"
EDITS = {
    "many saves": f"for i in $(seq 12); do {NEW_KEY}; done",
    "the target of a link": "mv keys /etc/target; ln -s /etc/target keys; sleep 2; " + NEW_KEY,
    "another link": "cp keys /1; ln -sf /1 keys; sleep 2; aurora key new >/2; ln -sf /2 keys",
    "two edits in a row": "sed -i 1d keys; aurora key new | tee -a keys",
    "an older file": "aurora key new >old; touch -d 2001-01-01 old; mv old keys",
    "after a deletion": f"rm keys; sleep 3; {NEW_KEY}",
    "after a crash": "systemctl kill -s KILL aurora; sleep 6; aurora status --wait; " + NEW_KEY,
    "after a drain": "aurora drain; systemctl start aurora; " + NEW_KEY,
    "after many restarts": "for i in $(seq 7); do systemctl restart aurora; done; " + NEW_KEY,
}


@pytest.mark.parametrize("edit", EDITS if LONG else ["many saves"])
def test_the_node_follows_its_key_file(host, edit):
    host.install_like_the_packages(has_sandbox=True)
    check_key_is_followed(host, f"set -e; umask 077; cd /etc/aurora; {EDITS[edit]}")
    followed = fingerprints(host)
    host.sh("systemctl restart aurora; aurora status --wait")
    assert fingerprints(host) == followed


def test_a_reload_takes_only_a_valid_key_file(host):
    host.install_like_the_packages(has_sandbox=True)
    host.sh("aurora status --wait; systemctl stop aurora-keys.path")
    check_key_is_followed(host, "aurora key new >/etc/aurora/keys; systemctl reload aurora")
    assert host.sh("stat -c '%U %a' /run/aurora/keys") == "aurora 400\n"
    before = host.sh("cat /run/aurora/keys")
    host.sh("echo no key >/etc/aurora/keys; systemctl reload aurora", status=1)
    assert host.sh("cat /run/aurora/keys") == before
    assert host.service("ActiveState") == "active"


def test_the_check_sees_what_the_service_sees(host):
    host.install_like_the_packages(has_sandbox=True)
    host.sh("aurora status --wait; mkdir -p /var/tmp/ann /etc/systemd/system/aurora.service.d")

    def check(config, drop_in="", status=0):
        return host.sh(
            f"cd /etc/aurora; printf '{config}\\n' >node.conf; printf '[Service]\\n{drop_in}\\n' "
            ">/etc/systemd/system/aurora.service.d/test.conf; systemctl daemon-reload; aurora-node "
            "--check --config node.conf --data /var/lib/aurora --key-file /etc/aurora/keys 2>&1",
            status=status,
        )

    host.sh("cd /etc/aurora; echo access=write >node.conf; aurora-node --check --config node.conf")
    assert '"open" (AURORA_ACCESS)' in check("access=all", "Environment=AURORA_ACCESS=open")
    host.sh("echo 'AURORA_ZONE=\"b\"' >/etc/aurora/env")
    said = check(
        "zone=a\\nname=a",
        "EnvironmentFile=/etc/aurora/env\\nExecStart=\\nExecStart=/usr/bin/aurora-node --config "
        '/etc/aurora/node.conf --service "web 127.0.0.1:80" --name b',
    )
    assert '"b" (AURORA_ZONE)' in said and '"b" (command line)' in said
    assert '"b" (AURORA_ZONE)' in check("zone=a", "EnvironmentFile=-/etc/aurora/e*")
    check("zone=a", "EnvironmentFile=/etc/aurora/missing", status=2)
    host.sh("systemctl set-environment AURORA_ZONE=c")
    assert '"c" (AURORA_ZONE)' in check("zone=a")
    assert "AURORA_ZONE" not in check("zone=a", "UnsetEnvironment=AURORA_ZONE")
    assert "InaccessiblePaths=" in check("zone=a", "InaccessiblePaths=/etc/aurora/env")
    host.sh("cd /etc/aurora; echo secretsecretsecret >turn; chown aurora turn; chmod 600 turn")
    host.sh("cd /etc/aurora; cp -p turn /var/tmp/ann; cp turn private")
    host.sh("chown -R root /var/lib/aurora")
    check("turn-secret-file=/etc/aurora/turn")
    check("turn-secret-file=/var/tmp/ann/turn", "PrivateTmp=no")
    for path in ("/var/tmp/ann/turn", "turn", "/etc/aurora/private"):
        check(f"turn-secret-file={path}", status=1)


def test_an_exposed_or_missing_key_file_is_logged(host):
    host.install_like_the_packages()
    for command, event in (("chmod 644", "keys.exposed"), ("rm", "keys.missing")):
        host.sh(f"aurora status --wait; {command} /etc/aurora/keys")
        wait_until(lambda: event in host.sh("journalctl -u aurora"), 20, event)
