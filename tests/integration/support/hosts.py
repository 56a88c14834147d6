# SPDX-License-Identifier: Apache-2.0
"""Machines on which to install Aurora: containers with a real systemd as process 1. Needs root.

Each has its own network, /etc, /run, /var and /usr/local, and an overlay on this system's /usr. It
cannot write to anything else outside the test's folder, or change the kernel's global settings.
"""

from __future__ import annotations

import contextlib
import os
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import uuid
from pathlib import Path
from typing import Iterator, List, Optional

from harness import BUILD, run, secret_file, wait_until

ROOT = Path(__file__).resolve().parents[3]
FOLDERS = ("etc", "run", "usr/local", "var")
OWNER, STRANGER = "ann", "eve"
USERS = {"root": 0, OWNER: 4321, STRANGER: 4322}
PATH = "/run/bin:/usr/local/bin:/usr/sbin:/usr/bin:/bin"

# The system's own units that a machine gets. The others would configure hardware or start servers.
UNIT_DIRECTORY = Path("/usr/lib/systemd/system")
TARGETS = """basic final local-fs multi-user network network-online paths poweroff shutdown slices
    sockets swap sysinit timers umount""".split()
UNITS = [f"{name}.target" for name in TARGETS] + [
    "systemd-journald.service", "systemd-journald.socket", "systemd-poweroff.service",
]  # fmt: skip
FILES = {
    "etc/passwd": "".join(f"{n}:x:{uid}:{uid}::/run/{n}:/bin/sh\n" for n, uid in USERS.items()),
    "etc/group": "".join(f"{name}:x:{uid}:\n" for name, uid in USERS.items()),
    "etc/os-release": "ID=debian\n",
    "etc/systemd/journald.conf": "[Journal]\nStorage=volatile\nReadKMsg=no\n"
                                 "RuntimeMaxFileSize=2M\n",
    "etc/systemd/system.conf": "[Manager]\nShowStatus=no\nLogTarget=journal\n",
    "var/lib/dpkg/status": "",
    "upper/sbin/policy-rc.d": "#!/bin/sh\n",  # container images forbid packages to start services
}
SANDBOX = re.compile(r"^AmbientCapabilities=.*?(?=^UMask=)", re.M | re.S)
DEVICES = ("null", "zero", "full", "random", "urandom", "tty")
DROPPED = "-sys_boot,-sys_module,-sys_time,-sys_rawio,-syslog,-mknod,-audit_control,-audit_read"

# Runs in the machine's folder. Prints its process ID as the test sees it, and starts its arguments.
BOOT = f"""read -r pid _ </proc/self/stat; echo $pid; exec >console 2>&1
echo $HOSTNAME >/proc/sys/kernel/hostname
mount --all --no-mtab --fstab fstab
cd root; pivot_root . mnt; umount --lazy --no-mtab /mnt
exec setpriv --bounding-set={DROPPED} "$@"
"""


def own_cgroup() -> Path:
    mounts = (line.split() for line in Path("/proc/mounts").read_text().splitlines())
    top = next(words[1] for words in mounts if words[2] == "cgroup2")
    return Path(top + Path("/proc/self/cgroup").read_text().rpartition("0::")[2].strip())


class Host:
    """A machine without Aurora. Its name is that of its folder. It boots when it is first used."""

    def __init__(self, folder: Path) -> None:
        self.folder, self.name = folder, folder.name
        self.has_systemd = True  # otherwise, process 1 does nothing
        self.init: Optional[subprocess.Popen[bytes]] = None
        self.init_pid = 0
        self.cgroup = Path(tempfile.mkdtemp(prefix="aurora-test-", dir=own_cgroup()))
        self.cgroup.chmod(0o755)
        self.create_files()
        # Keeps the network across reboots. When it ends, the kernel kills all of the machine's
        # processes, because their PID namespace is nested in this one.
        self.holder = subprocess.Popen(
            ["unshare", "--net", "--pid", "--fork", "--kill-child", "cat"],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
        )
        assert self.holder.stdin and self.holder.stdout
        self.holder.stdin.write(b"ready\n")
        self.holder.stdin.flush()
        self.holder.stdout.readline()
        children = Path(f"/proc/{self.holder.pid}/task/{self.holder.pid}/children")
        self.pid = children.read_text().split()[0]

    def create_files(self) -> None:
        folder = self.folder
        for inner in ("etc/systemd/system", "run/bin", "usr/local", "var/tmp", "var/lib/dpkg",
                      "root/dev", "root/mnt", "root/tmp", "upper/sbin", "work", "empty",
                      "units/sysinit.target.wants"):  # fmt: skip
            (folder / inner).mkdir(parents=True)
        for name, text in {**FILES, "etc/machine-id": f"{uuid.uuid4().hex}\n"}.items():
            (folder / name).write_text(text)
        (folder / "upper/sbin/policy-rc.d").chmod(0o755)
        (folder / "root/tmp").chmod(0o1777)
        for name, uid in USERS.items():
            (folder / "run" / name).mkdir()
            os.chown(folder / "run" / name, uid, uid)
        for name in ("bin", "sbin", "lib", "lib64"):
            (folder / "root" / name).symlink_to(f"usr/{name}")
        (folder / "etc/alternatives").mkdir()
        (folder / "etc/alternatives/awk").symlink_to(Path("/usr/bin/awk").resolve())
        for name in DEVICES:
            (folder / "root/dev" / name).touch()
        (folder / "root/dev/ptmx").symlink_to("pts/ptmx")
        for name, target in {"fd": "", "stdin": "/0", "stdout": "/1", "stderr": "/2"}.items():
            (folder / "root/dev" / name).symlink_to(f"/proc/self/fd{target}")
        for name in UNITS:
            shutil.copy(UNIT_DIRECTORY / name, folder / "units")
        (folder / "units/default.target").symlink_to("multi-user.target")
        journal = "systemd-journald.service"
        (folder / "units/sysinit.target.wants" / journal).symlink_to(f"../{journal}")
        (folder / "fstab").write_text(self.fstab())

    def fstab(self) -> str:
        folder, root = self.folder, self.folder / "root"
        # Without "volatile", each shutdown would flush the whole disk.
        layers = f"lowerdir=/usr,upperdir={folder}/upper,workdir={folder}/work,volatile"
        mounts = [
            (root, "", "none", "bind"),
            # If /dev is no mount point, systemd mounts the real devices there.
            (root / "dev", "/dev", "none", "bind"),
            *((f"/dev/{name}", f"/dev/{name}", "none", "bind") for name in DEVICES),
            ("overlay", "/usr", "overlay", layers),
            *((folder / name, f"/{name}", "none", "bind") for name in FOLDERS),
            (folder / "units", UNIT_DIRECTORY, "none", "bind"),
            (folder / "empty", f"{UNIT_DIRECTORY}-generators", "none", "bind"),
            ("proc", "/proc", "proc", "defaults"),
            (root / "proc/sys/net", "/proc/sys/net", "none", "bind"),
            (root / "proc/sys", "/proc/sys", "none", "rbind,ro"),
            ("sysfs", "/sys", "sysfs", "ro"),
            ("cgroup2", "/sys/fs/cgroup", "cgroup2", "defaults"),
            *((path, path, "none", "bind,ro") for path in (ROOT, BUILD)),
            (folder.parent, folder.parent, "none", "bind"),
        ]
        return "".join(f"{source} {root}{target} {kind} {options},X-mount.mkdir\n"
                       for source, target, kind, options in mounts)  # fmt: skip

    # --- Power ---

    def boot(self) -> None:
        """Returns when systemd has finished all the jobs of the boot."""
        init = ["/usr/lib/systemd/systemd"] if self.has_systemd else ["sleep", "infinity"]
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notify:
            # The full path may be too long for a socket's address.
            directory = os.open(self.folder / "run", os.O_PATH)
            notify.bind(f"/proc/self/fd/{directory}/booted")
            os.close(directory)
            self.init = subprocess.Popen(
                ["sh", "-c", 'echo $$ >"$0/cgroup.procs" && exec "$@"', str(self.cgroup),
                 "nsenter", "--target", self.pid, "--net", "--pid",
                 "unshare", "--pid", "--fork", "--mount", "--uts", "--ipc", "--cgroup",
                 "sh", "-ec", BOOT, "sh", *init],
                cwd=self.folder, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                env={"PATH": PATH, "HOSTNAME": self.name, "container": "aurora-test",
                     "NOTIFY_SOCKET": "/run/booted"},
            )  # fmt: skip
            assert self.init.stdout
            self.init_pid = int(self.init.stdout.readline())
            notify.setblocking(False)
            wait_until(lambda: self.has_booted(notify), 60, f"{self.name} has booted")
        (self.folder / "run/booted").unlink()

    def has_booted(self, notify: socket.socket) -> bool:
        assert self.init and self.init.poll() is None, (self.folder / "console").read_text()
        if not self.has_systemd:
            return Path(f"/proc/{self.init_pid}/comm").read_text() == "sleep\n"
        with contextlib.suppress(BlockingIOError):
            while b"READY=1" not in notify.recv(4096):
                pass
            return True
        return False

    def reboot(self) -> None:
        """Shuts down in order, and boots again. The journal and the users' homes survive."""
        assert self.init
        os.kill(self.init_pid, signal.SIGRTMIN + 4)
        self.init.communicate(timeout=60)
        for name in ("run/systemd", "run/aurora", "work/work"):
            shutil.rmtree(self.folder / name, ignore_errors=True)
        self.remove_cgroups()
        self.cgroup.mkdir()
        self.boot()

    def remove_cgroups(self) -> None:
        for path, _, _ in os.walk(self.cgroup, topdown=False):
            os.rmdir(path)

    def end(self) -> None:
        self.holder.kill()
        self.holder.communicate()
        if self.init:
            self.init.communicate()
        events = self.cgroup / "cgroup.events"
        wait_until(lambda: "populated 0" in events.read_text(), 60, "its processes have ended")
        self.remove_cgroups()

    # --- Commands ---

    def rename(self, name: str) -> None:
        self.name = name
        self.do("hostname", name)

    def ip(self, *words: str) -> None:
        run("nsenter", "--target", self.pid, "--net", "ip", *words)

    def do(self, *words: object, status: int = 0) -> str:
        """Runs a command on this machine. Programs in /run/bin come first in PATH."""
        if not self.init:
            self.boot()
        said: str = run("nsenter", "--target", self.init_pid, "--all", "--root", "--wd", *words,
                        status=status, stdin=subprocess.DEVNULL,
                        env={"PATH": PATH, "HOME": "/run/root", "LANG": "C.UTF-8"})  # fmt: skip
        return said

    def sh(self, command: str, user: str = "root", status: int = 0) -> str:
        """Runs a line of shell in the user's home directory. The user's process is in no group, as
        if they had not logged in again since the installation."""
        uid = USERS[user]
        return self.do("setpriv", f"--reuid={uid}", f"--regid={uid}", "--clear-groups", "sh", "-c",
                       f"export HOME=/run/{user} SUDO_USER={OWNER}; cd; {command}",
                       status=status)  # fmt: skip

    def log(self) -> str:
        """Returns the node's log."""
        return self.sh("journalctl --sync; journalctl --output=cat --unit=aurora")

    def service(self, name: str) -> str:
        """Returns a property of aurora.service, such as MainPID."""
        return self.do("systemctl", "show", "--value", f"--property={name}", "aurora").strip()

    # --- Aurora ---

    def install_like_the_packages(self, has_sandbox: bool = False) -> None:
        """Installs this build's programs and units, with OWNER in the service's group. Call it
        before the first command: the service starts when the machine boots. The unit's sandbox
        doubles the CPU time of each start, so tests of other subjects leave it out."""
        assert not self.init
        folder = self.folder
        for inner in ("etc/aurora", "upper/bin", "etc/systemd/system/multi-user.target.wants"):
            (folder / inner).mkdir()
        shutil.copy(ROOT / "packaging" / "node.conf", folder / "etc/aurora/node.conf")
        secret_file(folder / "etc/aurora/keys", os.urandom(32).hex() + "\n")
        with open(folder / "fstab", "a", encoding="utf-8") as fstab:
            for program in ("aurora", "aurora-node"):
                (folder / "upper/bin" / program).touch()
                target = folder / "root/usr/bin" / program
                fstab.write(f"{BUILD / program} {target} none bind,ro\n")
        for unit in (ROOT / "packaging/systemd").glob("aurora*"):
            text = unit.read_text() if has_sandbox else SANDBOX.sub("", unit.read_text())
            (folder / "units" / unit.name).write_text(text)
        enabled = folder / "etc/systemd/system/multi-user.target.wants/aurora.service"
        enabled.symlink_to(UNIT_DIRECTORY / enabled.name)
        (folder / "etc/passwd").write_text(FILES["etc/passwd"] + "aurora:x:900:900::/:\n")
        groups = f"aurora:x:900:\naurora-users:x:901:{OWNER}\n"
        (folder / "etc/group").write_text(FILES["etc/group"] + groups)

    def start_only_if(self, condition: str) -> None:
        """Makes the service fail to start unless this line of shell succeeds."""
        (self.folder / "run/bin/condition").write_text(condition)
        drop_in = self.folder / "etc/systemd/system/aurora.service.d/condition.conf"
        drop_in.parent.mkdir()
        drop_in.write_text("[Service]\nExecStartPre=/bin/sh /run/bin/condition\n")
        self.do("systemctl", "daemon-reload")

    def before_systemctl(self, line: str) -> None:
        """Makes `systemctl` run this line of shell first."""
        script = self.folder / "run/bin/systemctl"
        script.write_text(f'#!/bin/sh\n{line}\nexec /usr/bin/systemctl "$@"\n')
        script.chmod(0o755)


@contextlib.contextmanager
def connected_hosts(folder: Path, count: int) -> Iterator[List[Host]]:
    """Machines on one network. Their addresses are 10.0.0.1, 10.0.0.2, and so on."""
    with contextlib.ExitStack() as stack:
        hosts = []
        for number in range(1, count + 1):
            hosts.append(Host(folder / f"host{number}"))
            stack.callback(hosts[-1].end)
        first, *others = hosts
        cables = ["link add lan type bridge"]
        for number, host in enumerate(others, 2):
            cables += [f"link add port{number} type veth peer name lan netns {host.pid}",
                       f"link set port{number} master lan up"]  # fmt: skip
        for number, host in enumerate(hosts, 1):
            lines = [f"address add 10.0.0.{number}/24 dev lan", "link set lo up", "link set lan up"]
            run("nsenter", "--target", host.pid, "--net", "ip", "-batch", "-",
                input="\n".join(cables + lines if host is first else lines))  # fmt: skip
        yield hosts
