# SPDX-License-Identifier: Apache-2.0
"""Follows the manual's invitations, with a home server behind a forwarded port, a desktop, a
roaming laptop and a cloud machine."""

import contextlib
import json
import os
import re
import shlex
import shutil
import time

import pytest

import manual
import releases
from harness import BUILD, aurora, run, wait_until
from hosts import OWNER, Host

pytestmark = [
    pytest.mark.extended("needs root and `make static`", minutes=2),
    pytest.mark.skipif(not (BUILD / "static").exists(), reason="made by `make static`"),
    pytest.mark.skipif(os.geteuid() != 0, reason="only root can make namespaces"),
]

# Lets in only responses and forwarded ports. Its public address does not work from inside.
ROUTER = """table ip nat {
    chain pre { type nat hook prerouting priority -100; %s
    }
    chain post { type nat hook postrouting priority 100; oifname wan masquerade; }
    chain in { type filter hook input priority 0; iifname wan ct state new drop; }
}"""
FORWARDED = """iifname wan udp dport 4747 dnat to 192.168.1.10
               iifname wan tcp dport 4780 dnat to 192.168.1.10"""

EVERYDAY_USE = """
desktop$ aurora serve --id kai --archetype shout -- tr a-z A-Z &
laptop$ aurora ask --wait shout hello
HELLO
desktop$ aurora serve --archetype gpu --http http://127.0.0.1:11434 --inference-only &
laptop$ curl -fsS http://127.0.0.1:4780/at/gpu/v1/models \
-H "Authorization: Bearer $(aurora token new --can send:gpu)"
...llama3.2...
"""
UPGRADE = """
server$ sudo aurora members --all
All 4 nodes agree...
desktop$ sudo build/static/install
desktop$ aurora status --wait --timeout 60
"""


class World:
    def __init__(self, folder, stack):
        self.folder, self.stack = folder, stack
        self.invitation = ""
        self.internet = self.switch("internet")
        house = self.router("house", "198.51.100.11", "192.168.1.1", FORWARDED)
        provider = self.router("provider", "198.51.100.1", "172.31.0.1")
        self.cafe = self.router("cafe", "198.51.100.12", "10.9.0.1")
        self.machines = {}
        for name, network, address in [
            ("server", house, "192.168.1.10"),
            ("desktop", house, "192.168.1.20"),
            ("laptop", house, "192.168.1.30"),
            ("cloud", provider, "172.31.0.5"),
        ]:
            machine = self.machines[name] = self.host(name)
            self.plug(machine, network, address)
            (machine.folder / "run/root/build").symlink_to(BUILD)

    def host(self, name):
        host = Host(self.folder / name)
        self.stack.callback(host.end)
        host.ip("link", "set", "lo", "up")
        return host

    def switch(self, name):
        host = self.host(name)
        host.has_systemd = False
        host.ip(*"link add lan up type bridge".split())
        return host

    def router(self, name, public, private, rules=""):
        router = self.switch(name)
        router.ip("address", "add", f"{private}/24", "dev", "lan")
        self.plug(router, self.internet, public, "wan")
        run("nsenter", "--target", router.pid, "--net", "nft", "-f", "-", input=ROUTER % rules)
        router.sh("echo 1 >/proc/sys/net/ipv4/ip_forward")
        return router

    @staticmethod
    def plug(host, network, address, interface="eth"):
        port = host.folder.name
        network.ip(*f"link add {port} type veth peer name {interface} netns {host.pid}".split())
        network.ip(*f"link set {port} master lan up".split())
        host.ip(*f"address add {address}/24 dev {interface}".split())
        host.ip(*f"link set {interface} up".split())
        if interface == "eth":
            host.ip("route", "add", "default", "via", address.rpartition(".")[0] + ".1")

    def enter(self, name, command, expected):
        machine = self.machines[name]
        if command.startswith("for u in "):
            assert re.match(pattern(command), self.invitation), self.invitation
            said = machine.sh(self.invitation)
        elif command.startswith("sudo "):
            said = machine.sh(command.removeprefix("sudo "))
        elif command.endswith(" &"):
            said = machine.sh(f"{command[:-1]} >>log 2>&1 &", OWNER)
        else:
            said = machine.sh(command, OWNER)
        if " invite" in command:
            self.invitation = said.strip()
        for line in expected:
            assert re.search(f"^{pattern(line)}$", said, re.M), f"{command}: {said}"
        return True

    def follow(self, steps):
        for step in steps:
            self.enter(*step)

    def eventually(self, step):
        """For a step that depends on news from another node."""

        def works():
            try:
                return self.enter(*step)
            except AssertionError as error:
                print(error)
                return False

        wait_until(works, 30, step[1])


def pattern(text):
    return ".*".join(map(re.escape, text.split("...")))


def steps_of(session):
    """Returns [(machine, command, lines of output)]."""
    parts = re.split(r"^(\w+)\$ (.*)\n", session, flags=re.M)[1:]
    assert parts
    return list(zip(parts[::3], parts[1::3], map(str.splitlines, parts[2::3])))


def example(name, host4="desktop"):
    """Returns an example's steps, with the household's machines in place of the guides' hosts."""
    text = "".join(block.text for block in manual.blocks(name)).replace("host4", host4)
    return steps_of(text.replace("host1", "server").replace("10.0.0.1", "192.168.1.10"))


def start_model_server(machine):
    models = machine.folder / "run/models/v1/models"
    models.parent.mkdir(parents=True)
    models.write_text(json.dumps({"object": "list", "data": [{"id": "llama3.2"}]}))
    machine.sh("python3 -m http.server -d /run/models -b 127.0.0.1 11434 >/dev/null 2>&1 &")


def delegate_through_mcp(machine):
    params = {"name": "ask", "arguments": {"to": "kai", "task": "from an agent"}}
    call = json.dumps({"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params})
    assert "FROM AN AGENT" in machine.sh(f"echo {shlex.quote(call)} | aurora mcp", OWNER)


def rotate_key(world):
    """Edits the key files as the security guide describes."""
    machines = [machine for name, machine in world.machines.items() if name != "cloud"]
    old, new = machines[0].sh("cat /etc/aurora/keys").strip(), aurora("key", "new")
    steps = ([old, new], "has both keys"), ([new, old], "uses the new"), ([new], "the same key")
    for keys, advice in steps:
        for machine in machines:
            (machine.folder / "etc/aurora/keys").write_text("\n".join(keys) + "\n")

        def is_done(advice=advice):
            return advice in machines[0].sh("aurora key status")

        wait_until(is_done, 30, f"step {advice}")
        world.enter("server", "sudo aurora key status", [])


def roll_back(machine):
    """Runs the previous release on the machine."""
    machine.sh("systemctl stop aurora")
    shutil.copy(releases.program(releases.PREVIOUS), machine.folder / "usr/local/bin")
    machine.sh("systemctl start aurora")
    assert releases.PREVIOUS.version in machine.sh("aurora-node --version")


def test_a_household_follows_the_manual(tmp_path):
    with contextlib.ExitStack() as stack:
        world = World(tmp_path, stack)
        laptop = world.machines["laptop"]
        for name in ("first-invitation", "invite-host", "invite-over-internet"):
            world.follow(example(name))
        read = "curl -so /dev/null -w '%{http_code}' http://198.51.100.11:4780/discover"
        world.enter("cloud", read, ["401"])

        start_model_server(world.machines["desktop"])
        worker, job, lender, model = steps_of(EVERYDAY_USE)
        world.follow([worker, lender, job])
        world.eventually(model)
        delegate_through_mcp(laptop)

        laptop.ip("link", "delete", "eth")
        world.plug(laptop, world.cafe, "10.9.0.55")
        started = time.monotonic()
        world.eventually(job)
        print(f"{time.monotonic() - started:.1f} s from changing networks to the first answer")
        world.eventually(model)

        check, *upgrade = steps_of(UPGRADE)
        for name in world.machines:
            world.eventually(check)
            roll_back(world.machines[name])
            world.follow([(name, *step[1:]) for step in upgrade])
            world.eventually(job)

        reset, forget = example("remove-host", host4="cloud")
        world.enter(*reset)
        world.eventually(forget)
        rotate_key(world)
        world.eventually(job)
        world.eventually((*check[:2], ["All 3 nodes agree..."]))
