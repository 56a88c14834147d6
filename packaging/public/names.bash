# SPDX-License-Identifier: Apache-2.0
# names.bash - finds a CDN in front of the site's names, and AAAA records that do not work
#
# Both harm only some visitors. So they fail `up` and `check`, but are no part of the published
# result, and the hourly run only warns. Whatever this host cannot find out is no failure.

site_names() { printf '%s\n' "$host" "$name" | uniq; }

request_at() { # NAME ADDRESS URL CURL_OPTION...
    local address=$2
    [[ $address != *:* ]] || address=[$address]
    curl -q -s --noproxy '*' --max-time 5 --connect-to "$1::$address:" "${@:4}" "$3"
}

# /v1/ice is a node's own route, and a CDN does not cache it.
ice_at() { # NAME ADDRESS
    { [[ ! $require_token || ! -e $STATE/token ]] || token_header; } |
        request_at "$1" "$2" "https://$1/v1/ice" -H @- |
        jq -ce 'select(.ice_servers)' 2>/dev/null | grep .
}

# A proxy passes requests to the site, but is none of its hosts. A dead host is therefore no proxy.
is_proxy() { # NAME ADDRESS
    local reply attempt=1
    reply=$(request_at "$1" "$2" "http://$1/aurora-host") || true
    if [[ $reply =~ ^([a-z0-9.-]+)\ ([0-9]+)$ ]]; then
        [[ ${BASH_REMATCH[2]} == 0 ]] || return 0
        [[ " $(lookup "${BASH_REMATCH[1]}") " != *" $2 "* ]] || return 1
    else
        ice_at "$1" "$2" >/dev/null || return 1
    fi
    ! address_leads_here "$2" && ! stun_responds "$2" 3479 && ! stun_responds "$2" 3478
}

# The networks of the operator's own `trust-proxy` lines.
cdn_networks() {
    node_user_values trust-proxy | tr -s ', \t' '\n' | sed -n '/^127[.]/d; /^::1$/d; /[.:]/p' |
        paste -sd ' '
}

relay_user() { jq -r 'first(.ice_servers[].username // empty) | sub("^[0-9]+:"; "")'; }

# A visitor's TURN user depends on the address that the node sees. Behind NAT, a direct request from
# this host may have another address than one that has left the network.
proxy_keeps_addresses() { # ADDRESS
    local proxied direct expected
    proxied=$(ice_at "$name" "$1" | relay_user) || return 0
    direct=$(ice_at "$name" "$public_ip" | relay_user) || return 0
    expected=$(token_header | request -H @- -H "X-Forwarded-For: $public_ip" \
        http://127.0.0.1:4780/v1/ice | relay_user) || return 0
    [[ ! $proxied || ! $direct || $proxied == "$direct" || $proxied == "$expected" ]]
}

print_cdn_faults() { # TEST_OF_A_TRUSTED_PROXY
    local each address
    for each in $(site_names); do
        for address in $(lookup "$each" || true); do
            is_proxy "$each" "$address" || continue
            if [[ $each == "$host" ]]; then
                echo "$each ($address) is a CDN or proxy, which cannot carry TURN. Point the A" \
                    "record directly at this host, and open its UDP ports"
            elif [[ ! $(cdn_networks) ]] || ! "$1" "$address"; then
                echo "$each ($address) is a CDN or proxy, so all its visitors share the limits of" \
                    "one. Point the A records directly at the site's hosts, or add the CDN's" \
                    "networks to \`trust-proxy\` in $NODE_CONF, and run \`sudo aurora public up\`"
            fi
            break
        done
    done
}

# Visitors do not see this host's /etc/hosts, so DNS decides if it knows the name.
ipv6_addresses() { # NAME
    { getent -s dns hosts "$1" || getent hosts "$1" || true; } |
        awk '$1 ~ /:/ && $1 !~ /^(::|fe80:)/ { print $1 }' | sort -u
}

# A timeout or a missing route proves nothing about another machine, because this host's own IPv6
# may be missing or broken.
ipv6_is_known_to_fail() { # NAME ADDRESS
    local error
    if error=$(socat -u /dev/null "TCP6:[$2]:443,connect-timeout=3" 2>&1); then
        ! with_retries ice_at "$1" "$2" >/dev/null && ice_at "$1" "$public_ip" >/dev/null
    else
        [[ $error == *'Connection refused'* || $(ip -6 -o address show to "$2" 2>/dev/null) ]]
    fi
}

print_ipv6_faults() {
    local each address
    for each in $(site_names); do
        for address in $(ipv6_addresses "$each"); do
            ! ipv6_is_known_to_fail "$each" "$address" ||
                echo "the AAAA record of $each ($address) does not lead to the site, so visitors" \
                    "with only IPv6 cannot connect. Remove that record"
        done
    done
}

# The node may not have loaded `trust-proxy` yet, and the operator's web server may not run yet. The
# check at the end of `up` tests both.
require_usable_names() {
    local faults
    faults=$(print_cdn_faults true && { [[ $behind_proxy ]] || print_ipv6_faults; })
    [[ ! $faults ]] || fail "$faults"
}

check_names() { # LABEL
    local faults
    faults=$(print_cdn_faults proxy_keeps_addresses && print_ipv6_faults)
    [[ $faults ]] || return 0
    echo "$1 name: ${faults//$'\n'/$'\n'$1 name: }"
    return 1
}
