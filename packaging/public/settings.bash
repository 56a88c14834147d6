# SPDX-License-Identifier: Apache-2.0
# settings.bash - validates and remembers the options of `aurora public up`
#
# Values are copied into the files of five programs. So none may contain a character that is special
# in any of them. Permissions are only ever a command's arguments, and published names go only into
# node.conf, so both may have more.

SETTINGS=(name host origin acme relay_limit agree_tos behind_proxy require_token publish
    publish_peers is_invited public_ip)
name='' host='' origin='' acme=https://acme-v02.api.letsencrypt.org/directory relay_limit=20
agree_tos='' behind_proxy='' require_token='' publish='' is_invited='' public_ip=''
publish_peers='' # saved by release 1.11.0, until published_convert has run
can='read register send rooms signalling' saved_can='' # an existing site loads its own
is_opening='' # this run switches --require-token off
is_confirmed=''

require_match() { # WHAT VALUE PATTERN EXPECTED
    [[ $2 =~ ^($3)$ ]] || fail_usage "$1: ${2@Q} is not valid; expected $4"
}

require_name() { # WHAT VALUE
    require_match "$1" "$2" '([a-z0-9]([a-z0-9-]*[a-z0-9])?\.)+[a-z][a-z0-9-]*' \
        "a DNS name such as p2p.example.net"
    ((${#2} <= 64)) || fail_usage "$1: $2 is too long; a certificate's name has up to 64 characters"
}

settings_require_no_contradiction() { # OPTION...
    local each
    for each; do
        [[ " $* " != *" no-$each "* ]] || fail_usage "--$each and --no-$each contradict each other"
    done
}

# A saved publish_peers does not cover the peers that were added while tokens were required.
settings_take_opening() { # OPTION...
    [[ " $* " == *' no-require-token '* ]] || return 0
    
    [[ ! $require_token ]] || require_token='' publish_peers='' is_opening=yes
}

settings_take() { # OPTION=VALUE...
    local each option value new_can='' new_origin='' new_publish=''
    local site='[a-z-]+://[][a-zA-Z0-9.:-]+'
    settings_require_no_contradiction "${@%%=*}"
    settings_take_opening "${@%%=*}"
    for each; do
        option=${each%%=*} value=${each#*=}
        case $option in
        name)
            require_name NAME "${value,,}"
            [[ $host != "$name" ]] || host=${value,,}
            name=${value,,}
            ;;
        host) require_name --host "${value,,}" && host=${value,,} ;;
        origin)
            new_origin+=${new_origin:+,}${value//, /,} origin=$new_origin
            require_match --origin "$origin" "\\*|$site(,$site)*" \
                "origins without a path, such as https://example.net, or *"
            ;;
        can)
            require_match --can "$value" \
                'public|read|rooms|signalling|(register|send)(:[^[:space:][:cntrl:]]+)?' \
                "read, rooms, signalling, register[:ARCHETYPE[/ID]] or send[:ARCHETYPE[/ID]]"
            [[ ! $value =~ ^register:(turn|stun)(/|$) ]] ||
                fail_usage "--can: $value would let anybody redirect your visitors' calls"
            new_can+=${new_can:+ }$value can=$new_can
            ;;
        publish)
            require_match --publish "$value" '[^[:space:][:cntrl:]"\\]*' \
                "names of services, such as web,api-*"
            new_publish+=${new_publish:+,}$value publish=$new_publish publish_peers=''
            ;;
        acme)
            require_match --acme "$value" 'https://[a-zA-Z0-9.:/_-]+' "an ACME directory's URL"
            acme=$value
            ;;
        relay-limit)
            require_match --relay-limit "$value" '[1-9][0-9]{0,3}|10000' "Mbit/s, from 1 to 10000"
            relay_limit=$value
            ;;
        no-require-token) ;;
        no-behind-proxy) behind_proxy='' ;;
        yes) is_confirmed=yes ;;
        *) printf -v "${option//-/_}" yes ;;
        esac
    done
}

settings_require_complete() {
    [[ $name ]] || fail_usage "the site's DNS name is missing"
    [[ " $can " =~ \ (read|rooms|signalling)\  ||
        (" $can" == *' register'* && " $can" == *' send'*) ]] ||
        fail_usage "add --can read or --can rooms or --can signalling, or both register and send;" \
            "visitors can otherwise reach nobody"
    [[ $agree_tos || $behind_proxy ]] ||
        fail_usage "add --agree-tos to accept the certificate authority's terms of service" \
            "(Let's Encrypt: https://letsencrypt.org/repository/)"
}

# --can replaces all permissions, so the printed command repeats the present ones.
settings_suggest_signalling() {
    local each permissions command='sudo aurora public up'
    [[ ! $require_token && " $can " != *' signalling '* ]] || return 0
    read -ra permissions <<<"$can signalling"
    for each in "${permissions[@]}"; do
        [[ $each =~ ^[a-z0-9:/_.-]+$ ]] || each=${each@Q}
        command+=" --can $each"
    done
    echo "To admit pages that use PeerJS, y-webrtc, Trystero or WebTorrent, run:"
    echo "  $command"
}

settings_load() { # FILE
    local key value
    [[ -e $1 ]] || return 0
    while read -r key value; do
        [[ " can ${SETTINGS[*]} " != *" $key "* ]] || printf -v "$key" %s "$value"
    done <"$1"
    saved_can=$can
}

# Changed permissions are saved only once the node has accepted them, or renewals would fail.
settings_save() {
    local key can=${saved_can:-$can}
    file_write "$CONFIG/settings" root "$(for key in can "${SETTINGS[@]}"; do
        echo "$key ${!key}"
    done)"
}

settings_save_permissions() { saved_can=$can && settings_save; }
