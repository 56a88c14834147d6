# SPDX-License-Identifier: Apache-2.0
"""A peer without an `address` is listed with its source address, which anybody may be reading."""

import manual


def test_no_example_page_publishes_its_visitors_address() -> None:
    texts = [*manual.pages().values(), (manual.DOCS.parent / "README.md").read_text()]
    registering = [block.text for text in texts for block in manual.parse(text)
                   if "<script" in block.text and "startHeartbeat" in block.text]  # fmt: skip
    assert len(registering) >= 2
    for page in registering:
        assert "address: 'browser'" in page
