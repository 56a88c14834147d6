# SPDX-License-Identifier: Apache-2.0
"""All of a pool's I/O other than that of its channels."""

from __future__ import annotations

from typing import Any, Protocol, TYPE_CHECKING

from ..channel.channel import Channel
from ..transport.nodes import Params

if TYPE_CHECKING:
    from ..call.calls import Calls


class Client(Protocol):
    peer_id: str

    async def connect(self, peer_id: str, timeout: float, *, verify: bool) -> Channel: ...

    def _calls_for_pool(self) -> Calls: ...

    async def _get(self, path: str, params: Params) -> dict[str, Any]: ...


class Site:
    def __init__(self, client: Client) -> None:
        self._client = client
        self.get = client._get

    def own_id(self) -> str:
        return self._client.peer_id

    def check(self) -> None:
        """Raises AuroraError if the client cannot make calls."""
        self._client._calls_for_pool()

    async def connect(self, peer_id: str, timeout_s: float) -> Channel:
        channel = await self._client.connect(peer_id, timeout_s, verify=True)
        channel._unread.close()  # the program will never see this channel
        return channel

    async def probe(self, channel: Channel) -> None:
        """Raises AuroraRefused if the site cannot reach the channel's peer."""
        if call := self._client._calls_for_pool().call_of(channel):
            await call.probe()

    def chunk_count(self, channel: Channel) -> int:
        """Grows with every packet of the call, also with the acknowledgements of a blocked peer."""
        call = self._client._calls_for_pool().call_of(channel)
        return call.chunk_count if call else 0
