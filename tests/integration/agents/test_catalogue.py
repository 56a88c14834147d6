# SPDX-License-Identifier: Apache-2.0
"""Agents of other systems find peers in the catalogue of any node, and read their cards."""

import re

from harness import wait_until

# The pattern for identifiers in the schema of Agentic Resource Discovery (ARD).
URN = re.compile(r"urn:air:[a-zA-Z0-9.-]+(:[a-zA-Z0-9._-]+)+")


def found(node, text):
    answer = node.post("/search", {"query": {"text": text}, "federation": "none", "pageSize": 5})
    assert answer.status_code == 200, answer.text
    return answer.json()["results"]


def test_an_agent_is_found_at_every_node_until_it_leaves(cluster):
    here, there = cluster.start(2)
    about = "Wave heights at Australian beaches"
    here.register("surf é", ["report"], metadata={"name": "Surf", "about": about})
    there.register("kai", ["review"])
    for node in (here, there):
        wait_until(lambda node=node: found(node, "waves"), 5, "the catalogue has the peer")
        (entry,) = found(node, "How high is the wave?")
        assert (entry["displayName"], entry["description"]) == ("Surf", about)
        assert URN.fullmatch(entry["identifier"]) and 1 <= entry["score"] <= 100
        card = node.session.get(entry["url"], timeout=5).json()
        assert card["skills"][0]["id"] == "report"
        assert card["supportedInterfaces"][0]["url"] == node.url("/to/surf%20%c3%a9/")
        names = [one["displayName"] for one in node.get("/.well-known/ard.json").json()["entries"]]
        assert names == ["Search", "kai", "Surf"]
    here.session.delete(here.url("/v1/peers/surf é"), timeout=5)
    cluster.wait_everywhere(lambda node: not found(node, "waves"), 5, "it is gone")
