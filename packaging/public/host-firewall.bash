# SPDX-License-Identifier: Apache-2.0
# host-firewall.bash - warns if the host's own firewall may block the site's ports
#
# The check's probes cannot show that, because a firewall lets a host reach itself. So the rules are
# read, which gives only a guess. They are never changed.

host_firewall_command() { # FIREWALL PROTOCOL PORTS
    case $1 in
    ufw) echo "sudo ufw allow ${3//-/:}/$2" ;;
    iptables) echo "sudo iptables -I INPUT -p $2 -m multiport --dports ${3//-/:} -j ACCEPT" ;;
    *) echo "sudo nft 'insert rule ${1#nft } $2 dport { ${3//,/, } } accept'" ;;
    esac
}

host_firewall_print() { # FIREWALL PROTOCOL/PORT...
    local protocol ports kind=${1/#nft /nftables chain }
    warn "warning: this host's own firewall ($kind) may block visitors at ${*:2}. To open these" \
        "ports, run:"
    for protocol in tcp udp; do
        ports=$(printf '%s\n' "${@:2}" | sed -n "s|^$protocol/||p" | paste -s -d ,)
        [[ ! $ports ]] || echo "    $(host_firewall_command "$1" $protocol "$ports")"
    done >&2
    case $1 in
    iptables) echo "Then save the rules, for example with \`sudo netfilter-persistent save\`." ;;
    nft*) echo "Add the same rules to /etc/nftables.conf, so that they survive a reboot." ;;
    esac >&2
}

# Prints nothing if it cannot read the rules, as in the hourly run's sandbox.
host_firewall_warn() {
    local ports='tcp/3479 udp/3478 udp/3479 udp/49152-65535' interface address rules firewall closed
    [[ $behind_proxy ]] || ports+=' tcp/80 tcp/443'
    interface=$(ip -j -4 route show default | jq -r '.[0].dev // "none"') || return 0
    address=$(placeholder_value PRIVATE_IP) || return 0
    rules=$(iptables-save 2>/dev/null | sed -n '/^\*filter/,/^COMMIT/p') || true
    while IFS=$'\t' read -r firewall closed; do
        [[ $firewall != iptables || $rules != *'-A ufw-before-input '* ]] || firewall=ufw
        read -ra closed <<<"$closed"
        host_firewall_print "$firewall" "${closed[@]}"
    done < <(jq -nr -f "$HERE/host-firewall.jq" --slurpfile nft <(nft -j list ruleset 2>/dev/null) \
        --rawfile iptables <(printf %s "$rules") --arg interface "$interface" \
        --arg address "$address" --arg ports "$ports")
}
