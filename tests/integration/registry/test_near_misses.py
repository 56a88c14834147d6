# SPDX-License-Identifier: Apache-2.0
"""A name that /register or /discover ignores gets a warning if it resembles a known one."""

WARNING = "X-Aurora-Warning"


def test_registration_names_the_field_that_was_meant(node):
    def warning(**fields):
        response = node.post("/register", {"peer_id": "p", "port": 0, **fields})
        assert response.ok
        return response.headers.get(WARNING, "")

    for typed, meant in [("ttl", "ttl_seconds"), ("Tags", "archetypes"), ("meta", "metadata"),
                         ("archetype", "archetypes"), ("wieght", "weight"), ("host", "address"),
                         ("permanant", "permanent")]:  # fmt: skip
        text = warning(**{typed: 10})
        assert text.startswith(f"{typed}:") and text.endswith(f" {meant}?")
    assert all(name in warning(ttl=10, tags=["web"]) for name in ("ttl_seconds", "archetypes"))
    assert node.get("/v1/peers/p").json()["archetypes"] == []
    assert not warning(ttl=None, colour="red", id="x", version=2, tags=["a"], archetypes=["a"])
    assert warning(**{"ttl_seconds"[:end]: 1 for end in range(3, 11)}).endswith("?")


def test_discover_names_the_parameter_that_was_meant_and_ignores_it(node):
    node.register("p", ["db"])
    cases = [("archetypes=web", "archetype"), ("x=1&tag=web", "archetype"),
             ("limt=0", "limit"), ("archetype%0D%0A=a", "archetype")]  # fmt: skip
    for query, meant in cases * 20:  # repeated responses come from the cache
        response = node.get(f"/discover?{query}")
        assert response.json()["count"] == 1 and response.headers[WARNING].endswith(f" {meant}?")
    assert WARNING not in node.get("/discover?archetype=db&_=1700000000&colour=red").headers
