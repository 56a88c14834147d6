# SPDX-License-Identifier: Apache-2.0
"""`aurora containers` with Podman's version of the engine's API, on a host of the test's own."""

import json
from typing import Any

import pytest

from docker_hosts import Lab, copy_program, require
from harness import wait_until
from test_containers import CONTAINERS_CONF, STORAGE_CONF

pytestmark = [
    pytest.mark.extended("needs root and Podman"),
    pytest.mark.release_check("starts a container engine"),
]


def test_containers_are_registered_and_removed() -> None:
    require("podman", "runc", "busybox")
    with Lab() as lab:
        host = lab.host("h1", "10.0.0.1")
        host.write("/etc/containers/containers.conf", CONTAINERS_CONF)
        host.write("/etc/containers/storage.conf", STORAGE_CONF)
        host.do(f"R=/var/tmp/image; {copy_program('/bin/busybox', '/busybox')}\n"
                "tar -C $R -c . | podman import - web")  # fmt: skip
        host.spawn("aurora-node --data /var/lib/aurora", "node")
        host.spawn("podman system service --time 0 unix:///run/podman.sock", "podman")
        wait_until(lambda: host.get("http://127.0.0.1:4780/ready")[0] == 200, 60, "it is ready")
        host.spawn("aurora containers --socket /run/podman.sock", "containers")

        def listed() -> list[dict[str, Any]]:
            return json.loads(host.get("http://127.0.0.1:4780/discover?health=healthy")[1])["peers"]

        host.do("podman run -d --name one -p 80 -l aurora.service=web web /busybox httpd -f")
        (peer,), _ = wait_until(listed, 60, "it is listed")
        assert peer["peer_id"] == "h1-one"
        assert host.do("podman port one 80").endswith(f":{peer['port']}")
        host.do("podman stop --time 0 one")
        wait_until(lambda: "deregistered" in host.log("containers"), 60, "it is removed")
        print(host.log("containers"))
        assert not listed()
