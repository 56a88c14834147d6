# SPDX-License-Identifier: Apache-2.0
"""Checks a history of messages against the delivery guarantee. history.py records it."""

import collections
import re
from dataclasses import dataclass, field

# A message's text names its sender and recipient, and is numbered per sender.
TEXT = re.compile(r"m_[a-z]+_[a-z]+_\d+_")
# These recipients use the protocol directly, and must drop duplicates themselves.
WITHOUT_CLIENT = ("http", "mcp", "plain")
UNAVOIDABLE = "repeated after a kill between handling and acknowledging"


@dataclass
class Visit:
    """One run of a recipient's program."""

    recipient: str
    handled: list  # texts, in the order in which it finished them
    was_killed: bool = False  # at an arbitrary moment, not in a handler
    rejected: list = field(default_factory=list)  # texts, which later messages may overtake


@dataclass
class History:
    sent: set = field(default_factory=set)  # texts
    accepted: dict = field(default_factory=dict)  # text: (node, id)
    direct: dict = field(default_factory=dict)  # text of a direct message: status, or None
    interrupted: set = field(default_factory=set)  # texts that a node has moved back, by its log
    visits: list = field(default_factory=list)  # oldest first
    # (text, state or "unknown", whether the message was handled by then)
    states: list = field(default_factory=list)
    final_states: dict = field(default_factory=dict)  # text: state after all faults have ended


def check_visits(history, found):
    """Returns the handled texts."""
    handled, latest, may_repeat = set(), {}, set()
    rejected = {text for visit in history.visits for text in visit.rejected} | history.interrupted
    for visit in history.visits:
        for text in visit.handled:
            _, sender, recipient, number, _ = text.split("_")
            is_sent = text in history.sent or text in history.direct
            if not is_sent or recipient != visit.recipient:
                found["never sent to this recipient"].append(text)
            if text in may_repeat:
                may_repeat.remove(text)
                found[UNAVOIDABLE].append(text)
            elif text in handled and recipient not in WITHOUT_CLIENT:
                found["handled twice"].append(text)
            elif text in handled or text in rejected:
                pass
            elif int(number) < latest.get((sender, recipient), 0):
                found["out of order"].append(text)
            handled.add(text)
            latest[sender, recipient] = max(int(number), latest.get((sender, recipient), 0))
        if visit.was_killed:
            may_repeat.update(visit.handled[-1:])
    return handled


def check(history):
    """Returns {kind of finding: texts}. Every kind except UNAVOIDABLE breaks the guarantee."""
    found = collections.defaultdict(list)
    handled = check_visits(history, found)
    for text in sorted(history.sent):
        state = history.final_states.get(text, "unknown")
        if text not in history.accepted:
            found["never accepted"].append(text)
        elif text not in handled:
            found["lost"].append(text)
        elif state != "read":
            found[f"handled, but the final status is {state}"].append(text)
    for text, status in history.direct.items():
        if text in handled and status not in (200, 504, None):
            found[f"handled, although the sender got {status}"].append(text)
    for text, state, was_handled in history.states:
        if state == "read" and not was_handled:
            found["status read before it was handled"].append(text)
        elif state not in ("waiting", "delivered", "read"):
            found[f"status {state}"].append(text)
    return dict(found)
