# SPDX-License-Identifier: Apache-2.0
# confirmation.bash - finds the pages that new options would stop, and has the operator confirm that
#
# Each losses_of_ function compares the old_ variables with the new settings, and prints a line for
# each group of pages.

# The lock is held meanwhile, so a forgotten prompt must not delay the hourly run for long.
CONFIRMATION_TIMEOUT_S=300

confirmation_keep_old_settings() {
    old_name=$name old_host=$host old_can=$can old_origin=$origin old_publish=$publish
    old_require_token=$require_token old_behind_proxy=$behind_proxy
    [[ ! $publish_peers || $is_invited ]] || old_publish='*'
}

# Only * is a wildcard. In the inner pattern, it can be matched only by another *.
pattern_covers() { # OUTER INNER
    local escaped
    # shellcheck disable=SC2001 # older versions of Bash cannot repeat the match
    escaped=$(sed 's/[^*]/\\&/g' <<<"$1")
    # shellcheck disable=SC2053
    [[ $2 == $escaped ]]
}

permission_covers() { # OUTER INNER
    local outer_verb outer_archetype outer_id verb archetype id
    IFS=: read -r outer_verb outer_archetype <<<"$1"
    IFS=/ read -r outer_archetype outer_id <<<"$outer_archetype"
    IFS=: read -r verb archetype <<<"$2"
    IFS=/ read -r archetype id <<<"$archetype"
    # With an ID, `send` does not allow addressing an archetype.
    [[ $outer_verb == "$verb" && ($verb != send || ! $outer_id || $id) ]] &&
        pattern_covers "${outer_archetype:-*}" "${archetype:-*}" &&
        pattern_covers "${outer_id:-*}" "${id:-*}"
}

print_uncovered() { # TEST OLD_WORDS NEW_WORDS
    local old new olds news
    read -ra olds <<<"$2"
    read -ra news <<<"$3"
    for old in "${olds[@]}"; do
        for new in "${news[@]}"; do ! "$1" "$new" "$old" || continue 2; done
        echo "$old"
    done
}

losses_of_names() {
    print_uncovered pattern_covers "$old_name $old_host" "$name $host" | uniq |
        sed 's|.*|pages that use https://&|'
    [[ $old_behind_proxy || ! $behind_proxy ]] ||
        echo "all pages, until your web server forwards to Aurora (--behind-proxy)"
}

permission_use() { # PERMISSION
    local pattern=${1#*:}
    case $1 in
    read) echo "list or watch peers" ;;
    rooms) echo "join rooms" ;;
    signalling) echo "use PeerJS, y-webrtc, Trystero or WebTorrent" ;;
    register) echo "register peers" ;;
    send) echo "call or send to peers" ;;
    register:*) echo "register peers that match $pattern" ;;
    send:*) echo "call or send to peers that match $pattern" ;;
    esac
}

# With --require-token, pages have the permissions of their own tokens.
losses_of_permissions() {
    local lost each permissions kept
    [[ ! $old_require_token ]] || return 0
    [[ ! $require_token ]] || { echo "pages without an access token (--require-token)" && return; }
    read -ra permissions <<<"$can"
    while read -r lost; do
        kept=''
        for each in "${permissions[@]}"; do
            [[ $each != "${lost%%:*}":* ]] || kept+=${kept:+ or }${each#*:}
        done
        echo "pages that $(permission_use "$lost")${kept:+, except for $kept} (--can $lost)"
    done < <(print_uncovered permission_covers "$old_can" "public $can")
}

losses_of_origins() {
    local old=$old_origin
    [[ $origin != "$old_origin" ]] || return 0
    [[ $old ]] || old=$(node_user_values cors-origin | tail -n 1)
    old=$(tr -d '[:space:]' <<<"${old,,}")
    [[ $old && $old != auto ]] || old='*'
    print_uncovered pattern_covers "${old//,/ }" "$(tr ,A-Z ' a-z' <<<"${origin:-*}")" |
        sed " s|^[*]\$|any origin other than ${origin//,/ or }|
            s/.*/pages from & (--origin)/"
}

losses_of_services() {
    print_uncovered pattern_covers "${old_publish//,/ }" "${publish//,/ }" |
        sed 's/.*/pages that look up the service & (--publish)/'
}

# A site has had visitors only once it has had a token.
require_confirmation() {
    local losses reply=''
    [[ -e $STATE/token.for && $old_name ]] || return 0
    losses=$(losses_of_names && losses_of_permissions && losses_of_origins && losses_of_services)
    [[ $losses ]] || return 0
    printf '%s\n' "With these options, the following stop working:" "  ${losses//$'\n'/$'\n'  }" >&2
    [[ ! $is_confirmed ]] || return 0
    [[ ! -t 0 ]] || read -r -t $CONFIRMATION_TIMEOUT_S -p "Continue? [y/N] " reply || reply=''
    [[ ${reply,,} =~ ^(y|yes)$ ]] ||
        fail "nothing was changed; confirm at a terminal, or with --yes. --can, --origin and" \
            "--publish replace their lists, so repeat the entries that you want to keep"
}
