# SPDX-License-Identifier: Apache-2.0
"""A node waits for its seeds, retries them quickly, and explains why it could not join."""

import json

import pytest
from harness import aurora, free_port, run, secret_file, wait_until
from own_network import own_network  # noqa: F401

pytestmark = [
    pytest.mark.extended("needs root"),
    pytest.mark.usefixtures("own_network"),
]


@pytest.fixture
def hosts(tmp_path):
    """A file that stands in for DNS. The test's network has no name server."""
    path = tmp_path / "hosts"
    path.write_text("127.0.0.1 localhost\n")
    return path


def using(hosts):
    return ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', hosts]


def publish(hosts, line):
    with open(hosts, "a", encoding="ascii") as file:
        file.write(line + "\n")


def is_ready(node):
    return node.get("/ready?once").status_code == 200


def trouble_of(node):
    trouble, _ = wait_until(lambda: node.status()["trouble"], 15, f"{node.name} reports trouble")
    assert trouble["name"] == "alone"
    return trouble["text"]


def test_a_node_is_not_ready_until_its_seed_resolves_and_responds(cluster, hosts):
    first = cluster.add("first", ["--bind", "127.0.0.2:4747"]).wait_converged()
    assert first.register("web-1").status_code == 200
    late = cluster.add("late", ["--join-wait", "5m"], ["aurora.test"], prefix=using(hosts))
    wait_until(lambda: late.metric("aurora_resolve_failures_total") >= 3, 10, "three look-ups")
    assert "Seed aurora.test:4747 does not resolve" in trouble_of(late)
    assert not is_ready(late) and not late.status()["converged"]
    wait_until(lambda: late.said("join.waiting"), 5, "the log names the cause too")
    assert not late.said("join.failed")
    publish(hosts, "127.0.0.2 aurora.test")
    wait_until(lambda: is_ready(late), 15, "it joins long before --join-wait")
    assert "web-1" in late.peers()


def test_after_join_wait_a_node_runs_alone_and_still_joins_later(cluster, hosts):
    cluster.add("first", ["--bind", "127.0.0.2:4747"])
    options = ["--join-wait", "300ms", "--rejoin-interval", "1h"]
    late = cluster.add("late", options, ["aurora.test"], prefix=using(hosts))
    assert "Seed aurora.test:4747 does not resolve" in trouble_of(late)
    wait_until(lambda: is_ready(late), 5, "it has waited long enough")
    publish(hosts, "127.0.0.2 aurora.test")
    cluster.wait_all_alive()
    wait_until(lambda: late.status()["trouble"] is None, 5, "the trouble is over")


def test_a_name_that_resolves_only_to_the_node_itself_is_no_trouble(cluster, hosts):
    publish(hosts, "127.0.0.2 aurora.test")
    options = ["--bind", "127.0.0.2:4747", "--join-wait", "300ms"]
    only = cluster.add("only", options, ["aurora.test"], prefix=using(hosts))
    wait_until(lambda: is_ready(only), 5, "it has waited long enough")
    assert only.status()["trouble"] is None and not only.said("join.failed")


def test_separate_clusters_merge_when_the_name_gains_an_address(cluster, hosts):
    publish(hosts, "127.0.0.2 aurora.test")
    never = ["--rejoin-interval", "1h"]
    cluster.add("a", [*never, "--bind", "127.0.0.2:4747"], [])
    cluster.add("c", [*never, "--bind", "127.0.0.3:4747"], [])
    joined = cluster.add("b", never, ["aurora.test"], prefix=using(hosts))
    wait_until(lambda: joined.sees_alive(["a"]), 10, "b has joined a")
    publish(hosts, "127.0.0.3 aurora.test")
    cluster.wait_all_alive(30)


def test_each_cause_of_a_failed_join_is_named_with_its_seed(cluster, tmp_path):
    first = cluster.add("first", ["--http", "127.0.0.1:4780"])
    key = secret_file(tmp_path / "key", aurora("key", "new"))
    closed = f"127.0.0.1:{free_port()}"
    cases = [
        ([], first.http, "that is usually an HTTP port, and gossip uses port 4747"),
        ([], closed, "its node is not running"),
        (["--cluster", "prod"], first.gossip, "the same key and --cluster (here: prod)"),
        (["--key-file", key], first.gossip, "the same key and --cluster"),
        ([], "[::1]:4747", "same family"),
    ]
    nodes = [cluster.add(f"n{number}", ["--join-wait", "500ms", *options], [seed])
             for number, (options, seed, _) in enumerate(cases)]
    for node, (_, seed, cause) in zip(nodes, cases):
        text = trouble_of(node)
        assert f"Seed {seed} " in text and cause in text
        wait_until(lambda: node.said("join.failed"), 10, "the log's thread has written the line")
        assert cause in node.said("join.failed")[-1]


def test_a_loopback_bind_is_named_at_once_instead_of_the_route(cluster):
    for command in ("link add lan type veth peer name far", "address add 192.0.2.1/24 dev lan",
                    "link set lan up", "link set far up"):
        run("ip", *command.split())
    node = cluster.add("node", ["--join-wait", "3"], ["192.0.2.2"])
    assert "Seed 192.0.2.2:4747 is on another host" in trouble_of(node)
    wait_until(lambda: is_ready(node), 10, "sends have failed for several seconds")
    assert "--bind" in trouble_of(node) and not node.said("node.no_route")


def test_many_long_seeds_fit_the_explanation(cluster):
    seeds = [f"{letter * 60}.{'x' * 60}.{'y' * 60}.test" for letter in "abcdefghijklmnop"]
    node = cluster.add("node", ["--join-wait", "100ms", "--log-format", "json"], seeds)
    text = trouble_of(node)
    assert seeds[0] in text and text.endswith("The other seeds do not respond either.")
    lines = [json.loads(line) for line in node.log().splitlines()]
    assert any(line["event"] == "join.failed" and seeds[0] in line["message"] for line in lines)
