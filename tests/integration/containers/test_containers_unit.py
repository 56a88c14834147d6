# SPDX-License-Identifier: Apache-2.0
"""aurora-containers.service under a real systemd, after each method of installation."""

import os
import pathlib
import signal
import tempfile

import pytest

from harness import BUILD, run, wait_until
from hosts import ROOT, Host, connected_hosts
from installations import STATIC, install_packages
from mock_engine import TIMEOUT_S, MockEngine
from test_debian import packages  # noqa: F401

pytestmark = [
    pytest.mark.extended("needs root and `make static`"),
    pytest.mark.release_check("boots systemd"),
    pytest.mark.xdist_group("test_debian"),  # both files build the packages, in the same folder
    pytest.mark.skipif(not STATIC.exists(), reason="made by `make static`"),
    pytest.mark.skipif(os.geteuid() != 0, reason="only root can make namespaces"),
]
UNIT = "aurora-containers"


def install(host: Host, method: str, request: pytest.FixtureRequest) -> str:
    """Returns the command that removes the installation."""
    if method == "installer":
        host.do(STATIC / "install")
        return "aurora uninstall --yes"
    if method == "packages":
        install_packages(host, request.getfixturevalue("packages").values())
        return "dpkg --purge aurora-node aurora"
    run("make", "-C", ROOT, f"BUILD={os.path.relpath(BUILD, ROOT)}", "-o", "all", "install",
        f"DESTDIR={host.folder}", "PREFIX=/usr/local")  # fmt: skip
    host.sh("systemd-sysusers; install -D /usr/local/share/aurora/node.conf /etc/aurora/node.conf; "
            "systemctl enable --now aurora")  # fmt: skip
    return f"make -C {ROOT} uninstall"


def check_drain(host: Host, engine: MockEngine) -> None:
    """The container is another user's process, in a control group that has the container's ID."""
    one = engine.run("one", {"aurora.service": "web"}, StopSignal="SIGCONT", StopTimeout=1)
    host.sh(f"systemd-run --unit={one.id} --uid=aurora sleep 1000")
    pid = int(host.sh(f"systemctl show --value -p MainPID {one.id}"))
    engine.change(one, "start", pid=pid)
    host.sh(f"systemctl enable --now {UNIT}")
    wait_until(lambda: "-one " in host.sh("aurora peers"), TIMEOUT_S, "it is listed")
    engine.kill(one, signal.SIGCONT)
    wait_until(lambda: host.sh(f"systemctl is-active {one.id} || true") == "inactive\n", TIMEOUT_S,
               "it has got its signal")  # fmt: skip
    assert not engine.signals
    engine.remove(one)


@pytest.mark.parametrize("method", ["installer", "make install", "packages"])
def test_the_unit_works_once_it_is_enabled(
    tmp_path: pathlib.Path, request: pytest.FixtureRequest, method: str
) -> None:
    with connected_hosts(tmp_path, 1) as (host,), tempfile.TemporaryDirectory() as short:
        removal = install(host, method, request)
        assert host.sh(f"systemctl is-enabled {UNIT}; systemctl is-active {UNIT} || true").split() \
            == ["disabled", "inactive"]  # fmt: skip
        host.sh("echo access = write >>/etc/aurora/node.conf; systemctl restart aurora")
        drop_in = host.folder / f"run/systemd/system/{UNIT}.service.d/engine.conf"
        drop_in.parent.mkdir(parents=True)
        drop_in.write_text("[Service]\nEnvironment=DOCKER_HOST=unix:///run/mock.sock\n")
        host.sh("systemctl daemon-reload")
        os.symlink(host.folder / "run", f"{short}/run")  # a socket's path has at most 107 bytes
        engine = MockEngine(pathlib.Path(short, "run/mock.sock"))
        try:
            check_drain(host, engine)
        finally:
            engine.close_socket()
            engine.end_streams()
            print(host.sh(f"journalctl --unit={UNIT}"))
        host.sh(removal)
        assert host.sh("systemctl list-units -q --state=active 'aurora*'") == ""
        assert host.sh(f"find /etc /usr/local -name '{UNIT}*'") == ""
