# SPDX-License-Identifier: Apache-2.0
# address.bash - finds the address that the site publishes, and follows it when it changes
#
# The address is the A record of this host's name. `up` takes it as it is. The hourly run takes a
# new one only if a packet sent there arrives here, because the name may have moved to another
# server. It never replaces a public address with a private one.

NO_HAIRPINNING="the router may lack hairpinning (NAT loopback), which lets a host reach its own"
NO_HAIRPINNING+=" public address"

is_private() { # ADDRESS
    local shared='100\.(6[4-9]|[7-9][0-9]|1[01][0-9]|12[0-7])'
    [[ $1 =~ ^(10|192\.168|169\.254|172\.(1[6-9]|2[0-9]|3[01])|$shared)\. ]]
}

lookup() { # NAME GETENT_OPTION...
    getent "${@:2}" ahostsv4 "$1" | cut -d ' ' -f 1 | sort -u | paste -s -d ' '
}

addresses_of() { # NAME
    local found
    found=$(lookup "$1") ||
        fail "$1 has no A record in DNS. Add one with the host's public IPv4 address, wait until" \
            "it resolves, and try again"
    [[ " $found" != *' 127.'* ]] ||
        fail "$1 resolves to $found here. Remove the name from /etc/hosts, and give it an A" \
            "record with the host's public address"
    echo "$found"
}

require_one_address() { # NAME ADDRESSES
    [[ $2 != *' '* ]] ||
        fail "$1 has several addresses ($2). Each host needs a name that leads only to it," \
            "without a CDN; add an A record, and pass that name with --host"
}

address_of() { # NAME
    local found
    found=$(addresses_of "$1") && require_one_address "$1" "$found" && echo "$found"
}

# Passes over a private address in /etc/hosts, which a local DNS resolver may repeat.
addresses_for_visitors() {
    local found
    found=$(addresses_of "$host") || return
    if is_private "$found" && lookup "$host" -s files >/dev/null; then
        { found=$(lookup "$host" -s dns) && ! is_private "$found"; } ||
            fail "/etc/hosts gives $host a private address, which visitors cannot reach. Remove" \
                "the name from that file, and give it an A record with the host's public address"
    fi
    echo "$found"
}

find_public_address() {
    public_ip=$(addresses_for_visitors)
    require_one_address "$host" "$public_ip"
    getent ahostsv4 "$name" >/dev/null || address_of "$name"
}

# Uses one of the relay's ports, because those are open even if another web server has port 80.
address_leads_here() { # ADDRESS
    local port=$((49152 + RANDOM % 16384)) nonce
    nonce=$(openssl rand -hex 16)
    [[ $(socat -t 1 - "UDP4-DATAGRAM:$1:$port,bind=:$port" <<<"$nonce" 2>&1) == *"$nonce"* ]]
}

# Release 1.10.0 could do that, typically on a host that cannot reach its own public address.
publishes_etc_hosts() {
    is_private "$public_ip" && [[ $(lookup "$host" -s files) == "$public_ip" ]]
}

# Prints the address that the site should publish now, or else the reason why there is none.
address_wanted() {
    local found
    # The host may see a private address for its name, while visitors see the public one.
    if is_private "$(lookup "$host")" && ! is_private "$public_ip" &&
        address_leads_here "$public_ip"; then
        echo "$public_ip" && return
    fi
    found=$(addresses_for_visitors 2>&1) || { echo "${found#aurora public: }" && return 1; }
    if [[ " $found " == *" $public_ip "* ]]; then
        echo "$public_ip"
    elif is_private "$found" && ! is_private "$public_ip"; then
        echo "$host now has the private address $found, but the site publishes $public_ip." \
            "Correct the A record, or run \`sudo aurora public up\` to publish the new address"
        return 1
    elif [[ $found != *' '* ]] && { publishes_etc_hosts || address_leads_here "$found"; }; then
        echo "$found"
    else
        echo "$host now has the address $found, but packets sent there do not reach this host," \
            "which still publishes $public_ip. Correct the A record, and open UDP ports 49152 to" \
            "65535. Behind NAT, $NO_HAIRPINNING"
        return 1
    fi
}

# The settings are saved last, so that the next run completes an interrupted one. The check
# reports an address that cannot be followed.
address_follow() {
    local wanted old=$public_ip private
    wanted=$(with_retries address_wanted) || return 0
    public_ip=$wanted
    private=$(placeholder_value PRIVATE_IP)
    [[ $wanted != "$old" ]] || ! grep -qxF "relay-ip=$private" "$CONFIG/turnserver.conf" || return 0
    echo "An address has changed: the site publishes $wanted, and the relay binds to $private"
    relay_write
    relay_control_if_changed try-restart
    if [[ $wanted != "$old" ]]; then
        node_apply
        settings_save
    fi
}
