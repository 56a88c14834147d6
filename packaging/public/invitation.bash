# SPDX-License-Identifier: Apache-2.0
# invitation.bash - adds a host to the site
#
# The printed line is an ordinary invitation, over port 443, followed by the site's settings and
# secrets. Those are encrypted with the cluster key, which only that one-time invitation yields.

# `aurora accept` writes keys in hexadecimal, but this host's may be in base64.
cluster_key() {
    local key
    key=$(awk '$1 ~ /^[^#]/ { print $1; exit }' /etc/aurora/keys | tr -d '\r')
    ((${#key} == 64)) || key=$(tr _- /+ <<<"${key%=}=" | base64 -d | basenc --base16 -w 0)
    ((${#key} == 64)) || fail "cannot read the cluster key in /etc/aurora/keys"
    echo "${key,,}"
}

cipher() {
    local key
    key=$(cluster_key) || return
    openssl enc -aes-256-cbc -pbkdf2 -a -A -pass fd:3 "$@" 3<<<"$key"
}

invitation_print() { # NEW_HOST
    local new=${1,,} line secrets sudo="\$(command -v sudo)"
    require_name HOST "$new"
    [[ $host != "$name" ]] ||
        fail "$name will lead to all hosts, so this host needs a name of its own. Add an A record" \
            "for $public_ip, such as one.${name#*.}, and pass that name with --host"
    [[ $new != "$name" && $(address_of "$new" 2>/dev/null) != "$public_ip" ]] ||
        fail "$new leads to this host; the new host needs a name of its own"
    address_of "$new" >/dev/null
    grep -qxF "host $host" "$CONFIG/settings" || set_up >&2
    secrets=$(tar -cz -C "$CONFIG" settings -C "$STATE" turn-secret account.key | cipher)
    line=$(aurora invite)
    echo "Open UDP and TCP port 4747 between the hosts. Then run this line on $new within an" \
        "hour, and treat it like a password:" >&2
    echo "${line/#aurora /$sudo aurora } && $sudo aurora public join $new $secrets"
}

# Saves the settings first, so that `aurora public up` can finish a run that fails.
invitation_accept() { # HOST SECRETS
    require_name HOST "$1"
    packages_install openssl:openssl
    cipher -d <<<"$2" 2>/dev/null | gzip -t 2>/dev/null ||
        fail "the line is incomplete, or from another cluster; run \`aurora public invite\` again"
    create_folders
    cipher -d <<<"$2" | tar -xz --no-same-owner -C "$STATE" settings turn-secret account.key
    settings_load "$STATE/settings"
    rm "$STATE/settings"
    host=$1 is_invited=yes publish_peers=''
    settings_save
    echo "If a step fails, remove the cause, and continue with \`sudo aurora public up\`."
    set_up
}
