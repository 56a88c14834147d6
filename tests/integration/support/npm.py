# SPDX-License-Identifier: Apache-2.0
"""Runs Node.js programs that tests talk to, and installs their npm packages."""

import contextlib
import json
import os
import pathlib
import shutil
import subprocess
import sys

import dialogue
import harness

SHARED = pathlib.Path(__file__).resolve().parent / "npm"
PACKAGES = harness.BUILD / "npm" / "node_modules"  # package versions are pinned in npm/
INSTALL_TIMEOUT_S = 600


def folder_of(sources):
    return PACKAGES.parent / sources.name


def search_path(folder):
    """Returns a PATH with the tests' own Python and Node.js. The directory of that Python may have
    an older Node.js, so a link in `folder` comes first."""
    link = folder / ".node" / "node"
    if not link.parent.exists():
        link.parent.mkdir()
        link.symlink_to(shutil.which("node"))
    return os.pathsep.join([str(link.parent), os.path.dirname(sys.executable), os.environ["PATH"]])


def installed(sources):
    """Copies `sources`, a folder of tests/, to the build directory and installs its packages: those
    that its package-lock.json pins, or if it has none, the shared ones. Returns the new folder."""
    folder = folder_of(sources)
    folder.mkdir(parents=True, exist_ok=True)
    for file in sources.iterdir():
        own = folder / f"{file.name}.{os.getpid()}"
        shutil.copy(file, own)
        own.replace(folder / file.name)  # atomic, because other tests may be reading the file
    if (sources / "package-lock.json").exists():
        install(sources, folder)
    else:
        install(SHARED, PACKAGES.parent)
    return folder


def install(project, folder):
    """Installs the project's packages, unless another test has done so."""
    lock, done = project / "package-lock.json", folder / "installed.json"
    with harness.alone_in(folder):
        if not done.exists() or done.read_bytes() != lock.read_bytes():
            shutil.copy(project / "package.json", folder)
            shutil.copy(lock, folder)
            command = "npm ci --ignore-scripts --no-audit --no-fund".split()
            options = {"cwd": folder, "timeout": INSTALL_TIMEOUT_S}
            # npm's cache may list a package's versions from before the pinned one existed.
            if subprocess.run([*command, "--prefer-offline"], check=False, **options).returncode:
                subprocess.run([*command, "--prefer-online"], check=True, **options)
            shutil.copy(lock, done)


class Program(dialogue.Program):
    """A program that reads and writes lines of JSON, and ends when its input does."""

    def __init__(self, *command, cwd=None):
        environment = {**os.environ, "NODE_OPTIONS": ""}
        super().__init__(*command, cwd=cwd, env=environment, stderr=None)

    def say(self, **value):
        self.tell(json.dumps(value))

    def hear(self, timeout_s):
        """Returns the next line as a value, or None after the timeout."""
        try:
            return json.loads(self.says("", timeout_s))
        except harness.TimedOut:
            return None

    def close(self):
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.ends()
        super().close()
