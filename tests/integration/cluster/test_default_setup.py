# SPDX-License-Identifier: Apache-2.0
"""Services under the README's `aurora run` line survive their node, on four hosts that joined by
invitation. AURORA_TEST_SERVICES sets the number of services, each of which has three instances."""

import contextlib
import os
import pathlib
import re
import signal
import subprocess
import time

import dns.message
import dns.query
import pytest

from harness import AURORA, Cluster, aurora, environment, run, secret_file, wait_until
from own_network import own_network  # noqa: F401  (fixture)

pytestmark = pytest.mark.extended("needs root")

README = pathlib.Path(__file__).resolve().parents[3] / "README.md"
SERVICES = [f"s{i}" for i in range(int(os.environ.get("AURORA_TEST_SERVICES", 3)))]
GAP_MAX_S = 2
OBSERVED_S = 20  # longer than the TTL of `aurora run`
CACHED_S = 2  # how long the test's load balancer keeps using a server that is no longer listed


def add_host(stack, address):
    """Returns the words that run a command on a new host."""
    host = stack.enter_context(subprocess.Popen(["unshare", "--net", "sh", "-c", "echo; exec cat"],
                                                stdin=subprocess.PIPE, stdout=subprocess.PIPE))
    host.stdout.readline()
    enter = ["nsenter", "--target", str(host.pid), "--net"]
    run(*f"ip link add v{host.pid} up master lan type veth peer name eth0 netns {host.pid}".split())
    run(*enter, "ip", "-batch", "-", input=f"link set lo up\nlink set eth0 up\n"
        f"address add {address}/24 dev eth0\nroute add default via 10.0.0.254\n")
    return enter


@pytest.fixture
def hosts(own_network, tmp_path):  # noqa: F811
    """Yields the nodes at 10.0.0.1 to 10.0.0.4. Only the first has opened its HTTP port to the
    others. The test runs on the last host."""
    run("ip", "-batch", "-", input="link add lan address 02:00:00:00:00:04 up type bridge\n"
        "address add 10.0.0.4/24 dev lan\nroute add default via 10.0.0.254\n")
    with contextlib.ExitStack() as stack:
        enters = [add_host(stack, f"10.0.0.{i}") for i in (1, 2, 3)] + [[]]
        cluster = stack.enter_context(contextlib.closing(Cluster(
            tmp_path, ["--bind", "0.0.0.0", "--http", "127.0.0.1:4780", "--dns", "127.0.0.1:53"])))
        keys = secret_file(tmp_path / "keys", aurora("key", "new"))
        first = cluster.add("h1", ["--key-file", keys, "--access", "write", "--http", "10.0.0.1"],
                            prefix=enters[0])
        for number, enter in enumerate(enters[1:], 2):
            data = tmp_path / f"h{number}"
            invitation = run(*first.prefix, AURORA, "invite", "--data", first.data).split()[-1]
            run(*enter, AURORA, "accept", invitation, "--data", data)
            last = cluster.add(data.name, ["--config", f"{data}/node.conf"], seeds=[], prefix=enter)
        wait_until(lambda: last.sees_alive(["h1", "h2", "h3", "h4"]), 30, "all have joined")
        yield cluster.nodes


@pytest.fixture
def instances(hosts, tmp_path):
    """Yields the processes of `aurora run` by their servers' URLs."""
    line = re.search(r"aurora (run .* --) ", README.read_text())[1]
    line = re.sub(r"--id \S+", "", line)  # each instance needs its own ID
    (tmp_path / "index.html").touch()
    started = {}
    for number in range(3 * len(SERVICES)):
        node, port = hosts[number % 3], str(8000 + number)
        words = line.replace("web", SERVICES[number // 3]).replace("8080", port).split()
        started[f"http://10.0.0.{number % 3 + 1}:{port}"] = subprocess.Popen(
            [*node.prefix, AURORA, *words, "busybox", "httpd", "-f", "-p", port, "-h", tmp_path],
            stdin=subprocess.DEVNULL, env=environment(AURORA_DATA=str(node.data)))
    yield started
    for process in started.values():
        process.kill()
        process.wait()


def in_traefik(node):
    services = node.get("/v1/traefik").json().get("http", {}).get("services", {})
    return {server["url"] for service in services.values()
            for server in service["loadBalancer"].get("servers") or []}


def in_dns():
    urls = set()
    for name in SERVICES:
        response = dns.query.udp(dns.message.make_query(f"{name}.aurora", "SRV"), "127.0.0.1", 5)
        addresses = {items.name: items[0].address for items in response.additional}
        urls |= {f"http://{addresses[item.target]}:{item.port}"
                 for items in response.answer for item in items}
    return urls


def test_instances_survive_their_node_and_stop_without_a_lost_request(hosts, instances):
    observer = hosts[3]
    wait_until(lambda: in_traefik(observer) == in_dns() == set(instances), 60, "all are listed")
    wait_until(lambda: len(observer.peers(health="healthy")) == len(instances), 30, "and healthy")
    # One instance of the first host stops before the takeover, and one after it.
    stops_s = {"http://10.0.0.1:8000": 0, "http://10.0.0.1:8003": 10}
    stopped, gaps_s = set(), []
    hosts[0].kill()
    began = time.monotonic()
    in_both, in_either = dict.fromkeys(instances, 0), dict.fromkeys(instances, 0)

    def observe():
        now_s = time.monotonic() - began
        lists = in_traefik(observer), in_dns()
        in_either.update(dict.fromkeys(lists[0] | lists[1], now_s))
        in_both.update(dict.fromkeys(lists[0] & lists[1], now_s))
        gaps_s.append(max(now_s - in_both[url] for url in set(instances) - stopped))
        for url, stop_s in stops_s.items():
            if now_s >= stop_s and url not in stopped:
                instances[url].terminate()
                stopped.add(url)
            if now_s - in_either[url] < CACHED_S:
                run("busybox", "wget", "-qO-", "-Y", "off", f"{url}/")
        return now_s > OBSERVED_S and all(instances[url].poll() for url in stopped)

    wait_until(observe, 60, "both instances have stopped")
    print(f"{len(instances)} instances, longest gap {max(gaps_s):.2f} s")
    assert max(gaps_s) <= GAP_MAX_S
    assert {instances[url].returncode for url in stopped} == {-signal.SIGTERM}

    hosts[0].start()
    wait_until(lambda: observer.sees_alive(["h1"]) and observer.status()["converged"], 30, "return")
    wait_until(lambda: in_traefik(observer) == set(instances) - stopped, GAP_MAX_S, "no change")
