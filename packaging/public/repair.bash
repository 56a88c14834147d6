# SPDX-License-Identifier: Apache-2.0
# repair.bash - prepares `up` for a site whose files were lost, or restored on another machine
#
# A backup may have $CONFIG without $STATE, as those made by the manual of release 1.11.0 do.

# Without token.for, a site counts as one that has never had visitors. An interrupted first run may
# also have opened HAProxy's port, but has written edge.map before that.
repair_token_record() {
    [[ ! -e $STATE/token.for && ! -e $STATE/edge.map ]] || return 0
    grep -qsE '^frontend (https|behind)' "$CONFIG/haproxy.cfg" || return 0
    create_folders
    file_write "$STATE/token.for" root "$(token_purpose)"
}

# With a new TURN secret, the hosts would refuse each other's relay credentials and failover. With a
# new ACME account, each would give the wrong response to the others' challenges.
repair_require_no_other_hosts() { # LOST_FILE COMMAND_THAT_CREATES_IT
    failover_is_on && { [[ $is_invited || $(node_seeds) ]] || node_has_other_members; } || return 0
    fail "$1 is missing, and must be the same on all hosts of the site. Copy it from another" \
        "host, and try again. If no host has it, create it on one with: sudo $2"
}

# The node does not start without this file.
repair_turn_secret() {
    local file=$STATE/turn-secret secret
    if [[ ! -s $file ]]; then
        secret=$(sed -n 's/^static-auth-secret=//p' "$CONFIG/turnserver.conf" 2>/dev/null) || true
        if [[ $secret ]]; then
            file_write "$file" root "$secret"
        else
            repair_require_no_other_hosts "$file" "openssl rand -hex -out $file 32"
        fi
    fi
    servers_prepare_turn_secret
}

repair_files() {
    [[ -e $CONFIG/settings || $(node_block_lines 2>/dev/null) ]] || return 0
    create_folders
    servers_prepare_users
    packages_install openssl:openssl
    repair_turn_secret
}

# Runs once the node has started, which knows the other hosts, and should serve its cluster anyway.
repair_require_account() {
    local file=$STATE/account.key
    [[ -e $CONFIG/settings && ! -s $file && ! $behind_proxy ]] || return 0
    aurora status --wait >/dev/null || true
    repair_require_no_other_hosts "$file" "openssl genrsa -out $file 2048"
}
