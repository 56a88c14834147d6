# SPDX-License-Identifier: Apache-2.0
"""The manual stays short enough for its users."""

import manual

DOCS_WORDS_MAX = 135_000


def test_docs_has_at_most_135000_words() -> None:
    """Counts as `wc -w` does, so examples, tables and generated sections are included."""
    words = sum(len(text.split()) for page, text in manual.pages().items()
                if manual.DOCS in page.parents)  # fmt: skip
    assert 0 < words <= DOCS_WORDS_MAX, "move what only implementers read beside the code"
