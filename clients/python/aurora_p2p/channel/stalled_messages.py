# SPDX-License-Identifier: Apache-2.0
"""Works around a fault of aiortc that withholds complete messages after a lost packet.

When the retransmission arrives, aiortc delivers the messages that have waited for it, but stops at
the first one that does not directly follow its predecessor, as when another channel has sent in
between. The rest wait for that channel's next packet, which never comes after the last message.
"""

from __future__ import annotations

import functools
from typing import Any, Iterator

from . import aiortc_members as members


@functools.lru_cache(maxsize=None)
def _stream_class() -> Any:
    from aiortc.rtcsctptransport import InboundStream

    def pop_messages(stream: Any) -> Iterator[Any]:
        has_found = True
        while has_found:
            has_found = False
            for message in InboundStream.pop_messages(stream):
                has_found = True
                yield message

    return type("RepairedStream", (InboundStream,), {"pop_messages": pop_messages})


def deliver_stalled_messages(sctp: Any) -> None:
    def get_stream(number: int) -> Any:
        if number not in sctp._inbound_streams:
            sctp._inbound_streams[number] = _stream_class()()
        return sctp._inbound_streams[number]

    if members.works(members.STALLED):
        sctp._get_inbound_stream = get_stream
