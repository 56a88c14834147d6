# SPDX-License-Identifier: Apache-2.0
"""The manual stays short enough for its users."""

import manual
import upgrade_steps

DOCS_WORDS_MAX = 135_000
CHECKLIST_WORDS_MAX = 700


def test_docs_has_at_most_135000_words() -> None:
    """Counts as `wc -w` does, so examples, tables and generated sections are included."""
    words = sum(len(text.split()) for page, text in manual.pages().items()
                if manual.DOCS in page.parents)  # fmt: skip
    assert 0 < words <= DOCS_WORDS_MAX, "move what only implementers read beside the code"


def test_each_releases_upgrade_steps_have_at_most_700_words() -> None:
    """Counts as `wc -w` does, so headings and the bullets' dashes are included."""
    changelog = (manual.DOCS.parent / "CHANGES.md").read_text(encoding="utf-8")
    for checklist in upgrade_steps.SECTION.finditer(changelog):
        words = len(checklist[0].split())
        assert words <= CHECKLIST_WORDS_MAX, "merge steps, and link to the reference for details"
