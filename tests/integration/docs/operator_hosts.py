# SPDX-License-Identifier: Apache-2.0
"""Gives a machine of hosts.py what the guides expect: Debian, and a user who may run sudo.

sudo, systemd, HAProxy and Prometheus are real, with Debian's units and configuration. The machines
have no package mirror and no SSH server, and the programs are already built, so small scripts stand
in for apt-get, scp and make.
"""

import re
import shutil
from pathlib import Path

from harness import BUILD
from hosts import OWNER, PATH, UNIT_DIRECTORY
from walkthrough import TERMINAL_SETUP, Terminal

FIRST_LINE = re.compile(r"# On (every host|host\d)(?:, (save as|append to) (/\S+))?\n")
SERVERS = ("haproxy", "prometheus")
APT_GET = """test "$(id -u)" = 0
for word; do
    case $word in
    update | install | -y | curl | bind9-dnsutils | python3 | make | gcc | nftables) ;;
    *)
        cp -r "/var/packages/$word/." /etc
        # A unit in /etc cannot be masked.
        test "$word" != coturn || mv /etc/systemd/system/coturn.service /run/systemd/system
        systemd-sysusers --inline "u $word"
        install -d -o "$word" "/var/lib/$word" "/run/$word"
        systemctl daemon-reload
        systemctl start "$word"
    esac
done
"""
SCP = 'number=${3#10.0.0.}; cp "$1" "$2" /run/homes/host${number%:}'
MAKE = 'test "$*" = static && mkdir -p build && cp -r /var/static build'


def commands_of(language, text):
    """Returns the hosts that a block's first line names, and what to type on them."""
    line = FIRST_LINE.match(text)
    assert line and (language == "sh") != bool(line[3]), f"where does this belong?\n{text}"
    if line[3]:
        text = f"sudo tee {'-a' * (line[2] == 'append to')} {line[3]} <<'END'\n{text}END"
    hosts = ["host1", "host2", "host3"] if line[1] == "every host" else [line[1]]
    return hosts, text


def write(path, text, mode=0o644):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    path.chmod(mode)


def prepare(host):
    """Call this before the machine boots."""
    folder = host.folder
    write(folder / "etc/hosts", f"127.0.0.1 localhost\n127.0.1.1 {host.name}\n")
    write(folder / "etc/sudoers", f"Defaults secure_path={PATH}\n{OWNER} ALL=(ALL) NOPASSWD: ALL\n",
          0o440)  # fmt: skip
    write(folder / "etc/pam.d/sudo",
          "".join(f"{kind} required pam_permit.so\n" for kind in ("auth", "account", "session")))
    write(folder / "run/bin/apt-get", f"#!/bin/sh -e\n{APT_GET}", 0o755)
    (folder / "root/dev/log").touch()  # HAProxy's unit mounts it
    (folder / "etc/cron.d").mkdir(exist_ok=True)
    for name in SERVERS:
        package = folder / "var/packages" / name
        shutil.copytree(f"/etc/{name}", package / name, symlinks=True)
        write(package / f"systemd/system/{name}.service",
              (UNIT_DIRECTORY / f"{name}.service").read_text())  # fmt: skip
        write(package / "default" / name, "")


def add_coturn(host):
    """Lets apt-get install coturn too. Call this before the machine boots."""
    package = host.folder / "var/packages/coturn"
    write(package / "turnserver.conf", Path("/etc/turnserver.conf").read_text())
    write(package / "systemd/system/coturn.service",
          (UNIT_DIRECTORY / "coturn.service").read_text())  # fmt: skip
    write(package / "systemd/system/nftables.service",
          (UNIT_DIRECTORY / "nftables.service").read_text().replace("ExecStop=", "#"))  # fmt: skip
    write(package / "nftables.conf", "")  # Debian's would also flush the test's NAT
    (host.folder / "root/home").mkdir()  # the unit hides it
    for name, entry in (("passwd", "902:902::/:"), ("group", "902:")):
        with open(host.folder / "etc" / name, "a", encoding="utf-8") as file:
            file.write(f"turnserver:x:{entry}\n")


def add_source(host, others):
    """Adds ~/source, and lets the user copy files to the other machines' home directories."""
    folder = host.folder
    write(folder / "run/bin/make", f"#!/bin/sh\n{MAKE}\n", 0o755)
    write(folder / "run/bin/scp", f"#!/bin/sh\n{SCP}\n", 0o755)
    shutil.copytree(BUILD / "static", folder / "var/static")
    (folder / "run" / OWNER / "source").mkdir(parents=True)
    host.do("chown", "-R", OWNER, f"/run/{OWNER}")
    for other in others:
        host.do("mount", "--mkdir", "--bind", other.folder / "run" / OWNER,
                f"/run/homes/{other.name}")  # fmt: skip


def log_in(host, stack):
    """Returns the user's terminal, which the stack closes."""
    host.do("chmod", "666", "/dev/pts/ptmx")  # of the machine's own devpts
    prefix = ["nsenter", "--target", str(host.init_pid), "--all", "--root", "--wd",
              "setpriv", f"--reuid={OWNER}", f"--regid={OWNER}", "--init-groups",
              "--pdeathsig=KILL"]  # fmt: skip
    variables = {"PATH": "/run/bin:/usr/local/bin:/usr/bin", "HOME": f"/run/{OWNER}",
                 "LANG": "C.UTF-8", "TERM": "dumb"}  # fmt: skip
    terminal = stack.enter_context(Terminal(prefix, env=variables))
    stack.callback(lambda: print(f"--- {host.name}", *terminal.lines[-40:], sep="\n"))
    terminal.run(f"{TERMINAL_SETUP}; cd; test $(id -u) != 0")
    return terminal
