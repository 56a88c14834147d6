# SPDX-License-Identifier: Apache-2.0
"""Hosts that each run a real Docker Engine, on one switch with no route out.

    with Lab() as lab:
        h1, h2 = lab.docker_hosts(2)            # at 10.0.0.1 and 10.0.0.2, with the image `web`
        h1.do("docker run -d -p 8080:80 web")   # serves its host name at /, and "ok" at /health
        h2.get("http://10.0.0.1:8080/")         # (200, "3f9c1a7be204")

Needs root, and the packages that `.ci/packages release-check` installs. If a host or an engine
cannot start, this raises Unavailable, which pytest reports as a skipped test.

Each host has its own network, processes, cgroups, /etc, /run and /var, and cannot write the
kernel's global settings. All of it ends with the lab, even if the test's process is killed.
"""

from __future__ import annotations

import contextlib
import ctypes
import fcntl
import os
import re
import shlex
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path
from typing import Any, Callable, Iterator

import conda
from harness import BUILD, TimedOut, ended, run, wait_until
from own_network import CLONE_NEWNET

ROOT = Path(__file__).resolve().parents[3]
PATH = f"{BUILD}:/usr/sbin:/usr/bin:/sbin:/bin:/usr/local/bin"
SWITCH = "10.0.0.254"  # the hosts' gateway and resolver, which forwards and answers nothing
CGROUP_PREFIX = "aurora-lab-"
WEB_SERVER = ("trap 'exit 0' TERM; hostname >/www/index.html; echo ok >/www/health; "
              "httpd -f -p ${PORT:-80} -h /www & wait")
# The engine and the kubelet insist on writing these global settings, so each host gets copies.
COPIED_SETTINGS = ("vm/overcommit_memory vm/panic_on_oom kernel/panic kernel/panic_on_oops "
                   "kernel/keys/root_maxkeys kernel/keys/root_maxbytes")

# Process 1 of a host. It is a shell, because that reaps orphans such as the engine's shims.
BOOT = f"""read -r pid _ </proc/self/stat
mount -t proc proc /proc
hostname $NAME
mount -t tmpfs none $FOLDER
mkdir $FOLDER/etc $FOLDER/overlay $HOME
mount -t overlay none -o lowerdir=/etc,upperdir=$FOLDER/etc,workdir=$FOLDER/overlay /etc
rm -rf /etc/docker /etc/containerd /etc/cni /etc/aurora
umount --quiet /etc/hosts /etc/resolv.conf || true
rm -f /etc/hosts /etc/resolv.conf
echo 127.0.0.1 localhost $NAME >/etc/hosts
echo nameserver {SWITCH} >/etc/resolv.conf
umount --recursive /sys
mount -t sysfs none /sys
mount -t tmpfs none /sys/fs/cgroup
eval "$MOUNT_CGROUPS"
# The checkout and the build may be inside the folders that are hidden here.
mount --mkdir --bind "{ROOT}" $FOLDER/.checkout
mount --mkdir --bind "{BUILD}" $FOLDER/.build
for each in /run /var /opt /dev/shm; do mount -t tmpfs -o mode=755 none $each; done
mkdir /var/lib /var/log /var/tmp
mount --mkdir --move $FOLDER/.checkout "{ROOT}"
mount --mkdir --move $FOLDER/.build "{BUILD}"
ln -s /run /var/run
mount --bind /proc/sys/net /proc/sys/net
mount --rbind -o ro /proc/sys /proc/sys
for each in {COPIED_SETTINGS}; do
    copy=$(mktemp -p /run)
    cat /proc/sys/$each >$copy
    mount --bind $copy /proc/sys/$each
done
mount --make-rshared /
echo $pid
while :; do sleep 1000 & wait; done
"""


class Unavailable(unittest.SkipTest):
    """This machine cannot run the hosts. The message gives the reason."""


def require(*programs: str) -> None:
    for program in programs:
        if not shutil.which(program, path=PATH):
            raise Unavailable(f"needs {program}; run .ci/packages release-check")


def from_conda(name: str, version: str, package: str = "") -> Path:
    program = conda.program(name, version, package)
    if program is None:
        raise Unavailable(f"needs micromamba to install {name}")
    return program


# --- Control groups ---


def cgroup_mounts() -> list[list[str]]:
    """Returns the mount point, type and options of each hierarchy."""
    mounts = (line.split()[1:4] for line in Path("/proc/mounts").read_text().splitlines())
    return [mount for mount in mounts if mount[1] in ("cgroup", "cgroup2")]


def own_cgroups() -> list[Path]:
    """Returns this process's folder in each hierarchy."""
    own = [line.split(":", 2)[1:] for line in Path("/proc/self/cgroup").read_text().splitlines()]
    return [Path(point + path) for point, kind, options in cgroup_mounts() for names, path in own
            if (names.split(",")[0] in options.split(",") if kind == "cgroup" else not names)]


@contextlib.contextmanager
def locked(folder: Path, flags: int = 0) -> Iterator[None]:
    descriptor = os.open(folder, os.O_RDONLY)
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | flags)
        yield
    finally:
        os.close(descriptor)


def remove_cgroup(folder: Path) -> bool:
    """Returns false while it still has processes."""
    with contextlib.suppress(OSError):
        for inner, _, _ in os.walk(folder, topdown=False):
            os.rmdir(inner)
    return not folder.exists()


@contextlib.contextmanager
def new_cgroup(parent: Path) -> Iterator[Path]:
    """A cgroup is locked while it is in use. So an unlocked one was left by a test that was killed,
    and is removed here."""
    with contextlib.ExitStack() as stack:
        with locked(parent):
            for left in parent.glob(f"{CGROUP_PREFIX}*"):
                with contextlib.suppress(OSError), locked(left, fcntl.LOCK_NB):
                    remove_cgroup(left)
            folder = Path(tempfile.mkdtemp(prefix=CGROUP_PREFIX, dir=parent))
            stack.enter_context(locked(folder))
        stack.callback(wait_until, lambda: remove_cgroup(folder), 60, f"{folder} is empty")
        folder.chmod(0o755)
        for limit in ("cpuset.cpus", "cpuset.mems"):  # in cgroup v1, these start empty
            if (folder / limit).exists() and (folder / "tasks").exists():
                (folder / limit).write_text((parent / limit).read_text())
        yield folder


# --- Hosts ---


class Host:
    """A machine in a lab. Commands are lines of shell, which start in the repository, and find the
    programs of the build folder in their PATH. `folder` is private to the host."""

    def __init__(self, lab: Lab, name: str, address: str) -> None:
        self.lab, self.name, self.address = lab, name, address
        self.folder = lab.folder / name
        self.folder.mkdir()
        self.variables = {"PATH": PATH, "HOME": f"{self.folder}/home"}
        self.engine: subprocess.Popen[str] | None = None
        try:
            self.cgroups = [lab.stack.enter_context(new_cgroup(own)) for own in own_cgroups()]
        except OSError as error:
            raise Unavailable(f"cannot create cgroups: {error}") from error
        mounts = "".join(f"mkdir -p {point}; mount -t {kind} -o {options} none {point}\n"
                         for point, kind, options in cgroup_mounts())
        self.pid = lab.start_init(
            [*self.in_cgroups(), "nsenter", "--target", lab.pid, "--pid", "unshare", "--net",
             "--mount", "--uts", "--ipc", "--cgroup", "--pid", "--fork", "sh", "-ec", BOOT],
            NAME=name, FOLDER=str(self.folder), MOUNT_CGROUPS=mounts, **self.variables)
        lab.ip("link", "add", name, "up", "master", "switch", "type", "veth",
               "peer", "name", "eth0", "netns", self.pid)
        self.do(f"ip link set lo up; ip link set eth0 up; ip address add {address}/24 dev eth0\n"
                f"ip route add default via {SWITCH}")

    def in_cgroups(self) -> list[str]:
        """Returns the words that start a command in the host's cgroups."""
        joins = "".join(f"echo 0 >{shlex.quote(str(each))}/cgroup.procs; " for each in self.cgroups)
        return ["sh", "-ec", joins + 'exec "$@"', "sh"]

    def enter(self) -> list[str]:
        """Returns the words that start a command on this host. It cannot load kernel modules."""
        return [*self.in_cgroups(), "nsenter", "--target", self.pid, "--all", f"--wdns={ROOT}",
                "setpriv", "--bounding-set=-sys_module"]

    def popen(self, command: str, **options: Any) -> subprocess.Popen[str]:
        process = subprocess.Popen([*self.enter(), "sh", "-c", command], env=self.variables,
                                   text=True, **options)
        self.lab.processes.append(process)
        return process

    def spawn(self, command: str, log: str) -> subprocess.Popen[str]:
        """Starts a command in the background, with its output in /var/log/LOG. The result is a
        wrapper that passes on no signals; use `signal` for those."""
        return self.popen(f"echo $$ >/run/{log}.spawned; exec {command} >>/var/log/{log} 2>&1",
                          stdin=subprocess.DEVNULL)

    def signal(self, log: str, name: str = "TERM") -> None:
        """Signals the command that was last spawned with this log."""
        self.do(f"kill -{name} $(cat /run/{log}.spawned)")

    def log(self, log: str) -> str:
        return self.do(f"cat /var/log/{log}")

    def run(self, command: str, timeout_s: int = 120, input: str = "") -> tuple[int, str]:
        """Runs a command that may fail. Returns its status, and its output with its errors."""
        done = ended(*self.enter(), "timeout", "--kill-after=5", timeout_s, "sh", "-ec", command,
                     env=self.variables, input=input, stderr=subprocess.STDOUT, errors="replace",
                     timeout=timeout_s + 30)
        return done.returncode, done.stdout.strip()

    def do(self, command: str, timeout_s: int = 120, input: str = "") -> str:
        """Runs a command that must succeed. Returns its output with its errors."""
        status, output = self.run(command, timeout_s, input)
        assert status == 0, f"{self.name}: {command}: status {status}\n{output[-9000:]}"
        return output

    def write(self, path: str, text: str) -> None:
        self.do(f"mkdir -p $(dirname {path}); cat >{path}", input=text)

    def get(self, url: str) -> tuple[int, str]:
        """Returns the HTTP status, or 0 if there was no response, and the body."""
        _, output = self.run(f"curl -s -m 3 -w '\\n%{{http_code}}' {shlex.quote(url)}")
        body, _, status = output.rpartition("\n")
        return int(status), body.strip()

    @contextlib.contextmanager
    def network(self) -> Iterator[None]:
        """Moves this thread to the host's network, for requests that must not cost a process."""
        setns = ctypes.CDLL(None).setns
        with open("/proc/thread-self/ns/net", "rb") as before:
            with open(f"/proc/{self.pid}/ns/net", "rb") as target:
                assert setns(target.fileno(), CLONE_NEWNET) == 0
            try:
                yield
            finally:
                assert setns(before.fileno(), CLONE_NEWNET) == 0

    # --- The engine ---

    def start_engine(self) -> None:
        require("dockerd", "docker", "iptables")
        engine = self.engine = self.spawn("dockerd --exec-opt native.cgroupdriver=cgroupfs",
                                          "dockerd")
        with contextlib.suppress(TimedOut):
            wait_until(lambda: engine.poll() is not None or self.run("docker version")[0] == 0,
                       120, "the engine has started")
        if self.run("docker version")[0] != 0:
            raise Unavailable(f"no Docker Engine can start: {self.log('dockerd')[-300:]}")

    def stop_engine(self) -> None:
        assert self.engine
        self.signal("dockerd")
        self.engine.wait(120)

    def cut_power(self, while_off: Callable[[], object] = lambda: None) -> None:
        """Kills the processes in the host's own PID namespace, and clears what a reboot would."""
        self.do("ip link set eth0 down")
        pids = " ".join(pid for pid in self.do("ps -eo pid=").split() if pid != "1")
        self.run(f"kill -KILL {pids}")
        wait_until(lambda: not self.run(f"ps -o pid= -p '{pids}'")[1], 120, "the processes end")
        while_off()
        self.do("grep -E ' /(run/(docker|containerd)|var/lib/docker)/' /proc/mounts |"
                "cut -d' ' -f2 | sort -r | xargs -r umount -l\n"
                "rm -rf /run/docker* /run/containerd; iptables -t nat -F\n"
                f"ip link set eth0 up; ip route replace default via {SWITCH}")

    def add_compose(self) -> None:
        """Makes `docker compose` work."""
        self.do("mkdir -p ~/.docker/cli-plugins\n"
                f"ln -sf {from_conda('docker-compose', '5.5.1')} ~/.docker/cli-plugins/")

    # --- Images, which are made from this machine's files, since none can be pulled ---

    def image(self, tag: str, fill: str, *instructions: str) -> None:
        """Imports the files that the command `fill` puts in $R, with Dockerfile instructions."""
        changes = " ".join(f"-c {shlex.quote(line)}" for line in instructions)
        self.do(f"R=$(mktemp -d -p /var/tmp); chmod 755 $R\n{fill}\n"
                f"tar -C $R -c . | docker import {changes} - {tag}; rm -r $R")

    def build(self, tag: str, dockerfile: str) -> None:
        self.do(f"DOCKER_BUILDKIT=0 docker build -q -t {tag} -", input=dockerfile)

    def web_image(self, tag: str = "web") -> None:
        """Makes an image of BusyBox, which serves HTTP on port 80, or on $PORT."""
        require("busybox")
        busybox = str(shutil.which("busybox", path=PATH))
        self.image(tag, "mkdir $R/bin $R/etc; mkdir -m 1777 $R/tmp $R/www\n"
                   f"{copy_program(busybox, '/bin/busybox')}\n"
                   "chroot $R /bin/busybox --install -s /bin",
                   "ENV PATH=/usr/bin:/bin", "EXPOSE 80", f'CMD ["sh", "-c", "{WEB_SERVER}"]')

    def aurora_image(self, tag: str = "localhost/aurora") -> None:
        """Builds the Containerfile's last stage. `make static` stands in for its first one."""
        if not (BUILD / "static/aurora").exists():
            raise Unavailable("needs `make static`")
        self.image("built", f"packaging/image {shlex.quote(str(BUILD))} $R/image")
        last_stage = (ROOT / "Containerfile").read_text().rpartition("\nFROM ")[2]
        self.build(tag, f"FROM built AS build\nFROM {last_stage}")


def copy_program(source: str | Path, target: str) -> str:
    """Returns a command for Host.image that copies a program and the libraries that it loads."""
    libraries = re.findall(r"/\S+", ended("ldd", source).stdout)
    return "; ".join([f"install -D {source} $R{target}",
                      *(f"install -D {library} $R{library}" for library in libraries)])


class Lab:
    """A switch and its hosts, for use in a `with` statement. All hosts can see `folder`."""

    def __enter__(self) -> Lab:
        if os.geteuid() != 0:
            raise Unavailable("needs root")
        require("ip", "curl", "unshare", "nsenter", "setpriv")
        self.processes: list[subprocess.Popen[str]] = []
        self.stack = contextlib.ExitStack()
        try:
            # Not in TMPDIR, which may be in one of the folders that the hosts replace.
            self.folder = Path(self.stack.enter_context(
                tempfile.TemporaryDirectory(prefix=CGROUP_PREFIX, dir="/tmp")))
            # This process ends when its input is closed. The kernel then kills all processes of
            # the hosts, because their PID namespaces are nested in this one.
            self.pid = self.start_init(
                ["unshare", "--net", "--pid", "--fork", "--kill-child", "sh", "-c",
                 "read -r pid _ </proc/self/stat; echo $pid; cat; exit"], PATH=PATH)
            self.ip("link", "add", "switch", "up", "type", "bridge")
            self.ip("address", "add", f"{SWITCH}/24", "dev", "switch")
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        with self.stack:
            for process in self.processes[:1]:
                assert process.stdin
                process.stdin.close()
            for process in self.processes:
                with process:  # closes its pipes
                    process.wait(120)

    def start_init(self, words: list[str], **variables: str) -> str:
        """Starts the first process of new namespaces. Returns the process ID that it prints."""
        process = subprocess.Popen(words, env=variables, text=True, stdin=subprocess.PIPE,
                                   stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.processes.append(process)
        assert process.stdout
        line = process.stdout.readline().strip()
        if not line.isdigit():
            raise Unavailable(f"cannot create namespaces: {line}")
        return line

    def ip(self, *words: str) -> None:
        """Runs `ip` at the switch, where each host's port has the name of the host."""
        run("nsenter", "--target", self.pid, "--net", "ip", *words, env={"PATH": PATH})

    def host(self, name: str, address: str) -> Host:
        """Adds a host in 10.0.0.0/24, without starting its engine."""
        return Host(self, name, address)

    def docker_hosts(self, count: int = 1) -> list[Host]:
        """Adds the hosts h1, h2 and so on, each with a running engine and the image `web`."""
        hosts = [self.host(f"h{number}", f"10.0.0.{number}") for number in range(1, count + 1)]
        for host in hosts:
            host.start_engine()
            host.web_image()
            status, output = host.run("docker run --rm web true")
            if status != 0:
                raise Unavailable(f"no container can start: {output[-300:]}")
        return hosts
