# SPDX-License-Identifier: Apache-2.0
"""Access tokens: what each --access mode allows, how clients send their token, and how an
administrator revokes one."""

import base64
import datetime
import json
import re
import socket
import subprocess

import pytest
import requests

from harness import AURORA, aurora, environment, own_user_name, secret_file, wait_until

pytestmark = pytest.mark.extended("has more cases than `make test` has time for")


@pytest.fixture
def start(cluster, tmp_path):
    """Starts nodes that share a cluster key."""
    keys = secret_file(tmp_path / "keys", aurora("key", "new"))

    def started(access, count=1):
        cluster.options += ["--key-file", keys, "--access", access, "--log-level", "debug"]
        return [cluster.add(f"n{number}") for number in range(count)]

    return started


def token_of(node, *rights, more=()):
    words = [word for right in rights for word in ("--can", right)]
    return aurora("token", "new", "--data", node.data, *words, *more)


def id_of(token):
    return json.loads(aurora("token", "show", token, "--json"))["id"]


def shown(token):
    return {"headers": {"X-Api-Key": token}}


def wait_said(node, event, *texts):
    """Waits until the node has logged this event with all these texts. A node may write its log
    after it has answered the request."""
    wait_until(lambda: any(all(text in line for text in texts) for line in node.said(event)), 5,
               f"{node.name} says {event}: {texts}")  # fmt: skip


def ask(node, method, path, token=None, body=None):
    """Returns the HTTP status."""
    headers = {"X-Api-Key": token} if token else {}
    answer = requests.request(method, node.url(path), json=body, headers=headers, timeout=5)
    return answer.status_code


PEER = {"peer_id": "p", "port": 1, "archetypes": ["agent"]}


@pytest.mark.parametrize("access, reading, writing", [
    ("open", 200, 200),
    ("write", 200, 401),
    ("all", 401, 401),
])
def test_what_needs_a_token(start, access, reading, writing):
    (node,) = start(access)
    for path in ("/discover", "/metrics", "/v1/peers", "/v1/status", "/v1/members", "/v1/ice"):
        assert ask(node, "GET", path) == reading, path
    assert ask(node, "GET", "/health") == ask(node, "GET", "/v1") == 200
    assert ask(node, "POST", "/register", body=PEER) == writing
    assert ask(node, "POST", "/heartbeat", body={"peer_id": "p"}) == writing
    assert ask(node, "DELETE", "/v1/peers/p") == writing
    assert ask(node, "DELETE", "/v1/members/n0") == 401
    assert ask(node, "POST", "/v1/tokens", body={"can": ["admin"]}) == 401


def test_a_right_reaches_as_far_as_it_says(start):
    (node,) = start("all")
    agents = token_of(node, "register:agent*")
    one = token_of(node, "register:*/printer-*")
    everybody = token_of(node, "register")
    assert ask(node, "POST", "/register", agents, PEER) == 200
    assert ask(node, "GET", "/discover", agents) == 403
    both = {**PEER, "archetypes": ["agent", "printer"]}
    assert ask(node, "POST", "/register", agents, both) == 403
    assert ask(node, "POST", "/v1/peers", one, PEER) == 403
    assert ask(node, "POST", "/v1/peers", one, {**PEER, "peer_id": "printer-1"}) == 200
    assert ask(node, "POST", "/register", everybody, {**both, "peer_id": "q"}) == 200
    # The token does not cover this peer's archetypes, so it cannot take over, renew or delete it.
    assert ask(node, "POST", "/register", agents, {**PEER, "peer_id": "q"}) == 403
    assert ask(node, "POST", "/heartbeat", agents, {"peer_id": "q"}) == 403
    assert ask(node, "DELETE", "/v1/peers/q", agents) == 403
    assert ask(node, "DELETE", "/v1/peers/p", agents) == 200


def test_a_token_is_shown_in_three_ways_and_never_logged(start):
    (node,) = start("all")
    token = token_of(node, "read", "register")
    bearer = {"Authorization": f"Bearer {token}"}
    assert requests.get(node.url("/discover"), headers=bearer, timeout=5).ok
    assert requests.get(node.url("/discover"), **shown(token), timeout=5).ok
    for query in (f"access_token={token}", f"limit=5&access_token={token}",
                  f"access_token={token}&limit=5",
                  f"meta.access_token=x&access_token={token}"):
        assert requests.get(node.url(f"/v1/peers?{query}"), timeout=5).ok, query
    # If Authorization contains a lease token, the access token goes into X-Api-Key.
    lease = requests.post(node.url("/v1/peers"), json=PEER, headers=bearer, timeout=5).json()
    both = {"Authorization": f"Bearer {lease['lease_token']}", "X-Api-Key": token}
    renewal = node.url("/v1/peers/p/heartbeat")
    assert requests.post(renewal, headers=bearer, timeout=5).status_code == 401
    assert requests.post(renewal, headers=both, timeout=5).ok
    assert token not in node.log() and token.split(".")[1] not in node.log()


def test_who_is_refused_hears_why(start):
    (node,) = start("all")
    token = token_of(node, "read", more=("--for", "1s"))

    def words(key):
        answer = requests.get(node.url("/discover"), **shown(key), timeout=5)
        return answer.ok or answer.json()["error"]

    good = token_of(node, "read")
    assert words(good) is True
    wait_until(lambda: words(token) == "access token: it has expired", 5, "it ends")
    assert words("rubbish") == "access token: it is malformed; create one with `aurora token new`"
    for text, word in [
        ("word", "malformed"), (good[:30], "malformed"), (good[-110:], "malformed"),
        (f'"{good}"', "malformed"), ("0123456789abcdef" * 2, "missing"),  # a lease token
    ]:  # fmt: skip
        headers = {"Authorization": f"Bearer {text}"}
        assert word in requests.get(node.url("/discover"), headers=headers, timeout=5).text
    head, payload, signature = good.split(".")
    changed = base64.urlsafe_b64decode(payload + "==").replace(b'"read"', b'"send"')
    forged = base64.urlsafe_b64encode(changed).decode().rstrip("=")
    assert "not signed" in words(f"{head}.{forged}.{signature}")
    refused = requests.get(node.url("/discover"), timeout=5)
    assert refused.headers["WWW-Authenticate"] == 'Bearer realm="aurora"'
    assert "the `read` permission" in refused.json()["error"]


def test_it_is_a_json_web_token(start):
    (node,) = start("all")
    token = token_of(node, "read", "register:a*", more=("--for", "2d", "--name", "ci"))
    head, payload, _ = (base64.urlsafe_b64decode(part + "==") for part in token.split("."))
    claims = json.loads(payload)
    assert json.loads(head) == {"alg": "EdDSA", "typ": "JWT"}
    assert claims["exp"] - claims["iat"] == 2 * 86400
    assert (claims["sub"], claims["scope"]) == ("ci", "read register:a*")
    told = json.loads(aurora("token", "show", token, "--json"))
    assert told["name"] == "ci" and told["rights"] == "read register:a*" and not told["is_over"]


def test_a_revoked_one_is_refused_everywhere_and_after_restarts(start):
    first, second = start("all", 2)
    token, admin = token_of(first, "read"), token_of(first, "admin")
    stream = requests.get(second.url("/v1/watch"), **shown(token), stream=True, timeout=10)
    assert ask(second, "GET", "/discover", token) == 200
    aurora("token", "revoke", token, "--node", first.url(""), AURORA_API_KEY=admin)
    wait_until(lambda: ask(second, "GET", "/discover", token) == 401, 1, "the other one knows")
    # The stream ends because its token was revoked.
    assert b"snapshot" in b"".join(stream.iter_content(None))
    for node in (first, second):
        assert node.stop() == 0
    second.start()
    wait_until(lambda: ask(second, "GET", "/discover", admin) == 200, 10, "it serves again")
    assert ask(second, "GET", "/discover", token) == 401
    late = first.start([second])
    wait_until(lambda: ask(late, "GET", "/discover", token) == 401, 10, "it knows, too")


def test_a_revocation_cannot_be_prevented(start):
    """A revocation is spread as a peer with a known name. Taking that name first must not stop
    it."""
    first, second = start("write", 2)
    token, admin = token_of(first, "read", "register"), token_of(first, "admin")
    body = {**PEER, "peer_id": f"revoked-{id_of(token)}"}
    assert ask(second, "POST", "/v1/peers", token, body) == 200
    wait_until(lambda: body["peer_id"] in first.peers(), 5, "that name is taken")
    aurora("token", "revoke", token, "--node", first.url(""), AURORA_API_KEY=admin)
    assert ask(first, "POST", "/register", token, PEER) == 401
    wait_until(lambda: ask(second, "POST", "/register", token, PEER) == 401, 1, "both know it")


def test_nobody_takes_the_place_of_a_revocation_whose_node_is_gone(start, cluster):
    """A revocation is spread as a peer. If its home node dies and someone registers that peer's id,
    nodes that join later must still learn of the revocation."""
    cluster.options += ["--probe-interval", "0.2", "--suspicion-min", "0.5", "--orphan-grace", "1"]
    first, second, third = start("write", 3)
    cluster.wait_all_alive()
    token, register = token_of(first, "read"), token_of(first, "register")
    aurora("token", "revoke", token, "--data", first.data)

    def carrier():
        peers = second.get("/v1/peers?archetype=aurora-order").json()["peers"]
        return [peer for peer in peers if peer["peer_id"].startswith(f"revoked-{id_of(token)}")]

    (peer,), _ = wait_until(carrier, 5, "a peer carries it")
    first.kill()
    wait_until(lambda: not carrier(), 20, "it is gone with its home")
    squat = {"peer_id": peer["peer_id"], "port": 1, "archetypes": ["aurora-order"]}
    assert ask(third, "POST", "/v1/peers", register, squat) == 200
    wait_until(lambda: carrier() and "order" in carrier()[0]["metadata"], 5, "it is told again")
    late = cluster.add("late", seeds=[second])
    wait_until(lambda: ask(late, "POST", "/register", token, PEER) == 401, 5, "it knows")
    assert "it was revoked" in requests.post(late.url("/register"), **shown(token), timeout=5).text


def listed(node):
    """Returns the tokens that `aurora token list` shows, by name."""
    tokens = json.loads(aurora("token", "list", "--data", node.data, "--json"))["tokens"]
    return {token["name"]: token for token in tokens}


def test_revoking_an_unlisted_id_prints_a_warning(start):
    (node,) = start("all")
    token_of(node, "read", more=("--name", "Anna"))
    real = listed(node)["Anna"]["id"]
    mistyped = real[:-1] + ("1" if real[-1] == "0" else "0")
    for each in (mistyped, real):
        done = subprocess.run([AURORA, "token", "revoke", each, "--data", node.data], check=True,
                              capture_output=True, text=True, env=environment())  # fmt: skip
        assert ("was not in `aurora token list`" in done.stderr) == (each == mistyped)


def test_the_list_has_the_tokens_of_all_nodes_also_after_restarts(start):
    first, second = start("all", 2)
    token_of(first, "read", more=("--name", "Anna", "--for", "2d"))
    late = token_of(second, "send", "register:a*", more=("--name", 'Jo "the" \u202eoJ'))
    names = {"Anna", 'Jo "the" \u202eoJ'}
    for node in (first, second):
        wait_until(lambda one=node: listed(one).keys() == names, 5, "both list both")
    aurora("token", "revoke", late, "--data", first.data)
    for node in (first, second):
        assert node.stop() == 0
    second.start()
    tokens = listed(second)
    assert tokens.keys() == names
    assert tokens["Anna"]["rights"] == "read" and not tokens["Anna"]["revoked"]
    made, ends = (datetime.datetime.fromisoformat(tokens["Anna"][key]) for key in ("made", "ends"))
    assert ends - made == datetime.timedelta(days=2)
    table = aurora("token", "list", "--data", second.data)
    assert "revoked" in table and 'Jo "the" ???oJ' in table
    assert late not in table and late not in json.dumps(tokens)
    assert ask(second, "GET", "/v1/tokens") == 401


def test_the_log_tells_who_did_what(start, cluster):
    cluster.options += ["--probe-interval", "0.2", "--suspicion-min", "0.5"]
    first, second, third = start("write", 3)
    cluster.wait_all_alive()
    anna = token_of(first, "admin", more=("--name", "Anna"))
    by = f"Anna ({id_of(anna)})"
    user = re.sub(r'["\\]', r"\\\g<0>", own_user_name() or "an administrator")  # as in the log
    wait_said(first, "token.made", f'by="{user} on this machine"')
    as_anna = {"AURORA_API_KEY": anna}
    words = ["--can", "register", "--name", "ci", "--node", first.url("")]
    ci = aurora("token", "new", *words, **as_anna)
    wait_said(first, "token.made", "name=ci", by)
    assert ask(first, "POST", "/v1/peers", ci, PEER) == 200
    aurora("deregister", "p", "--node", first.url(""), **as_anna)
    wait_said(first, "peer.ended", "peer=p ", by)
    listed = second.url("/v1/tokens")
    wait_until(lambda: '"ci"' in requests.get(listed, **shown(anna), timeout=5).text, 5,
               "the other node knows its name, too")
    aurora("token", "revoke", ci, "--node", first.url(""), **as_anna)
    third.kill()
    wait_until(lambda: first.members()["n2"] == "dead", 15, "it is dead")
    aurora("forget", "n2", "--node", first.url(""), **as_anna)
    for node in (first, second):
        for event, name in (("token.revoked", "name=ci "), ("member.dismissed", "name=n2 ")):
            wait_until(lambda one=node, what=event: one.said(what), 5, f"{node.name} says {event}")
            assert len(node.said(event)) == 1
            assert name in node.said(event)[0] and by in node.said(event)[0]


def test_what_nodes_tell_one_another_is_not_listed_with_the_peers(start):
    [node] = start("open", 1)
    admin = token_of(node, "admin", more=("--name", "secret name"))
    node.register("p")
    aurora("token", "revoke", token_of(node, "read"), "--node", node.url(""), AURORA_API_KEY=admin)

    def shown_at(query):
        for path in ("/discover", "/v1/peers"):
            yield node.get(path + query).json()["peers"]
        with requests.get(node.url("/v1/watch" + query), stream=True, timeout=10) as stream:
            data = next(line for line in stream.iter_lines(1) if line.startswith(b"data:"))
            yield json.loads(data[5:])["peers"]

    def kinds(query):
        return [{peer["peer_id"].split("-")[0] for peer in peers} for peers in shown_at(query)]

    assert kinds("") == [{"p"}] * 3
    wait_until(lambda: kinds("?archetype=aurora-order") == [{"revoked", "token"}] * 3, 5, "there")
    assert "secret" not in json.dumps(list(shown_at("?archetype=aurora-order")))


def test_a_node_that_is_gone_is_forgotten(start, cluster):
    cluster.options += ["--probe-interval", "0.2", "--suspicion-min", "0.5"]
    nodes = start("write", 3)
    cluster.wait_all_alive()
    assert "still running" in aurora("forget", "n2", "--data", nodes[0].data, status=3)
    nodes[2].kill()
    wait_until(lambda: nodes[0].members()["n2"] == "dead", 15, "it is dead")
    aurora("forget", "n2", "--data", nodes[0].data)
    cluster.wait_everywhere(lambda node: "n2" not in node.members(), 15, "all have forgotten it")
    assert f" on {socket.gethostname()}" in nodes[0].said("member.dismissed")[0], "and who it was"
    nodes[2].start(nodes[:1])
    cluster.wait_all_alive()


def test_the_command_line_says_how_to_show_one(start):
    (node,) = start("all")
    assert "--api-key" in aurora("peers", "--node", node.url(""), status=3)
    aurora("peers", "--node", node.url(""), AURORA_API_KEY=token_of(node, "read"))
