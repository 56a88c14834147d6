# SPDX-License-Identifier: Apache-2.0
# hosts.bash - makes the names of the site's other hosts the node's seeds, and warns about a split
#
# A host that does not respond may have a new address, or may have been removed. Only DNS tells
# which: a removed host is no longer among the A records of the site's name.

SEEDS_MAX=16 # the node's limit

# Prints the state, name and gossip port of each other member that has a URL like a site's host.
hosts_members() {
    "$BIN/aurora" --timeout 5 members --json 2>/dev/null | jq -r --arg own "$host" '.members[]
        | (.http | capture("^https://(?<name>[a-z0-9.-]+)$").name) as $name
        | select((.self | not) and $name != $own)
        | "\(.state) \($name) \(.gossip_all[0] // ":4747" | sub(".*:"; ""))"'
}

# Prints NAME:PORT for each other host that responds.
hosts_reached() { # MEMBERS
    local state other port sites
    sites=$("$BIN/aurora" --timeout 5 peers --archetype site --health any --json 2>/dev/null |
        jq -r '.peers[].address') || true
    while read -r state other port; do
        [[ $state != alive ]] || ! grep -qxF "$other" <<<"$sites" || echo "$other:$port"
    done <<<"$1"
}

# Records that omit this host are outdated or a proxy's, so they say nothing about the others. Then
# a host counts as removed only if its own name is gone while DNS works.
hosts_is_removed() { # NAME SITE_ADDRESSES
    local address
    [[ $2 ]] || return 1
    address=$(lookup "$1") || return 0
    [[ " $2 " == *" $public_ip "* && " $2 " != *" $address "* ]]
}

# Prints the seeds that the node should have. The site's name also leads to hosts that this one has
# never met, or lost before it knew their names.
hosts_wanted() { # REACHED
    local addresses seed
    addresses=$(lookup "$name") || true
    [[ " $addresses " != *" $public_ip "* || $addresses == "$public_ip" ]] || echo "$name"
    for seed in $(node_seeds); do
        if [[ $seed == "$name" ]]; then
            [[ $addresses ]] || echo "$seed"
        elif [[ $seed == *:* && $seed != "$host":* ]]; then
            hosts_is_removed "${seed%:*}" "$addresses" || echo "$seed"
        fi
    done | cat - <(echo "$1") | sed '/^$/d' | sort -u
}

# The user's own seeds come first. The rest may be cut, because only one seed needs to respond.
hosts_room() {
    local used
    used=$(node_user_lines 1 | sed 's/#.*//' | grep -E '^[[:space:]]*seed[[:space:]]*=' |
        tr , '\n' | wc -l) || true
    echo $((used < SEEDS_MAX ? SEEDS_MAX - used : 0))
}

hosts_renew() {
    local members seeds
    [[ $name && $host != "$name" ]] || return 0
    members=$(hosts_members) || true
    seeds=$(hosts_wanted "$(hosts_reached "$members")" | awk "NR <= $(hosts_room)")
    [[ ! $seeds && ! -e $STATE/applied-seeds && ! $(node_seeds) ]] || node_set_seeds "$seeds"
}

# Only warns, because the last surviving host cannot tell a split from the others' failure.
hosts_warn() {
    local members state other missing
    [[ $host != "$name" ]] && members=$(hosts_members) || return 0
    [[ ! $(hosts_reached "$members") ]] || return 0
    missing=$(hosts_wanted '' | cut -d : -f 1)
    while read -r state other _; do
        [[ ! $other || $state =~ alive|left ]] || ! lookup "$other" >/dev/null ||
            missing+=$'\n'$other
    done <<<"$members"
    [[ $missing ]] || return 0
    missing=$(sed "/^\$/d; /^$name\$/d" <<<"$missing" | sort -u | paste -sd ' ')
    warn "warning: this host reaches none of the site's other hosts${missing:+ ($missing)}, so" \
        "its visitors cannot meet theirs. Start those hosts, correct their A records, and open" \
        "UDP and TCP port 4747 between the hosts. If you have removed a host, delete its A" \
        "records, also the one of $name"
}
