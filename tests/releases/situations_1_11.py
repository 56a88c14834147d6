# SPDX-License-Identifier: Apache-2.0
"""The situations (see situations.py) whose contents release 1.11.0 was the first to save."""

from __future__ import annotations

from typing import List, Tuple

import websockets

from harness import Cluster, Node, aurora
from situations import Said, Situation


async def signalling_status(node: Node, token: str) -> int:
    """Returns the status of a handshake with y-webrtc's signalling server."""
    try:
        async with websockets.connect(f"ws://{node.http}/y-webrtc?access_token={token}"):
            return 101
    except websockets.InvalidHandshake as refusal:
        return int(getattr(refusal, "response", refusal).status_code)


def signalling_token(cluster: Cluster) -> Tuple[Node, Said]:
    """Two public tokens, of which only `page` has the permission `signalling`."""
    cluster.options += ["--access", "all"]
    node = cluster.add("saved")
    permissions = {"admin": ["--can=admin"], "page": ["--can=public", "--can=signalling"],
                   "reader": ["--can=public", "--can=read"]}  # fmt: skip
    tokens = {name: aurora("token", "new", "--data", node.data, "--name", name, *words)
              for name, words in permissions.items()}  # fmt: skip
    node.session.headers["X-Api-Key"] = tokens["admin"]
    listed = node.wait_converged().get("/v1/tokens").json()["tokens"]
    assert node.stop() == 0
    return node, {"tokens": tokens, "listed": listed}


ALL: List[Situation] = [signalling_token]
