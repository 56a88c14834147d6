# SPDX-License-Identifier: Apache-2.0
"""One client that fills the quota for large metadata shows, and does not lock out the others."""

import itertools
import signal

import pytest

from harness import aurora, secret_file, wait_until

pytestmark = [pytest.mark.extended("registers 48 MiB"),
              pytest.mark.release_check("registers 48 MiB")]  # fmt: skip


def test_full_quota_has_a_metric_a_warning_and_a_reserve(cluster, tmp_path):
    keys = secret_file(tmp_path / "keys", aurora("key", "new"))
    config = tmp_path / "node.conf"
    config.touch()
    node = cluster.add("node", ["--key-file", keys, "--access=write", "--config", str(config)])
    node.wait_converged()
    web, db = (aurora("--data", node.data, "token", "new", "--can=register").strip() for _ in "ab")
    numbers = itertools.count()

    def fill(token):
        body = {"port": 0, "metadata": {"p": "x" * 8000}}
        for count in range(10000):
            status = node.post("/register?wait=none", {"peer_id": f"p{next(numbers)}", **body},
                               headers={"X-Api-Key": token}).status_code  # fmt: skip
            if status != 200:
                assert status == 429
                return count
        raise AssertionError("there is no quota")

    limit = node.metric("aurora_large_metadata_limit_bytes")
    assert limit == 48 << 20 and node.metric("aurora_large_metadata_bytes") == 0
    fill(web)
    wait_until(lambda: node.metric("aurora_large_metadata_bytes") > 0.999 * limit, 5, "the metric")
    assert len(node.said("metadata.quota")) == 1
    assert fill(db) * 8192 == pytest.approx(limit / 40, rel=0.05)  # half of the reserve

    config.write_text(f"service = web 127.0.0.1:1 id=static check=none meta.a={'x' * 600}\n")
    node.process.send_signal(signal.SIGHUP)
    wait_until(lambda: node.said("service.too_large"), 30, "the warning about the static service")
    assert node.get("/v1/peers/static").status_code == 404
