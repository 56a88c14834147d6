# SPDX-License-Identifier: Apache-2.0
"""The manual's backup and restore bring a lost host of a public site back on an empty machine."""

from __future__ import annotations

from pathlib import Path

import pytest

import manual
from public_lab import INSTALLER, NAME, REQUIREMENTS, STATE, UP, Lab, PublicHost, public_lab

pytestmark = [pytest.mark.extended("needs root", minutes=5), *REQUIREMENTS]

ARCHIVE = "aurora-backup.tar.gz"
# The command in the manual of release 1.11.0, which leaves out the site's own directory.
OLD_BACKUP = f"tar -C / -cz etc/aurora var/lib/aurora >{ARCHIVE} || [ $? = 1 ]"
OWNERS = ("cd /etc/aurora/public && stat -c '%n %U:%G %a' . * && "
          f"cd {STATE} && stat -c '%n %U:%G %a' . turn-secret account.key site.pem edge.map token")
SHARED_SECRETS = f"cat {STATE}/turn-secret {STATE}/account.key"


def replace(lab: Lab, lost: PublicHost) -> PublicHost:
    """Returns an empty machine with the lost one's name, address and archive, and the installer."""
    address = lost.address
    lost.move_to("203.0.113.99")
    lost.gateway.ip("link set lan down")
    spare = PublicHost(lab, 3)
    spare.move_to(address)
    spare.rename(lost.name)
    # These take the IDs that the site's groups have in the archive.
    spare.sh("for each in a b c d; do useradd --system --user-group other-$each; done")
    spare.sh(f"ln -s {INSTALLER.parent} static && cp {lost.folder}/run/root/{ARCHIVE} .")
    return spare


def restore(host: PublicHost, node_count: int, status: int = 0) -> str:
    commands = manual.example("restore").replace("--min-nodes 3", f"--min-nodes {node_count}")
    install_and_unpack, wait = commands.strip().rsplit("\n", 1)
    output = host.sh(install_and_unpack, status=status)
    host.sh(wait)
    return output


def test_backup_restores_a_site_without_the_certificate_authority(tmp_path: Path) -> None:
    with public_lab(tmp_path) as lab:
        lost = lab.installed_host()
        lost.public(UP)
        lost.sh(manual.example("backup"))
        owners, secrets = lost.sh(OWNERS), lost.sh(SHARED_SECRETS)
        spare = replace(lab, lost)
        with spare.closed("tcp dport 14000"):
            restore(spare, 1)
        assert (spare.sh(OWNERS), spare.sh(SHARED_SECRETS)) == (owners, secrets)
        assert lab.status("/public-health") == lab.register("visitor", "browser") == 200


def test_up_repairs_a_site_from_a_backup_without_its_files(tmp_path: Path) -> None:
    with public_lab(tmp_path) as lab:
        lost = lab.installed_host()
        lost.public(UP)
        # Such a peer keeps a new site from opening, but this site is open already.
        lost.sh("aurora register worker --archetype inference --ttl 1h")
        lost.sh(OLD_BACKUP)
        owners = lost.sh(OWNERS)
        spare = replace(lab, lost)
        restore(spare, 1)
        assert spare.sh(OWNERS) == owners
        assert lab.status("/public-health") == lab.status("/v1/peers/worker") == 200

        spare.sh(f"rm -r {STATE} /etc/aurora/public/turnserver.conf")
        assert "--can send" in spare.public("up --can read", 3), "needs confirmation"
        spare.public("up")
        assert lab.status("/public-health") == lab.status("/v1/peers/worker") == 200


def test_repaired_host_keeps_the_secrets_that_it_shares_with_others(tmp_path: Path) -> None:
    with public_lab(tmp_path) as lab:
        lost, other = lab.installed_host(), PublicHost(lab, 2)
        lost.public(f"{UP} --host {lost.dns_name}")
        other.sh(lost.sh(f"aurora public invite {other.dns_name}"))
        lab.add_record(NAME, other.address)
        lost.sh(OLD_BACKUP)
        spare = replace(lab, lost)

        # With an account of its own, it would give wrong responses to the other host's challenges.
        assert f"{STATE}/account.key" in restore(spare, 2, status=3)
        spare.sh(f"install -m 644 {other.folder}{STATE}/account.key {STATE}")
        assert spare.public("up").count("ok      turn") == 6, "the relays of both hosts"
        assert spare.sh(SHARED_SECRETS) == other.sh(SHARED_SECRETS)
        assert spare.sh(OWNERS) == other.sh(OWNERS)

        spare.sh(f"rm {STATE}/turn-secret /etc/aurora/public/turnserver.conf")
        assert f"{STATE}/turn-secret" in spare.public("up", 3)
