# SPDX-License-Identifier: Apache-2.0
# node.bash - maintains a block at the end of the node's configuration

NODE_CONF=/etc/aurora/node.conf
BLOCK_BEGIN='# begin aurora public (generated; put your own settings above)'
BLOCK_END='# end aurora public'

node_block_lines() { sed -n "/^$BLOCK_BEGIN\$/,/^$BLOCK_END\$/{//!p}" "$NODE_CONF"; }
node_seeds() { node_block_lines | sed -n 's/^seed = //p'; }

# Names in the block replace the seeds from this host's invitation, which would outlive their hosts.
# `aurora accept` writes them in quotes, at the end of its settings.
node_user_lines() { # [HAS_SEEDS]
    sed "/^$BLOCK_BEGIN\$/,/^$BLOCK_END\$/d" "$NODE_CONF" | awk -v drop="${1:+$is_invited}" '
        /^#/ { inside = drop && /^# invitation / }
        inside && /^seed = "[^"]*:[0-9]+"$/ {
            if (!dropped++) print "# aurora public maintains the seeds, at the end of this file"
            next
        }
        dropped { inside = dropped = 0 }
        { print }'
}
node_user_sets() { grep -qE "^[[:space:]]*${1//-/[-_]}[[:space:]]*=" <<<"$(node_user_lines)"; }

node_user_values() { # OPTION
    node_user_lines | sed -nE "s/[[:space:]]+#.*//; s/^[[:space:]]*${1//-/[-_]}[[:space:]]*=//p" |
        tr -d '"\r'
}

node_member_addresses() {
    aurora members --json | jq -er --arg own "$public_ip" '[$own, (.members[] | select(.self | not)
        | .gossip_all[]? | capture("^(?<ip>[0-9.]+):").ip)] | unique | join(", ")'
}

# The user's own setting wins over the template's, except for lists, which take both, and for
# `access`. An existing cluster keeps the addresses at which its nodes reach each other.
node_block() {
    local line
    render node.conf | while read -r line; do
        case $line in
        '' | '#'*) false ;;
        *=turn-tls*) [[ ! $behind_proxy ]] ;;
        service* | trust-proxy* | access*) true ;;
        cors-origin*) [[ $origin ]] ;;
        advertise*) ! node_user_sets advertise && { [[ $is_invited ]] || ! node_user_sets bind; } ;;
        *) ! node_user_sets "${line%% *}" ;;
        esac || continue
        [[ $line != 'service = site '* || ! $publish ]] || line+=" meta.publish=${publish//,/|}"
        echo "$line"
    done
    node_block_lines | sed -n '/^seed = /p' # see hosts.bash
}

node_text() { # BLOCK
    node_user_lines "$(sed -n '/^seed = /p' <<<"$1")"
    [[ ! $1 ]] || printf '%s\n' "$BLOCK_BEGIN" "$1" "$BLOCK_END"
}

# Keeps the file's owner and mode, and a link to it.
node_write() { # BLOCK
    local file
    file=$(realpath "$NODE_CONF")
    cp -p "$file" "$file.public"
    node_text "$1" >"$file.public" || fail "cannot write $file"
    sync "$file.public"
    if cmp -s "$file.public" "$file"; then rm "$file.public"; else mv "$file.public" "$file"; fi
}

node_validate() {
    local output status=0 draft=$NODE_CONF.public
    cp -p "$NODE_CONF" "$draft"
    node_text "$(node_block)" >"$draft"
    output=$("$BIN/aurora-node" --check --config "$draft" --data /var/lib/aurora \
        --key-file /etc/aurora/keys 2>&1) || status=$?
    rm "$draft"
    ((status == 0)) || fail "the site's settings conflict with those in $NODE_CONF: $output"
}

# What the node reads only when it starts.
node_start_settings() { sed '/^seed = /d' "$NODE_CONF" && cat "$STATE/turn-secret"; }

node_reload() { ! systemctl -q is-active aurora || unit_control reload aurora; }

# Changes nothing else in the block, so that a reload is enough.
node_set_seeds() { # SEEDS
    grep -qxF "$BLOCK_BEGIN" "$NODE_CONF" || return 0
    [[ $1 == "$(node_seeds)" ]] ||
        node_write "$(node_block_lines | sed '/^seed = /d' && sed -n 's/^./seed = &/p' <<<"$1")"
    once_for seeds "$1" node_reload
}

# Leaves a stopped node stopped.
node_apply() {
    local block
    block=$(node_block)
    node_write "$block"
    once_for node "$(node_start_settings)" unit_control try-restart aurora
    ! systemctl -q is-active aurora || aurora status --wait >/dev/null || true
}

# Runs the command that opens the site. A node with outdated settings is stopped first, because it
# may need no tokens.
node_start_after() { # COMMAND
    local block
    block=$(node_block)
    cmp -s "$NODE_CONF" <(node_text "$block") || rm -f "$STATE/applied-node"
    node_write "$block"
    trap 'systemctl start aurora' EXIT
    once_for node "$(node_start_settings)" unit_control stop aurora
    "$1"
    trap - EXIT
    unit_control start aurora
    aurora status --wait >/dev/null
}

# If the node is stopped, the firewall's rules have the members that were last seen.
node_has_other_members() {
    local count
    count=$(aurora members --json 2>/dev/null | jq -e .count) ||
        { grep -qs 'daddr {.*,' "$CONFIG/relay.nft"; return; }
    ((count > 1))
}

# Otherwise, the cluster would report these services as missing. The node refuses to retire one that
# still has a peer.
node_retire_services() {
    local service
    systemctl -q is-active aurora && aurora status --wait || return 0
    for service in site stun turn; do aurora services --retire $service || true; done
}

# A member of a cluster keeps the settings that connect it to the others.
node_restore() {
    local kept=''
    if grep -qsxF "$BLOCK_BEGIN" "$NODE_CONF"; then
        if node_has_other_members; then
            kept=$(node_block_lines | grep -E '^(bind|advertise|access|seed) ')
            echo "The node stays in its cluster. Remove this host from the site's A records."
        fi
        node_write "$kept"
        # If the user's own `http` leaves loopback, the node cannot start without `access`.
        "$BIN/aurora-node" --check-service >/dev/null 2>&1 || (($? != 2)) || [[ $kept ]] ||
            node_write 'access = all'
    fi
    [[ -e $CONFIG/settings && -d /run/systemd/system ]] || return 0
    unit_control try-restart aurora || true
    node_retire_services >/dev/null 2>&1
}
