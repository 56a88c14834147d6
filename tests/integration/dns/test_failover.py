# SPDX-License-Identifier: Apache-2.0
"""With the manual's load balancers, no new request fails when an instance, a host or a node does,
and no POST is sent twice."""

import contextlib

import pytest

from failover import FRONT, HOSTS, PORTS, REQUEST_EVERY_S, TIMEOUT_S, Site, installed
from harness import wait_until
from own_network import own_loopback
from traffic import request

pytestmark = [
    pytest.mark.extended("needs programs from conda-forge"),
    pytest.mark.release_check("runs seven proxies through real failures"),
    pytest.mark.xdist_group("failover"),
]

RESTART_S = 2  # as in the systemd unit
CACHED_S = 4  # the proxies have a new list within this time
RETRIED_S = 5  # the clients' timeout while an instance fails
DELAYED_S = 20  # their timeout while Caddy and old nginx wait for their node


@pytest.fixture(scope="module")
def shared_site(tmp_path_factory):
    programs = installed()
    with contextlib.ExitStack() as stack:
        try:
            stack.enter_context(own_loopback())
        except PermissionError as error:
            pytest.skip(f"no network namespaces here: {error}")
        yield Site(tmp_path_factory.mktemp("failover"), stack, programs)


@pytest.fixture
def site(shared_site):
    shared_site.repair()
    return shared_site


def wait_requests(results, seconds):
    """Waits for as many further results as the clients send requests in this time."""
    count = len(results) + len(PORTS) * seconds / REQUEST_EVERY_S
    wait_until(lambda: len(results) >= count, TIMEOUT_S, "the requests have ended")


def check(site, results, victim=None):
    """A failed instance accepts no connection, so whatever was sent to it used an open one."""
    failed = [one for one in results if one.error]
    new = [one for one in failed if victim not in dict(site.connections(one))]
    for proxy in PORTS:
        own = [one for one in results if one.proxy == proxy]
        lost, lost_new = (sum(one.proxy == proxy for one in group) for group in (failed, new))
        print(f"{proxy}: {len(own)} requests, {lost_new} new ones failed, {lost - lost_new} on open"
              f" connections; slowest success {max(one.took_s for one in own if one.host):.1f} s")
    assert not new
    assert all(site.connections(one) for one in results), "the capture is incomplete"
    assert not [one for one in results if one.method == "POST" and len(site.connections(one)) > 1]


@pytest.mark.parametrize("fault", [Site.crash_instance, Site.cut_power])
def test_no_new_request_fails_with_an_instance(site, fault):
    with site.traffic(RETRIED_S) as results:
        wait_requests(results, 1)
        request(HOSTS[0], 8080, "/checked", TIMEOUT_S)  # the worst moment to fail
        fault(site, HOSTS[0])
        wait_until(lambda: len(site.nodes[FRONT].peers(archetype="web", serving="true")) == 2,
                   TIMEOUT_S, "the registry has noticed")  # fmt: skip
        wait_requests(results, CACHED_S)
    check(site, results, HOSTS[0])


@pytest.mark.parametrize("signal", ["kill", "stop"])
@pytest.mark.parametrize("host", [HOSTS[1], FRONT], ids=["of_an_instance", "of_the_proxies"])
def test_no_request_fails_with_a_node(site, host, signal):
    node = site.nodes[host]
    with site.traffic(DELAYED_S) as results:
        wait_requests(results, 1)
        getattr(node, signal)()
        if (host, signal) == (HOSTS[1], "kill"):
            wait_until(lambda: site.nodes[FRONT].members()[node.name] == "dead", TIMEOUT_S, "dead")
        wait_requests(results, RESTART_S)
        node.start(node.seeds)
        site.cluster.wait_all_alive(TIMEOUT_S)
        wait_requests(results, CACHED_S)
    check(site, results)


def test_traefik_retry_does_not_limit_uploads(site):
    """With some settings, the middleware buffers each body, and rejects large ones."""
    assert not site.send("Traefik", "POST", "/", "x" * 5_000_000, TIMEOUT_S).error


def test_post_without_a_response_is_not_repeated(site):
    """Proxies are most willing to repeat a request without a body, on a reused connection."""
    results = [site.send(proxy, "POST", "/drop", body) for proxy in PORTS for body in ("", "order")]
    assert not [one for one in results if not one.error or len(site.connections(one)) != 1]


def test_one_get_without_a_response_does_not_disable_the_service(site):
    """A proxy may repeat it at every instance, and count a failure for each."""
    for proxy in PORTS:
        assert site.send(proxy, "GET", "/drop", timeout_s=DELAYED_S).error
        assert not site.send(proxy).error, proxy
