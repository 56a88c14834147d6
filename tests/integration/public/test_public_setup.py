# SPDX-License-Identifier: Apache-2.0
"""`aurora public` with Debian's packages, unusual networks, and an authority that rejects."""

from __future__ import annotations

import re
import subprocess
from pathlib import Path
from typing import Iterator

import pytest

import debian_packages
from harness import wait_until
from public_lab import INSTALLER, NAME, REQUIREMENTS, STATE, UP, Lab, PublicHost, public_lab
from rtc_peers import TIMEOUT_S

pytestmark = [pytest.mark.extended("needs root", minutes=3), *REQUIREMENTS]
SLOW = pytest.mark.release_check("sets up a site several times, and waits for checks to fail")

# Spoils the second and the fifth nonce that the authority returns.
SPOILING_CURL = """#!/bin/sh
case " $* " in *nonce*" -I "*) echo >>/run/nonces ;; *) exec /usr/bin/curl "$@" ;; esac
/usr/bin/curl "$@" || exit
while [ "$1" != -o ]; do shift; done
case $(wc -l </run/nonces) in 2 | 5) sed -i 's/^replay-nonce: /&x/I' "$2" ;; esac
"""


@pytest.fixture(name="lab")
def lab_fixture(tmp_path: Path) -> Iterator[Lab]:
    with public_lab(tmp_path) as lab:
        yield lab


def add_program(host: PublicHost, path: str, text: str) -> None:
    host.do("sh", "-c", 'rm -f "$0" && printf %s "$1" >"$0" && chmod 755 "$0"', path, text)


def test_installed_packages_never_start_their_services(lab: Lab) -> None:
    host = lab.installed_host()
    debian_packages.start_without(host, "2.4.24")
    assert "HAProxy 2.4 is too old" in host.public(UP, 3)
    host.sh(f"test ! -e /etc/aurora/public && test ! -e {STATE} && test ! -e /usr/sbin/haproxy")

    debian_packages.offer(host, "2.6")
    add_program(host, "/run/bin/curl", SPOILING_CURL)
    host.public(UP)
    assert int(host.sh("wc -l </run/nonces")) > 5
    assert (lab.folder / "pebble/env.log").read_text().count("Added order") == 1
    debian_packages.update(host, "2.6.1")
    output = host.public("down")
    host.reboot()
    for name in debian_packages.PROGRAMS:
        assert debian_packages.states(host, name) == ["masked", "inactive"]
        assert f"sudo systemctl unmask {name}" in output

    # A configuration that was left behind does not make the package the operator's own.
    host.sh("systemctl unmask coturn && apt-get remove -y coturn")
    host.sh("echo '# mine' >>/etc/turnserver.conf")
    host.public(f"up {NAME} --behind-proxy", 8)
    assert debian_packages.states(host, "coturn") == ["masked", "inactive"]


@SLOW
def test_installed_haproxy_that_is_too_old_changes_nothing(lab: Lab) -> None:
    host = lab.installed_host()
    add_program(host, "/usr/sbin/haproxy", "#!/bin/sh\necho 'HA-Proxy version 2.2.9-2+deb11u6'")
    assert "HAProxy 2.2 is too old" in host.public(UP, 3)
    host.sh(f"test ! -e /etc/aurora/public && test ! -e {STATE}")


@SLOW
def test_tokens_stop_being_required_only_with_consent_to_publish(lab: Lab) -> None:
    host = lab.installed_host()
    host.public(f"{UP} --require-token")
    host.sh("aurora register payroll --archetype db --port 5432 --ttl 1h")
    assert re.search("'db'.*--publish", host.public("up --no-require-token", 3))
    host.public("up")
    assert lab.status("/v1/peers") == 401
    host.public("up --publish 'd*' --no-require-token")
    assert '"payroll"' in lab.request("/v1/peers")[1]
    host.public("up --no-require-token")


def set_own_hosts_file(host: PublicHost, line: str) -> None:
    """The file is otherwise a link to the records that all machines share."""
    path = host.folder / "etc/hosts"
    others = [one for one in path.read_text().splitlines(keepends=True) if NAME not in one]
    path.unlink()
    path.write_text("".join(others) + line + "\n")


def start_resolver(host: PublicHost) -> subprocess.Popen[bytes]:
    (host.folder / "etc/resolv.conf").write_text("nameserver 10.0.0.1\n")
    resolver = host.gateway.spawn("dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--no-resolv",
                                  "--no-hosts", f"--host-record={NAME},{host.address}")  # fmt: skip
    host.gateway.wait_listening(53)
    return resolver


@SLOW
def test_upgrade_replaces_a_private_address_from_etc_hosts(lab: Lab) -> None:
    """Release 1.10.0 could save that address. `up` no longer does, so the test edits the files."""
    host = lab.installed_host()
    host.public(UP)
    files = "/etc/aurora/node.conf /etc/aurora/public/*"
    host.sh(f"systemctl stop aurora-public.timer; sed -i s/{host.address}/10.0.0.2/ {files}; "
            f"rm {STATE}/applied-node; systemctl restart aurora aurora-turn")  # fmt: skip
    set_own_hosts_file(host, f"10.0.0.2 {NAME}")
    start_resolver(host)
    with host.closed("iifname lan oifname lan"):
        assert lab.allocate(host).address[0] == "10.0.0.2"
        host.do(INSTALLER)
        host.sh("systemctl start aurora-public.timer")
        wait_until(lambda: f"stun:{host.address}" in lab.request("/v1/ice")[1], 2 * TIMEOUT_S,
                   "the timer has run")  # fmt: skip
        host.public("check")
    assert lab.allocate(host).address[0] == host.address


@SLOW
def test_private_address_from_etc_hosts_is_never_published(lab: Lab) -> None:
    host = lab.installed_host()
    with host.closed("iifname lan oifname lan"):
        assert "hairpinning" in host.public(UP, 3)
    set_own_hosts_file(host, f"10.0.0.2 {NAME}")
    assert "/etc/hosts" in host.public(UP, 3)

    resolver = start_resolver(host)
    host.public(UP)
    host.sh("systemctl stop aurora-public.timer")
    assert lab.allocate(host).address[0] == host.address
    resolver.kill()
    assert host.hourly_run() == 0, "the published address still leads here"

    set_own_hosts_file(host, f"127.0.1.1 {NAME}")
    (failure,) = re.findall("FAILED.*", host.public("renew", 8))
    assert "/etc/hosts" in failure
    assert "10.0.0.2" not in lab.request("/v1/ice")[1]


@SLOW
def test_check_finds_closed_stun_and_warns_of_the_own_firewall(lab: Lab) -> None:
    host = lab.installed_host()
    host.sh("nft 'table inet own { chain in { type filter hook input priority 0; "
            "udp dport 65535 drop; }; }'")  # fmt: skip
    rules = host.sh("nft list table inet own")
    for words in (UP, "check"):
        assert "sudo nft 'insert rule inet own in udp dport" in host.public(words)
    assert host.sh("nft list table inet own") == rules
    with host.closed("udp dport 3478"):
        assert re.findall(r"FAILED  (\w+)", host.public("check", 8)) == ["stun"]


@SLOW
def test_check_fails_if_the_record_is_corrected_while_it_runs(lab: Lab) -> None:
    host = lab.installed_host()
    host.public(UP)
    host.sh("systemctl stop aurora-public.timer")
    host.move_to("203.0.113.77")
    add_program(host, "/run/bin/openssl", f"""#!/bin/sh
        [ "$1" != s_client ] || echo "$(sed 's/.* {NAME}/{host.address} {NAME}/' /etc/hosts)" \\
            >/etc/hosts
        exec /usr/bin/openssl "$@"
        """)
    assert re.findall(r"FAILED  (\w+)", host.public("check", 8)) == ["stun", "address"]
    lab.change_record(NAME, host.address)  # for the visitor too
    assert host.hourly_run() == 0
    assert lab.allocate(host).address[0] == host.address


@SLOW
def test_repeated_checks_do_not_repeat_certificate_requests(lab: Lab) -> None:
    host = lab.installed_host()
    host.public(UP)
    certificate, _ = lab.authority.sign("old", f"DNS:{NAME}", begins=-70, ends=20)
    host.sh(f"cd {STATE} && cp {certificate} acme-*/certs/site/cert.pem && "
            "touch -d '1 hour ago' acme.log && systemctl stop aurora-turn")  # fmt: skip

    def log() -> str:
        return host.sh("journalctl -o cat -u aurora-public")

    with host.closed("tcp dport 14000"):
        wait_until(lambda: log().count("FAILED  turn:") >= 4, 2 * TIMEOUT_S, "two checks fail")
    assert log().count("no certificate from") == 1
