#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# demo.sh - runs a cluster of three nodes with sample peers on this machine (`make run`)
#
# Starts three nodes, registers a peer with each, shows that every node finds all of them, and
# serves the example pages until Ctrl-C. Environment variables:
#   ONCE=1       exit after these checks, with status 0 or 1
#   ANY_PORTS=1  use free ports instead of the default ones
#   EVERY=60     seconds between heartbeats
set -euo pipefail

build=${BUILD:-build}
once=${ONCE:-}
folder=$(mktemp -d "${TMPDIR:-/tmp}/aurora-demo.XXXXXX")
names=(red green blue)
pids=()
urls=()

stop_all() {
    trap - EXIT INT TERM
    [ "$(readlink "$build/demo")" != "$folder" ] || rm -f "$build/demo"
    kill $(jobs -p) 2>/dev/null || true # the nodes, the pages' server, and `sleep`
    wait
    rm -rf "$folder"
}
trap stop_all EXIT
trap 'echo; echo "Stopping the three nodes."; exit 0' INT TERM

fail() {
    echo "demo: $*" >&2
    for name in "${names[@]}"; do
        [ -f "$folder/$name.log" ] && tail -n 5 "$folder/$name.log" | sed "s/^/  $name: /" >&2
    done
    exit 1
}

# Prints the first of the given ports that a node could not bind. $1 is `tcp` or `udp`.
first_busy() {
    python3 - "$@" <<'PYTHON'
import socket, sys
is_tcp = sys.argv[1] == "tcp"
for port in sys.argv[2:]:
    with socket.socket(type=socket.SOCK_STREAM if is_tcp else socket.SOCK_DGRAM) as probe:
        # The closed connections of an earlier demo do not keep a node from listening.
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, is_tcp)
        try:
            probe.bind(("127.0.0.1", int(port)))
        except OSError:
            print(port)
            break
PYTHON
}

# Use the default ports if they are free, so that the manual's examples work as they are. Those
# need only the HTTP ports, so a busy gossip port does not move them.
gossip_ports=(4747 4748 4749)
http_ports=(4780 4781 4782)
busy_port=
[ -n "${ANY_PORTS:-}" ] || busy_port=$(first_busy tcp "${http_ports[@]}")
if [ -n "$busy_port${ANY_PORTS:-}" ]; then
    gossip_ports=(0 0 0)
    http_ports=(0 0 0)
elif [ -n "$(first_busy udp "${gossip_ports[@]}"; first_busy tcp "${gossip_ports[@]}")" ]; then
    gossip_ports=(0 0 0)
fi

# Prints an address from ports.json in the data directory $1; $2 is `gossip` or `http`.
port_of() {
    python3 -c 'import json, sys; print(json.load(open(sys.argv[1]))[sys.argv[2]])' \
        "$1/ports.json" "$2"
}

# Repeats a command until it succeeds, for at most $1 seconds.
within() {
    local end=$((SECONDS + $1))
    shift
    until "$@" >/dev/null 2>&1; do
        [ "$SECONDS" -lt "$end" ] || return 1
        sleep 0.05
    done
}

# Starts a node. setpriv makes the kernel stop it when this script ends, even if the script is
# killed.
start_node() {
    local name=$1 gossip=$2 http=$3
    shift 3
    mkdir -p "$folder/$name"
    setpriv --pdeathsig TERM "$build/aurora-node" --name "$name" --cluster demo \
        --bind "127.0.0.1:$gossip" --http "127.0.0.1:$http" --data "$folder/$name" \
        --key-file "$folder/cluster.key" "$@" >"$folder/$name.log" 2>&1 &
    pids+=($!)
    within 10 test -s "$folder/$name/ports.json" || fail "$name did not start"
    urls+=("http://$(port_of "$folder/$name" http)")
}

# A proxy from the environment would look for the nodes on its own machine.
request() { curl --noproxy '*' -fsS -m 5 "$@"; }

sees_three() { [ "$("$build/aurora" --node "$1" --json members | grep -c '"alive"')" = 3 ]; }
finds() { [ "$(request "$1/discover" | grep -o '"peer_id"' | wc -l)" = "$2" ]; }

register() { request "$1/register" -H 'Content-Type: application/json' -d "$2"; }

samples=(
    '{"peer_id":"tab-7f3a","address":"198.51.100.20","port":0,
        "archetypes":["browser"],"metadata":{"page":"demo"}}'
    '{"peer_id":"agent-1","address":"198.51.100.21","port":9000,
        "archetypes":["agent"],"metadata":{"language":"python"}}'
    '{"peer_id":"printer-1","address":"198.51.100.22","port":9100,
        "archetypes":["printer"],"metadata":{"paper":"A4"}}'
)

# Renews the lease of sample peer $1 by registering it again, with its own node or the next one that
# answers. If curl exits with 22, the node refused because another program has taken the id.
keep() {
    for node in "$1" $((($1 + 1) % 3)) $((($1 + 2) % 3)); do
        register "${urls[$node]}" "${samples[$1]}" >/dev/null 2>&1 && return
        [ $? != 22 ] || return 0
    done
    echo "demo: cannot reach any node" >&2
}

echo "Starting three nodes: ${names[*]}."
"$build/aurora" key new --file "$folder/cluster.key" 2>/dev/null || fail "cannot create a key"
start_node red "${gossip_ports[0]}" "${http_ports[0]}"
seed=$(port_of "$folder/red" gossip)
start_node green "${gossip_ports[1]}" "${http_ports[1]}" --seed "$seed"
start_node blue "${gossip_ports[2]}" "${http_ports[2]}" --seed "$seed"
for url in "${urls[@]}"; do
    within 15 sees_three "$url" || fail "$url does not see three live nodes"
done

echo "Registering a browser tab with red, a Python agent with green, and a printer with blue."
for i in 0 1 2; do
    register "${urls[$i]}" "${samples[$i]}" >/dev/null || fail "${urls[$i]} refused ${samples[$i]}"
done
for url in "${urls[@]}"; do
    within 10 finds "$url" 3 || fail "$url does not find the three peers"
done

echo
"$build/aurora" --node "${urls[0]}" members
echo
echo "Every node now lists all three peers. Here is the list from ${names[1]}:"
"$build/aurora" --node "${urls[1]}" peers

[ -z "$once" ] || exit 0

# `aurora` finds the demo's nodes through this link.
ln -sfn "$folder" "$build/demo"
pages_port=4783
[ -z "${ANY_PORTS:-}$(first_busy tcp $pages_port)" ] || pages_port=0
setpriv --pdeathsig TERM python3 "$(dirname "$0")/demo_pages.py" $pages_port "${urls[@]}" \
    >"$folder/pages.url" 2>"$folder/pages.log" &
within 30 test -s "$folder/pages.url" || fail "cannot serve the pages: $(<"$folder/pages.log")"
cat <<TEXT

Open this in two windows:  $(<"$folder/pages.url")/room.html
Or try the web console:    ${urls[0]}/#try

Or try these commands in another terminal:
  curl --noproxy '*' '${urls[1]}/discover?archetype=printer'
  $build/aurora watch
  kill -9 ${pids[2]}        # crashes blue; its peers move to the other nodes
TEXT
if [ -n "$busy_port" ]; then
    echo
    echo "Port $busy_port is in use. Use these addresses instead of the ones in the README:"
    echo "  ${urls[*]}"
fi
cat <<TEXT

Logs: $folder/*.log
Ctrl-C stops all three nodes.
TEXT
# Keep the sample peers registered while this script runs.
while sleep "${EVERY:-60}" & wait $!; do
    for i in 0 1 2; do keep "$i"; done
done
