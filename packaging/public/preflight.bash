# SPDX-License-Identifier: Apache-2.0
# preflight.bash - finds what would keep the site from working, and names the remedy

# The templates need `http-request return`, and port 80 also `set-var-fmt`.
require_recent_haproxy() {
    local version minor_min=5
    [[ ! $behind_proxy ]] || minor_min=2
    version=$(packages_haproxy_version)
    [[ $version =~ ^([0-9]+)\.([0-9]+) ]] || return 0 # the installation reports a missing package
    ((BASH_REMATCH[1] * 100 + BASH_REMATCH[2] >= 200 + minor_min)) ||
        fail "HAProxy ${BASH_REMATCH[0]} is too old; the site needs 2.$minor_min or later, as in" \
            "Debian 12 and 13"
}

require_free_port() { # PROTOCOL PORT OWN_UNIT REMEDY
    local socket
    while read -r socket; do
        [[ $socket =~ \"([^\"]*)\",pid=([0-9]+) ]] || fail "${1^^} port $2 is in use. $4"
        grep -qs "/$3.service\$" "/proc/${BASH_REMATCH[2]}/cgroup" ||
            fail "${1^^} port $2 is in use by ${BASH_REMATCH[1]}. $4"
    done < <(ss -Hlnp "--$1" "sport = :$2")
}

require_free_ports() {
    local port move="Stop that program, or move it to another port"
    if [[ $behind_proxy ]]; then
        require_free_port tcp 4779 aurora-edge "$move"
    else
        for port in 80 443; do
            require_free_port tcp $port aurora-edge \
                "Stop that program, or add --behind-proxy to keep it in front of Aurora"
        done
    fi
    require_free_port udp 3478 aurora "$move"
    require_free_port udp 3479 aurora-turn "$move"
    require_free_port tcp 3479 aurora-turn "$move"
}

require_suitable_node() {
    local option
    [[ -e $NODE_CONF ]] || fail "$NODE_CONF is missing; install Aurora as a service first"
    for option in tls-cert turn-secret-file http-url; do
        ! node_user_sets $option ||
            fail "$NODE_CONF sets $option, which this command manages. Remove that line, and" \
                "restart the node"
    done
    unit_control start aurora
    request -o /dev/null http://127.0.0.1:4780/health ||
        fail "the node does not serve HTTP at 127.0.0.1:4780. Add that address to \`http\` in" \
            "$NODE_CONF, and restart the node"
}

# Only peers that were there before the site opened to everybody are known to be private.
require_no_private_peers() {
    local each names private=()
    [[ ! $require_token ]] || return 0
    [[ $is_opening || ! -e $STATE/token.for && ! $is_invited ]] || return 0
    aurora status --wait >/dev/null
    names=$(exposed_names)
    while read -r each; do
        [[ ! $each ]] || is_published "$each" || private+=("${each@Q}")
    done <<<"$names"
    ((${#private[@]} == 0)) ||
        fail "anybody could read the addresses and metadata of this cluster's peers of" \
            "${private[*]:0:5}; \`aurora peers --hidden false\` lists them. Use another cluster or" \
            "--require-token, or name them with --publish, and add --can to keep visitors from" \
            "changing them"
}

# Certificate authorities limit failed attempts, so try their route first.
require_name_leads_here() {
    local reply
    for _ in 1 2 3; do
        reply=$(request --max-time 5 "http://$host/aurora-host" 2>&1) || true
        [[ $reply != "$host 0" ]] || return 0
        sleep 1
    done
    
    fail "http://$host ($public_ip) does not lead to this host. Correct the A record, open TCP" \
        "port 80 in your firewall, and try again. Behind NAT, $NO_HAIRPINNING"
}
