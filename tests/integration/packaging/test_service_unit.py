# SPDX-License-Identifier: Apache-2.0
"""The unit and the deployment commands of the manual, under a real systemd."""

import json
import os
import pathlib
import re
from typing import Iterator

import pytest

import manual
from harness import wait_until
from hosts import Host, connected_hosts

pytestmark = [
    pytest.mark.extended("needs root"),
    pytest.mark.release_check("boots systemd"),
    pytest.mark.skipif(os.geteuid() != 0, reason="only root can make namespaces"),
]

# Reports that it is ready long before it listens, and feeds the watchdog through libsystemd. At
# port 8082, it never becomes healthy.
SERVER = """#!/usr/bin/python3
import ctypes, http.server, sys, threading
systemd, port, pause = ctypes.CDLL("libsystemd.so.0"), int(sys.argv[2]), threading.Event().wait
hung = threading.Event()
def feed():
    while systemd.sd_watchdog_enabled(0, None) > 0 and not hung.wait(0.2):
        systemd.sd_notify(0, b"WATCHDOG=1")
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path == "/hang":
            hung.set()
        self.send_response(503 if port == 8082 else 200)
        self.end_headers()
    def log_message(self, *words): pass
systemd.sd_notify(0, b"READY=1")
threading.Thread(target=feed, daemon=True).start()
pause(7)  # longer than the old instance's drain
http.server.ThreadingHTTPServer(("", port), Handler).serve_forever()
"""
# Sends requests to all listed instances while a command runs. Fails if one does, or none is listed.
CLIENT = """import json, subprocess, sys, time, urllib.request
command, ports = subprocess.Popen(sys.argv[1], shell=True), []
while command.poll() is None:
    url = "http://127.0.0.1:4780/discover?archetype=web&serving=true"
    peers = json.load(urllib.request.urlopen(url))["peers"]
    assert peers, "no instance is listed"
    for peer in peers:
        urllib.request.urlopen("http://127.0.0.1:%d/" % peer["port"]).close()
        ports.append(peer["port"])
    time.sleep(0.02)
print(json.dumps([command.returncode, sorted(set(ports))]))
"""
UNIT = re.sub("python3 .*", "/srv/web/server --port %i", manual.example("service-unit"))


@pytest.fixture(name="host")
def host_with_an_instance(tmp_path: pathlib.Path) -> Iterator[Host]:
    with connected_hosts(tmp_path, 1) as (host,):
        host.install_like_the_packages()
        with open(host.folder / "etc/aurora/node.conf", "a", encoding="utf-8") as config:
            config.write("access = write\n")
        units = host.folder / "etc/systemd/system"
        (units / "web@.service").write_text(UNIT)
        (units / "web@.service.d").mkdir()
        (units / "web@.service.d/test.conf").write_text(
            "[Service]\nWatchdogSec=3\nTimeoutStartSec=15\nLimitCORE=0\n")
        server = host.folder / "root/srv/web/server"
        server.parent.mkdir(parents=True)
        server.write_text(SERVER)
        server.chmod(0o755)
        host.sh("systemctl start web@8080")
        yield host


def deploy(host: Host, old: int, new: int) -> object:
    """Returns the exit status of the manual's commands, and the ports that got requests."""
    command = manual.example("deploy").replace("sudo ", "")
    command = command.replace("8081", "NEW").replace("8080", str(old)).replace("NEW", str(new))
    return json.loads(host.do("python3", "-c", CLIENT, command))


def unit_property(host: Host, port: int, name: str) -> str:
    return host.sh(f"systemctl show --value --property={name} web@{port}").strip()


def test_slow_server_is_replaced_without_a_failed_request(host: Host) -> None:
    assert int(unit_property(host, 8080, "UID")) > 60000
    assert deploy(host, 8080, 8081) == [0, [8080, 8081]]
    assert unit_property(host, 8080, "ActiveState") == "inactive"
    assert unit_property(host, 8081, "NRestarts") == "0", "the server has fed the watchdog"
    host.sh("curl -s 127.0.0.1:8081/hang")
    wait_until(lambda: unit_property(host, 8081, "NRestarts") == "1", 30, "the watchdog fires")


def test_old_instance_stays_if_the_new_one_never_becomes_healthy(host: Host) -> None:
    assert deploy(host, 8080, 8082) == [1, [8080]]
    assert unit_property(host, 8080, "ActiveState") == "active"


def test_template_warns_about_the_lease_key_of_a_service(tmp_path: pathlib.Path) -> None:
    key = "/run/ann/.config/aurora-p2p/lease.key"
    with connected_hosts(tmp_path, 1) as (host,):
        host.install_like_the_packages()
        host.sh(f"mkdir -p {os.path.dirname(key)}; touch {key}")
        assert key in host.sh("aurora reset --template --yes 2>&1")


def test_unit_keeps_restarting_a_server_that_exits(tmp_path: pathlib.Path) -> None:
    with connected_hosts(tmp_path, 1) as (host,):
        host.install_like_the_packages()
        unit = UNIT.replace("/srv/web/server", "false")
        (host.folder / "etc/systemd/system/web@.service").write_text(unit)
        host.sh("systemctl start --no-block web@8080")
        wait_until(lambda: int(unit_property(host, 8080, "NRestarts")) > 5, 60,
                   "more restarts than systemd allows by default")


def test_database_unit_reports_a_missing_primary(tmp_path: pathlib.Path) -> None:
    """A script stands in for psql. test_run_checks.py runs the check against PostgreSQL."""
    with connected_hosts(tmp_path, 1) as (host,):
        host.install_like_the_packages()
        etc = host.folder / "etc"
        (etc / "systemd/system/db-role@.service").write_text(
            manual.example("postgresql-unit", "systemd"))
        (etc / "pg-role").write_text(manual.blocks("postgresql-check")[0].text)
        (etc / "psql").write_text("#!/bin/sh\ncat /etc/role\n")
        (etc / "role").write_text("primary")
        host.sh("systemd-sysusers --inline 'u postgres - - /var/lib/postgresql' && "
                "install -d -o postgres /var/lib/postgresql && "
                "install -D /etc/psql /usr/local/bin/psql")
        host.sh("set -e; cd /etc\n" + manual.example("postgresql-unit", "sh").replace("sudo ", ""))

        def critical_as(role: str) -> list[str]:
            (etc / "role").write_text(role)
            wait_until(lambda: {*re.findall("primary|replica", host.sh("aurora peers"))} == {role},
                       60, f"only the {role} is listed")
            problems = json.loads(host.sh("aurora problems --json"))["problems"]
            return [each["name"] for each in problems if each["severity"] == "critical"]

        assert critical_as("primary") == []
        assert critical_as("replica") == ["primary"]
