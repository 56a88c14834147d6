# SPDX-License-Identifier: Apache-2.0
# main.bash - the actions of `aurora public`
#
# Usage: bash main.bash BIN ACTION [OPTION=VALUE]... -- [ARGUMENT]...
#
# tools/commands/public.c parses the command line, and has the help. BIN is the programs' folder.
# The installer and the Debian package run the further actions `upgrade` and, once the node has
# restarted, `upgrade-services`. The timer runs `sample`.
set -euo pipefail
shopt -s inherit_errexit
shopt -u patsub_replacement 2>/dev/null || true
umask 077
trap 'exit 130' INT # apt-get may survive Ctrl-C, and Bash would then go on

HERE=$(realpath "$(dirname "$0")") BIN=${1%/}
CONFIG=/etc/aurora/public STATE=/var/lib/aurora-public RUN=/run/aurora-edge
UNITS=/etc/systemd/system
export LC_ALL=C PATH=$PATH:/usr/sbin:/sbin
unset "${!AURORA_@}" # the site always belongs to the installed node

source "$HERE/settings.bash"
source "$HERE/files.bash"
source "$HERE/packages.bash"
source "$HERE/address.bash"
source "$HERE/names.bash"
source "$HERE/confirmation.bash"
source "$HERE/preflight.bash"
source "$HERE/host-firewall.bash"
source "$HERE/node.bash"
source "$HERE/published.bash"
source "$HERE/servers.bash"
source "$HERE/failover.bash"
source "$HERE/hosts.bash"
source "$HERE/updates.bash"
source "$HERE/certificate.bash"
source "$HERE/token.bash"
source "$HERE/check.bash"
source "$HERE/relay-health.bash"
source "$HERE/traffic.bash"
source "$HERE/invitation.bash"
source "$HERE/repair.bash"

warn() { printf 'aurora public: %s\n' "$*" >&2; }
fail() { warn "$@" && exit 3; }
fail_usage() { warn "$*; see \`aurora help public\`" && exit 1; }
aurora() { "$BIN/aurora" --timeout 60 "$@"; }
request() { curl -q -sS -4 --noproxy '*' --max-time 15 "$@"; }

print_summary() {
    echo
    if [[ $require_token ]]; then
        echo "Every request needs a token; see \`aurora help token\`."
    elif [[ " $can " == *' register '* ]]; then
        echo "Anybody can now register peers of any archetype and find each other, as with the"
        echo "original service. --can narrows the permissions, which are: $can"
    else
        echo "On this host, anybody now has these permissions: $can"
    fi
    published_print_hidden
    settings_suggest_signalling
    echo "The relay sends at most $relay_limit Mbit/s, or $((relay_limit * 31 * 86400 / 8000)) GB" \
        "a month in the worst case (--relay-limit)."
    if [[ $host != "$name" ]]; then
        echo "Repeat a changed option, such as --can, on every host: visitors can use any of them."
        [[ " $(addresses_of "$name" 2>/dev/null) " == *" $public_ip "* ]] ||
            echo "Give $name an A record for $public_ip."
    fi
    echo "Open in your firewall: TCP 80, 443 and 3479; UDP 3478, 3479 and 49152-65535"
    echo "Test from a browser:   https://$name/demo"
    echo "For uptime monitors:   https://$host/public-health"
    echo
}

check_site_and_names() {
    local status=0
    check_site || status=8
    check_names 'FAILED ' || status=8
    return "$status"
}

# Every step compares what is wanted with what is there, so a run can be repeated from any point.
set_up() {
    settings_require_complete
    echo "Checking the name, the ports and the node"
    repair_files
    find_public_address
    require_recent_haproxy
    packages_install curl:curl jq:jq iproute2:ss openssl:openssl
    [[ ! -e $CONFIG/settings ]] || packages_mask_unconfigured # one may hold a port of the site
    require_free_ports
    require_suitable_node
    repair_require_account
    require_no_private_peers
    packages_install haproxy:haproxy coturn:turnserver nftables:nft dehydrated:dehydrated \
        socat:socat
    packages_mask_unconfigured
    servers_prepare
    failover_find_hosts
    node_validate
    if [[ ! $behind_proxy ]]; then
        echo "Checking the certificate, and requesting one if needed"
        edge_start_for_challenges
        { (require_usable_names && require_name_leads_here) && certificate_renew; } ||
            { host_firewall_warn && exit 3; }
    else
        require_usable_names
    fi
    echo "Starting the relay, HAProxy and the node"
    settings_save
    relay_start
    node_start_after edge_start
    token_renew || exit 3
    settings_save_permissions
    published_convert
    hosts_renew
    edge_follow_update
    relay_follow_update
    traffic_sample
    systemctl -q enable --now aurora-public.timer
    print_summary
    host_firewall_warn
    if [[ $behind_proxy ]]; then
        warn "to serve ports 80 and 443 without a web server, add --no-behind-proxy"
        print_proxy_instructions
    fi
    hosts_warn
    check_site_and_names || exit 8
    printf '\nhttps://%s\n' "$name"
}

check() {
    local status=0
    host_firewall_warn
    check_site_and_names || status=8
    (hosts_warn) || true
    (traffic_report) || true
    return "$status"
}

# Runs a step that ends at its first error. After `||`, Bash would ignore errors inside it.
try_step() { # STEP
    local result
    set +e
    (set -e && "$1")
    result=$?
    set -e
    ((result == 0)) || status=3
}

certificate_apply() { [[ $behind_proxy ]] || { certificate_renew && edge_apply; }; }
firewall_renew() { firewall_write && firewall_apply; }

# A failed step must not prevent the check, which reports what visitors will notice.
renew() {
    local status=0 step
    try_step address_follow
    settings_load "$CONFIG/settings"
    for step in certificate_apply token_renew hosts_renew firewall_renew failover_renew \
        edge_follow_update relay_follow_update published_convert; do
        try_step $step
    done
    check_site || status=8
    check_names warning || true
    (hosts_warn) || true
    return "$status"
}

# Applies a new release's templates. It needs neither the network nor the node, which Debian's
# coturn may keep from starting. It ends no call, and starts nothing that is stopped.
upgrade() {
    packages_mask_unconfigured
    [[ -e $STATE/edge.map && $name ]] || return 0
    units_write
    firewall_apply
    edge_upgrade
    systemctl try-restart aurora-public.timer
    echo "Upgraded the public site."
}

# HAProxy stops first, because the node may need no tokens afterwards.
take_down() {
    packages_finish_installation
    servers_remove
    token_revoke
    node_restore
    rm -rf "$CONFIG" "$STATE"/{edge.map,token,token.for,site-addresses,applied-*} "$TRAFFIC_SAMPLES"
    echo "This host is not public."
    [[ ! -d $STATE ]] || echo "Debian's packages are kept, as are the secrets in $STATE."
    packages_print_masks
}

action=$2
shift 2
options=()
while [[ $1 != -- ]]; do options+=("$1") && shift; done
shift
[[ $action != up || $# == 0 ]] || options=("name=$1" "${options[@]}")
(settings_take "${options[@]}") # mistakes are reported even without root
((EUID == 0)) || fail "this command requires root: try sudo"
[[ -d /run/systemd/system || $action == down ]] || fail "this command requires systemd"
exec 9>/run/aurora-public.lock
if ! flock -n 9; then
    warn "waiting for another run of this command"
    # That run may itself be waiting for the dpkg that has started this one.
    if [[ $action == upgrade* ]]; then flock -w 300 9 || exit 3; else flock 9; fi
fi
[[ $action == down ]] || settings_load "$CONFIG/settings"
[[ $action =~ ^(up|upgrade|upgrade-services|join|down)$ || -e $STATE/edge.map && $name ]] ||
    fail "this host is not public yet; run: sudo aurora public up NAME --agree-tos"
[[ $action != up ]] || repair_token_record
confirmation_keep_old_settings
settings_take "${options[@]}"
[[ $action != up ]] || settings_require_complete
[[ ! $action =~ ^(up|invite)$ ]] || require_confirmation
case $action in
up) set_up ;;
upgrade) upgrade ;;
upgrade-services)
    published_upgrade
    hosts_renew
    ;;
check) check ;;
sample) traffic_sample ;;
renew) renew ;;
invite) invitation_print "$1" ;;
join) invitation_accept "$1" "$2" ;;
down) take_down ;;
esac
