# SPDX-License-Identifier: Apache-2.0
"""Runs a node as the service of a made-up machine, which is when it uses the file `machine-id`."""

from __future__ import annotations

from harness import Node

ID, HOST_NAME = "0123456789abcdef" * 2, "original"
BOOT_ID = "00000000-0000-4000-8000-000000000000"
SERVICE_DATA = "/var/lib/aurora"
# The mounts and the host name exist only in the node's own namespaces.
SCRIPT = f"""
    mount -t tmpfs none /var/lib
    mount --bind -o X-mount.mkdir "$1" {SERVICE_DATA}
    echo "$2" >/var/lib/machine-id
    echo {BOOT_ID} >/var/lib/boot-id
    [ ! -e /etc/machine-id ] || mount --bind /var/lib/machine-id /etc/machine-id
    mount --bind /var/lib/boot-id /proc/sys/kernel/random/boot_id
    hostname "$3"
    shift 3
    exec "$@" --data {SERVICE_DATA}
"""


def install(node: Node, machine_id: str = ID, host_name: str = HOST_NAME) -> None:
    """Takes effect when the node starts, which then needs root."""
    node.prefix[:0] = ["unshare", "--mount", "--uts", "sh", "-ec", SCRIPT, "sh", str(node.data),
                       machine_id, host_name]  # fmt: skip
