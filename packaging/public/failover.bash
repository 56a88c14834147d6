# SPDX-License-Identifier: Apache-2.0
# failover.bash - finds the hosts that take this one's visitors while its node is down
#
# They are the other A records of the site's name, which a browser would try if it could not
# connect. The list is saved, because DNS may fail, and `upgrade` uses no network.

# Only the site's hosts have the TURN secret. HAProxy gets a hash, which yields no TURN credentials.
failover_secret() { { echo failover && cat "$STATE/turn-secret"; } | sha256sum | cut -c 1-64; }

# A host needs a name under which it responds only for itself, or its check would test another host.
failover_is_on() { [[ $host != "$name" ]]; }

failover_servers() {
    local address
    [[ -e $STATE/site-addresses ]] || return 0
    for address in $(<"$STATE/site-addresses"); do
        [[ $address == "$public_ip" ]] || echo "    server $address $address:443"
    done
}

failover_find_hosts() {
    local found
    failover_is_on && found=$(lookup "$name") || return 0
    file_write "$STATE/site-addresses" root "$found"
}

failover_renew() {
    failover_is_on || return 0
    failover_find_hosts
    [[ $(failover_servers) != "$(grep '^    server .*:443$' "$CONFIG/haproxy.cfg")" ]] || return 0
    echo "The addresses of $name have changed: $(<"$STATE/site-addresses")"
    edge_upgrade
}
