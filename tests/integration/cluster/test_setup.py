# SPDX-License-Identifier: Apache-2.0
"""The commands that change an installed service can be repeated or interrupted, and its owner can
use it without sudo."""

import json
import os
import shlex

import pytest

import certificates
from harness import wait_until
from hosts import OWNER, STRANGER, connected_hosts

pytestmark = [
    pytest.mark.extended("needs root"),
    pytest.mark.skipif(os.geteuid() != 0, reason="only root can make namespaces"),
]


def installed(folder, count):
    with connected_hosts(folder, count) as hosts:
        for host in hosts:
            host.install_like_the_packages()
        yield hosts


@pytest.fixture(name="host")
def one_host(tmp_path):
    for hosts in installed(tmp_path, 1):
        yield hosts[0]


@pytest.fixture(name="hosts")
def three_hosts(tmp_path):
    yield from installed(tmp_path, 3)


def config(host):
    return (host.folder / "etc/aurora/node.conf").read_text()


def files(host):
    return {file.name: file.read_bytes() for file in (host.folder / "etc/aurora").iterdir()}


def configure(host, lines):
    (host.folder / "etc/aurora/node.conf").write_text(config(host) + lines, newline="")


def invite(host, options=""):
    return host.sh(f"aurora invite {options}").strip()


def urls(host, options=""):
    return json.loads(invite(host, f"--json {options}"))["urls"]


def http_status(host, address):
    return host.sh(f"curl -so /dev/null -w '%{{http_code}}' {address}:4780/discover || true")


def alive(host):
    lines = host.sh("aurora members").splitlines()
    return sorted(line.split()[0] for line in lines if "alive" in line)


# --- aurora invite ---


def test_opening_keeps_loopback_and_is_idempotent(host):
    invite(host, "--bind 10.0.0.1")
    before = files(host), host.service("MainPID")
    assert http_status(host, "127.0.0.1") == http_status(host, "10.0.0.1") == "200"
    assert "access = write" in config(host).splitlines()
    invite(host, "--bind 10.0.0.1")
    assert (files(host), host.service("MainPID")) == before


@pytest.mark.parametrize("line", ["Access = all\n", '\ufeff\tACCESS="all"\r\n', "#\raccess=all"])
def test_access_is_never_weakened(host, line):
    configure(host, line)
    invite(host, "--bind 10.0.0.1")
    assert http_status(host, "10.0.0.1") == "401"


@pytest.mark.parametrize("public", ["198.51.100.1", "home.example.net:5000"])
def test_a_public_address_requires_tokens_for_reading(hosts, public):
    first, second, _ = hosts
    (first.folder / "etc/hosts").write_text("198.51.100.1 home.example.net\n")
    options = f"--bind 10.0.0.1 --advertise {public}"
    line = invite(first, f"{options} 2>said")
    assert http_status(second, "10.0.0.1") == "401"
    assert "`access = all`" in first.sh("cat said")
    before = files(first), first.service("MainPID")
    invite(first, options)
    assert (files(first), first.service("MainPID")) == before
    second.sh(line)
    assert alive(second) == ["host1", "host2"] and http_status(second, "127.0.0.1") == "401"


def test_a_public_address_is_refused_while_reading_needs_no_token(host):
    host.sh("ip link add wan type bridge; ip address add 198.51.100.7/24 dev wan")
    host.sh("ip link add wan6 type bridge; ip address add 2001:db8::7/64 dev wan6 nodad")
    (host.folder / "etc/hosts").write_text("10.0.0.1 home.example.net\n")
    invite(host, "--bind 10.0.0.1 --advertise 10.0.0.9")
    before = files(host), host.service("MainPID")
    for public in ("198.51.100.1", "172.32.0.1:5000", "100.128.0.1", "[2001:db8::1]:5000",
                   "::ffff:198.51.100.1", "home.example.net", "wan", "wan6:5000"):  # fmt: skip
        error = host.sh(f"aurora invite --advertise '{public}'", status=3)
        assert "`access = all`" in error and f"`advertise = {public}`" in error, error
        assert "replacing" not in error
        assert (files(host), host.service("MainPID")) == before, public


@pytest.mark.parametrize(
    "private", ["172.31.0.1", "100.64.0.1:5000", "169.254.0.1", "fd00::9", "lan"]
)
def test_a_private_address_keeps_anonymous_reads(host, private):
    host.ip("address", "add", "fd00::1/64", "dev", "lan", "nodad")
    invite(host, f"--bind 10.0.0.1 --advertise {private}")
    assert "access = write" in config(host).splitlines() and http_status(host, "10.0.0.1") == "200"


def test_a_public_address_keeps_explicitly_open_access(host):
    configure(host, "access = open\n")
    invite(host, "--bind 10.0.0.1 --advertise 198.51.100.1")
    assert http_status(host, "10.0.0.1") == "200"
    assert [line for line in config(host).splitlines() if line.startswith("access")] == [
        "access = open"
    ]


def test_a_public_address_set_by_hand_keeps_anonymous_reads(hosts):
    first, second, _ = hosts
    invite(first, "--bind 10.0.0.1")
    configure(first, "advertise = 198.51.100.1\n")
    first.sh("systemctl restart aurora")
    assert "http://198.51.100.1:4780" in urls(first)
    second.sh(invite(first))
    assert alive(second) == ["host1", "host2"] and http_status(second, "10.0.0.1") == "200"


def test_a_public_address_is_refused_until_raised_access_is_in_effect(host):
    invite(host, "--bind 10.0.0.1")
    configure(host, "advertise = 198.51.100.1\n")
    host.sh("systemctl restart aurora")
    host.sh("aurora invite --advertise 198.51.100.1", status=3)
    configure(host, "access = all\n")
    assert "systemctl restart" in host.sh("aurora invite --advertise 198.51.100.1", status=3)
    host.sh("systemctl restart aurora")
    invite(host, "--advertise 198.51.100.1")
    assert http_status(host, "10.0.0.1") == "401"


def add_public_addresses(host):
    """The interface `wan` has the default route, and leads to no other machine."""
    host.sh("ip link add wan type bridge; ip link set wan up;"
            "ip address add 198.51.100.7/24 dev wan; ip address add 2001:db8::7/64 dev wan nodad;"
            "ip route add default via 198.51.100.254")  # fmt: skip


# With a private --advertise that is not its own, the command chooses the default route's address.
OPEN_PUBLIC_HTTP = ["--bind 198.51.100.7", "--bind wan", "--bind 0.0.0.0", "--bind ::",
                    "--bind 2001:db8::7", "--advertise 10.0.0.9"]  # fmt: skip


@pytest.mark.parametrize("options", OPEN_PUBLIC_HTTP)
def test_a_public_http_address_requires_tokens_for_reading(host, options):
    add_public_addresses(host)
    invite(host, f"{options} 2>said")
    assert http_status(host, "[2001:db8::7]" if "::" in options else "198.51.100.7") == "401"
    assert "`access = all`" in host.sh("cat said")
    before = files(host), host.service("MainPID")
    invite(host, options)
    assert (files(host), host.service("MainPID")) == before


def test_an_invited_machine_opens_no_public_address_for_anonymous_reads(hosts):
    first, second, _ = hosts
    add_public_addresses(second)
    second.sh(invite(first, "--bind 10.0.0.1"))
    before = files(second), second.service("MainPID")
    for options in OPEN_PUBLIC_HTTP:
        assert "`access = all`" in second.sh(f"aurora invite {options}", status=3)
        assert (files(second), second.service("MainPID")) == before, options
    invite(second, "--bind 10.0.0.2")
    assert http_status(first, "10.0.0.2") == "200" and http_status(second, "198.51.100.7") == "000"


def test_a_wildcard_protects_a_public_address_that_comes_later(host):
    invite(host, "--bind 0.0.0.0")
    add_public_addresses(host)
    assert http_status(host, "198.51.100.7") == "401"


def test_a_public_http_address_set_by_hand_keeps_anonymous_reads(host):
    add_public_addresses(host)
    configure(host, "bind = 0.0.0.0\nhttp = 127.0.0.1, 198.51.100.7\naccess = write\n")
    host.sh("systemctl restart aurora")
    assert urls(host) == ["http://198.51.100.7:4780"] and http_status(host, "198.51.100.7") == "200"
    configure(host, "access = all\n")
    assert "systemctl restart" in host.sh("aurora invite --bind 198.51.100.7", status=3)


def test_invitations_carry_every_address_with_the_named_one_first(host):
    host.ip("address", "add", "100.64.0.1/24", "dev", "lan")
    host.ip("address", "add", "fd00::1/64", "dev", "lan", "nodad")
    lan, vpn, v6 = (f"http://{ip}:4780" for ip in ("10.0.0.1", "100.64.0.1", "[fd00::1]"))
    assert urls(host, "--bind 10.0.0.1") == [lan]
    assert http_status(host, "100.64.0.1") == "000"
    assert urls(host, "--bind 100.64.0.1") == [vpn, lan]
    assert urls(host, "--bind FD00::1") == [v6, lan, vpn]
    configure(host, "access = all\n")
    assert sorted(urls(host, "--bind 0.0.0.0")) == [lan, vpn, v6]
    assert urls(host, "--advertise 198.51.100.1")[0] == "http://198.51.100.1:4780"
    (host.folder / "etc/hosts").write_text("198.51.100.2 home.example.net\n")
    found = urls(host, "--advertise home.example.net:5000")
    assert found[0] == "http://home.example.net:4780" and sorted(found[1:]) == [lan, vpn, v6]
    host.sh(invite(host) + " --data /run/new")
    seeds = (host.folder / "run/new/node.conf").read_text()
    for seed in ("10.0.0.1:4747", "100.64.0.1:4747", "[fd00::1]:4747", "home.example.net:5000"):
        assert f'seed = "{seed}"' in seeds
    assert http_status(host, "127.0.0.1") == "401"


def test_invalid_arguments_change_nothing(host):
    before = files(host)
    for options, status, words in [
        ("--bind 198.51.100.1", 3, "--advertise 198.51.100.1"),
        ("--bind 10.0.0.1:4780", 3, "without a port"),
        ("--bind 127.0.0.1", 3, "not valid"),
        ("--bind ''", 3, "not valid"),
        ("--bind 10.0.0.1 --bind 0.0.0.0", 1, "twice"),
        ("--advertise 'a\naccess = open'", 3, "not valid"),
        ("--advertise 127.0.0.1", 3, "not valid"),
        ("--advertise '[::1]:5000'", 3, "not valid"),
        ("--advertise 0.0.0.0", 3, "not valid"),
        ("--advertise 198.51.100.1", 3, "no default route, so add --bind"),
        ("--bind 10.0.0.1 --advertise 10.0.0.300", 3, "nothing was changed"),
        ("--bind 10.0.0.1 --advertise unknown.example.net", 3, "cannot be resolved"),
    ]:
        assert words in host.sh(f"aurora invite {options}", status=status), options
        assert files(host) == before, options
    configure(host, "acess = all\n")
    assert "did you mean access" in host.sh("aurora invite --bind 10.0.0.1", status=3)


def test_a_change_is_undone_if_the_node_does_not_start(host):
    before = files(host)
    host.sh("aurora-node --bind 127.0.0.1:0 --http 10.0.0.1:4780 --access open >log 2>&1 &")
    wait_until(lambda: http_status(host, "10.0.0.1") == "200", 30, "the port is taken")
    assert "has been restored" in host.sh("aurora invite --bind 10.0.0.1", status=3)
    assert files(host) == before and alive(host) == ["host1"]


def test_an_interrupted_change_is_completed(host):
    host.before_systemctl("kill -TERM $PPID")
    host.sh("aurora invite --bind 10.0.0.1; [ $? = 143 ]")
    assert http_status(host, "10.0.0.1") == "200" and sorted(files(host)) == ["keys", "node.conf"]


def test_the_first_machine_survives_a_new_address(hosts):
    first, second, third = hosts
    second.sh(invite(first, "--bind 10.0.0.1"))
    first.sh("ip address flush dev lan; ip address add 10.0.0.77/24 dev lan")
    first.sh("systemctl restart aurora")
    wait_until(lambda: alive(first) == ["host1", "host2"], 20, "it is back")
    assert urls(first) == ["http://10.0.0.77:4780"]
    third.sh(invite(first, "--bind 10.0.0.77"))


def test_advertise_alone_opens_one_address(host):
    host.sh("ip route add default via 10.0.0.254; ip address add 100.64.0.1/24 dev lan")
    assert urls(host, "--advertise 198.51.100.1")[1:] == ["http://10.0.0.1:4780"]
    assert http_status(host, "100.64.0.1") == "000"


def test_a_name_for_an_own_address_is_in_the_invitation(host):
    host.ip("address", "add", "fd00::1/64", "dev", "lan", "nodad")
    (host.folder / "etc/hosts").write_text("10.0.0.1 home.example.net\n")
    found = urls(host, "--bind 10.0.0.1 --advertise home.example.net")
    assert found[0] == "http://home.example.net:4780"


def test_the_node_starts_while_its_name_cannot_be_resolved(host):
    names = host.folder / "etc/hosts"
    names.write_text("198.51.100.2 home.example.net\n")
    invite(host, "--bind 10.0.0.1 --advertise home.example.net:5000")
    names.write_text("")
    host.sh("systemctl restart aurora")
    assert "10.0.0.1:4747" in host.sh("aurora members")
    assert "http://home.example.net:4780" in urls(host)
    names.write_text("198.51.100.3 home.example.net\n")
    wait_until(lambda: "198.51.100.3:5000" in host.sh("aurora members"), 20, "it is resolved")


def test_an_address_that_release_1_3_has_frozen_works_in_another_subnet(hosts):
    first, second, _ = hosts
    second.sh(invite(first, "--bind 10.0.0.1"))
    settings = "bind = 10.9.9.9\nhttp = 10.9.9.9\naccess = write\nseed = 10.0.0.1\n"
    (second.folder / "etc/aurora/node.conf").write_text(settings)
    second.sh("systemctl restart aurora")
    wait_until(lambda: alive(second) == ["host1", "host2"], 20, "it is back")
    assert http_status(second, "10.0.0.2") == "000"


def test_an_open_node_in_a_protected_cluster_warns(hosts):
    first, second, third = hosts
    third.sh(invite(first, "--bind 10.0.0.1"))
    (second.folder / "etc/aurora/keys").write_bytes(files(first)["keys"])
    configure(second, "bind = 0.0.0.0\n")
    second.sh("systemctl restart aurora")
    wait_until(lambda: "access.weaker" in second.log(), 20, "it warns")
    assert "access.weaker" not in first.log() + third.log()


def test_an_address_that_release_1_3_has_frozen_is_replaced(host):
    configure(host, "bind = 10.9.9.9\nhttp = 10.9.9.9\naccess = write\n")
    host.sh("systemctl stop aurora")
    assert urls(host, "--bind 10.0.0.1") == ["http://10.0.0.1:4780"]
    assert "bind = 10.9.9.9" not in config(host).splitlines()


# --- aurora accept and reset ---


def test_accept_fails_until_the_node_has_joined(hosts):
    first, second, _ = hosts
    line = invite(first, "--bind 10.0.0.1")
    first.sh("ip rule add ipproto 17 sport 4747 blackhole")
    error = second.sh(f"{line} --timeout 1", status=5)
    assert "has not joined" in error and "UDP" in error and "10.0.0.1:4747" in error
    first.sh("ip rule delete ipproto 17 sport 4747 blackhole")
    wait_until(lambda: len(alive(second)) == 2, 20, "it joins by itself")


def test_accept_fails_until_a_users_own_node_can_join(hosts):
    first, second, _ = hosts
    line = invite(first, "--bind 10.0.0.1") + " --data own"
    first.sh("ip rule add ipproto 17 sport 4747 blackhole")
    assert "no response over UDP" in second.sh(f"{line} --timeout 2", OWNER, status=5)
    first.sh("ip rule delete ipproto 17 sport 4747 blackhole")
    assert "has joined" in second.sh(line, OWNER)
    second.sh("aurora status --data own", OWNER, status=2)


def test_local_clients_do_not_find_the_test_run(hosts):
    """A script that waits for the node would otherwise continue just before the node stops."""
    first, second, _ = hosts
    line = invite(first, "--bind 10.0.0.1")
    first.sh("ip rule add ipproto 17 sport 4747 blackhole")  # makes the test run last
    responses = second.sh(
        f"({line} --data own --timeout 2 2>error; touch ended) & until [ -e ended ]; do "
        "aurora status --data own; aurora invite --data own; sleep 0.05; done",
        OWNER,
    )
    assert "no response over UDP" in second.sh("cat error", OWNER)
    assert responses == ""


def test_an_interrupted_accept_can_be_repeated(hosts):
    first, second, _ = hosts
    line = invite(first, "--bind 10.0.0.1")
    second.before_systemctl("kill -TERM $PPID")
    second.sh(f"{line}; [ $? = 143 ]")
    assert "has joined" in second.sh(line)
    assert "already belongs" in second.sh(invite(first), status=3)
    assert "not an invitation" in second.sh("aurora accept x", status=1)


def test_a_full_disk_does_not_waste_the_invitation(hosts):
    first, second, _ = hosts
    line = invite(first, "--bind 10.0.0.1")
    fill = "mount -t tmpfs -o size=64k none /etc/aurora; cp /run/aurora/keys /etc/aurora"
    fill += "; echo >/etc/aurora/node.conf; cat /dev/zero >/etc/aurora/full"
    assert "cannot write" in second.sh(f"{fill}; {line}", status=3)
    second.sh("umount /etc/aurora")
    assert "has joined" in second.sh(line)


def test_a_machine_that_joins_again_keeps_its_name(hosts):
    first, second, _ = hosts
    second.sh(invite(first, "--bind 10.0.0.1"))
    configure(second, 'name = "host2-2"\n')
    second.sh("aurora reset")
    wait_until(lambda: alive(first) == ["host1"], 20, "it has left")
    second.sh(invite(first))
    assert alive(second) == ["host1", "host2"]
    assert "left" not in first.sh("aurora forget host2 && aurora members")


def test_purge_deletes_the_backups_of_an_earlier_reset(hosts):
    first, second, _ = hosts
    second.sh(invite(first, "--bind 10.0.0.1"))
    second.sh("aurora reset")
    assert "--yes" in second.sh("aurora reset --purge", status=3)
    assert files(first)["keys"] in files(second).values()
    assert "/etc/aurora/keys.before-" in second.sh("aurora reset --purge --yes")
    assert files(first)["keys"] not in files(second).values()
    assert not list((second.folder / "var/lib/aurora").glob("before-*"))


def test_accept_keeps_stricter_access_and_undoes_a_failed_start(hosts):
    first, second, third = hosts
    configure(second, "ACCESS = all\n")
    assert "has joined" in second.sh(invite(first, "--bind 10.0.0.1"))
    assert alive(second) == ["host1", "host2"] and http_status(second, "127.0.0.1") == "401"
    before = files(third)
    third.start_only_if("! grep -q ^seed /etc/aurora/node.conf")
    assert "has been restored" in third.sh(invite(first), status=5)
    assert files(third) == before


def test_reset_lets_a_machine_join_another_cluster(hosts):
    old, new, host = hosts
    host.sh(invite(old, "--bind 10.0.0.1"))
    host.sh("aurora register private --port 1")
    line = invite(new, "--bind 10.0.0.2")
    assert "sudo aurora reset" in host.sh(line, status=3)
    before = files(host)
    assert "try sudo" in host.sh("aurora reset", OWNER, status=3)
    assert "only this machine" in host.sh("aurora reset --node 10.0.0.1", status=1)
    assert "--yes" in host.sh("aurora reset --purge", status=3) and files(host) == before

    said = host.sh("aurora reset")
    (backup,) = (host.folder / "var/lib/aurora").glob("before-*")
    assert backup.name in said and (backup / "identity").exists()
    assert files(host)[f"keys.{backup.name}"] == before["keys"] != files(host)["keys"]
    assert alive(host) == ["host3"] and "does not belong to a cluster" in host.sh("aurora reset")
    host.sh(line)
    assert alive(host) == ["host2", "host3"] and "private" not in host.sh("aurora peers")
    assert alive(old) == ["host1"]

    key = files(host)["keys"]
    assert backup.name in host.sh("aurora reset --purge --yes")
    assert key not in files(host).values()
    assert not list((host.folder / "var/lib/aurora").glob("before-*"))


def test_a_reset_is_undone_if_the_node_does_not_start(hosts):
    first, second, _ = hosts
    second.sh(invite(first, "--bind 10.0.0.1"))
    identity = second.folder / "var/lib/aurora/identity"
    before = files(second), identity.read_bytes()
    second.start_only_if("grep -q ^seed /etc/aurora/node.conf")
    assert "back in its cluster" in second.sh("aurora reset --purge --yes", status=3)
    assert (files(second), identity.read_bytes()) == before
    assert not list(identity.parent.glob("before-*"))
    wait_until(lambda: len(alive(first)) == 2, 20, "it is back")


def test_a_users_own_node_is_found_and_reset(hosts):
    first, second, _ = hosts
    second.sh("systemctl stop aurora; rm -r /var/lib/aurora")
    start = second.sh(invite(first, "--bind 10.0.0.1"), OWNER).partition("with: ")[2].strip()
    assert "start it with" in second.sh("aurora members", OWNER, status=2)
    second.sh(f"{start} >log 2>&1 & aurora status --wait", OWNER)
    second.sh("aurora register mine --port 1", OWNER)
    assert "has left" in second.sh("aurora reset", OWNER)
    assert alive(first) == ["host1"]
    second.sh(invite(first), OWNER)


def test_a_users_crashed_node_does_not_block_its_address(host):
    host.sh("systemctl stop aurora; rm -r /var/lib/aurora")
    own = "~/.local/share/aurora"
    crash = f"aurora status --wait && kill -KILL $! && ! wait $! && test -e {own}/ports.json"
    host.sh(f"mkdir -p {own}; touch {own}/node.conf; aurora-node --data {own} & {crash}", OWNER)
    host.sh("aurora-node >log 2>&1 & aurora --node 127.0.0.1:4780 status --wait", OWNER)


# --- The group aurora-users ---


def test_the_owner_needs_no_sudo_and_leaves_one_token(host):
    configure(host, "access = all\nhttp = 127.0.0.1:5000\n")
    host.sh("systemctl restart aurora")
    host.sh("aurora serve --id w --archetype shout -- tr a-z A-Z >log 2>&1 &", OWNER)
    assert host.sh("for i in 1 2 3; do aurora ask --wait shout hi; done", OWNER) == "HI" * 3
    for command in ("members", "members --all", "peers", "status", "register p --port 1"):
        host.sh(f"aurora {command}", OWNER)
    host.sh("systemctl restart aurora; aurora status --wait")
    assert host.sh("aurora ask --wait shout hi", OWNER) == "HI"
    (token,) = json.loads(host.sh("aurora token list --json"))["tokens"]
    assert token["name"] == f"{OWNER} on host1"
    host.sh(f"aurora token revoke {token['id']}")
    host.sh("aurora serve --id v --archetype shout -- tr a-z A-Z >log 2>&1 &", OWNER)
    assert host.sh("aurora ask --wait --to v hi", OWNER) == "HI", "a revoked token is replaced"
    host.sh("aurora token new --can send:shout", OWNER)


def test_the_token_list_shows_which_member_made_a_token(host):
    invite(host, "--bind 10.0.0.1")
    host.sh("aurora token new --can send", OWNER)
    host.sh("aurora token new --can send --name 'eve on host1'", OWNER)
    assert "too long" in host.sh(f"aurora token new --can send --name {'x' * 60}", OWNER, status=3)
    names = [each["name"] for each in json.loads(host.sh("aurora token list --json"))["tokens"]]
    assert sorted(names) == [f"{OWNER} on host1", f"{OWNER} on host1: eve on host1"]


def test_the_group_needs_no_access_to_a_private_certificate(host, tmp_path):
    files = certificates.Authority(tmp_path / "authority").sign("one")
    for path, name in zip(files, ("chain", "key")):
        host.sh(f"install -o aurora -m 400 {path} /etc/aurora/{name}.pem")
    configure(host, "tls-cert = /etc/aurora/chain.pem\ntls-key = /etc/aurora/key.pem\n")
    host.sh("systemctl restart aurora")
    assert "host1" in host.sh("aurora members", OWNER)


def test_the_group_has_no_administrators_rights(host):
    invite(host, "--bind 10.0.0.1")
    for command in ("invite", "invite --bind 0.0.0.0", "leave", "drain", "join 10.0.0.2",
                    "token list", "token new --can admin",
                    "token new --can register:turn"):  # fmt: skip
        assert "try sudo" in host.sh(f"aurora {command}", OWNER, status=3), command


@pytest.mark.parametrize("requires_tokens", [False, True])
def test_changing_a_peer_without_its_lease_token_suggests_sudo(host, requires_tokens):
    if requires_tokens:
        invite(host, "--bind 10.0.0.1")
    host.sh("aurora register p", OWNER)
    for command in ("maintenance p on", "weight p 5", "health p unhealthy", "deregister p"):
        error = host.sh(f"aurora {command}", OWNER, status=3)
        assert "try sudo" in error and "--lease-token" in error and "--data" not in error, error
        assert "sudo" in host.sh(f"aurora {command}", STRANGER, status=3)
        host.sh(f"aurora {command}")


def test_invite_edits_the_lines_that_the_file_has(host):
    configure(host, "advertise = 10.0.0.8\nzone = last\n")
    invite(host, "--bind 10.0.0.1 --advertise 10.0.0.9")
    lines = config(host).splitlines()
    assert [line for line in lines if "access =" in line] == ["access = write"]
    assert lines.index("advertise = 10.0.0.9") < lines.index("zone = last")
    assert "advertise = 10.0.0.8" not in lines


def test_other_users_get_nothing(host):
    invite(host, "--bind 10.0.0.1")
    assert "usermod -aG aurora-users" in host.sh("aurora register p", STRANGER, status=3)
    host.sh("aurora token new --can read", STRANGER, status=3)
    assert "usermod -aG aurora-users" in host.sh("aurora ask shout hi", STRANGER, status=3)
    host.sh(f"sed -i s/:{OWNER}$/:/ /etc/group")
    host.sh("aurora token new --can read", OWNER, status=3)
    # A member that /etc/group does not list, as with LDAP.
    host.sh("setpriv --reuid 4322 --regid 4322 --groups 901 aurora token new --can read")


def test_another_user_cannot_pose_as_the_stopped_service(host):
    host.sh("systemctl stop aurora")
    server = """if True:
        import os, socket
        about = os.stat("/var/lib/aurora")
        server = socket.socket(socket.AF_UNIX)
        server.bind(f"\\0aurora/{about.st_dev:x}/{about.st_ino:x}".ljust(108, "\\0"))
        server.listen()
        print("ready", flush=True)
        while True:
            print(server.accept()[0].recv(999), flush=True)"""
    host.sh(f"python3 -c {shlex.quote(server)} >log 2>&1 &", STRANGER)
    log = host.folder / "run" / STRANGER / "log"
    wait_until(lambda: log.exists() and "ready" in log.read_text(), 60, "it listens")
    assert "stopped" in host.sh("aurora token new --can read", OWNER, status=2)
    wait_until(lambda: "b''" in log.read_text(), 15, "it has accepted a connection")
    assert set(log.read_text().split()) == {"ready", "b''"}
