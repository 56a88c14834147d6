# SPDX-License-Identifier: Apache-2.0
"""Installs from conda-forge what Debian 12 lacks: missing or newer programs, and the file system of
another distribution."""

import pathlib
import shutil
from typing import Optional

from harness import BUILD, alone_in, run


def program(
    name: str, version: str, package: str = "", inside: str = "bin"
) -> Optional[pathlib.Path]:
    """Returns the path of the program, and installs it in the build folder if need be. Its package
    has the same name by default. Returns None without micromamba."""
    folder = BUILD / "conda" / f"{name}-{version}"
    path = folder / inside / name
    with alone_in(folder.parent):  # all installations share micromamba's cache
        if not path.exists():
            if shutil.which("micromamba") is None:
                return None
            run("micromamba", "create", "-y", "-p", folder, "-c", "conda-forge",
                f"{package or name}={version}")
    return path


def almalinux() -> Optional[pathlib.Path]:
    """Returns a folder with the libraries and settings of AlmaLinux 8, which has glibc 2.28."""
    return program("sysroot", "2.28", "sysroot_linux-64", "x86_64-conda-linux-gnu")
