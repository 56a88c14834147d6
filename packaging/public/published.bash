# SPDX-License-Identifier: Apache-2.0
# published.bash - the services that visitors see, and those that they do not
#
# The node reads the published names from the metadata of the static service `site`.

# A peer's name is its first archetype. Characters that node.conf cannot hold become wildcards.
PEER_NAMES='def name: .archetypes[0] // .peer_id;
    def patterns: map(gsub("[\\s,|\"\\\\]"; "*")) | unique - ["site", "stun", "turn"] | .[];'

hidden_names() {
    aurora peers --hidden true --json | jq -r "$PEER_NAMES [.peers[] | name] | patterns"
}

# Visitors see an operator's peer that is no service, whether or not it is published.
exposed_names() {
    aurora peers --hidden false --json |
        jq -r "$PEER_NAMES [.peers[] | select(.visitor | not) | name] | patterns"
}

is_published() { # NAME
    local pattern patterns
    IFS=, read -ra patterns <<<"$publish"
    for pattern in "${patterns[@]}"; do
        # shellcheck disable=SC2053 # the pattern may have wildcards
        [[ $1 != $pattern ]] || return 0
    done
    return 1
}

published_print_hidden() {
    local names
    names=$(hidden_names | paste -sd ' ')
    [[ $names ]] || return 0
    echo "Visitors do not see these services: $names"
    if [[ $name ]]; then
        echo "To publish those that your pages look up, run:"
        echo "  sudo aurora public up --publish ${publish:+${publish@Q},}NAME,NAME"
    else
        published_print_by_hand
    fi
}

published_print_by_hand() {
    echo "To publish those that your pages look up, add meta.publish=NAME|NAME to the line"
    echo "\`service = site\` in $NODE_CONF, and run: sudo systemctl reload aurora"
    echo "Without such a line, add: service = site HOST:443 check=none meta.publish=NAME|NAME"
}

# Turns the saved --publish-peers of release 1.11.0 into the names of today's services, including
# known ones that are down. Every invited host has that setting, whatever the site's options were,
# so only the first host's counts. Its list applies to all hosts.
published_convert() {
    local names
    [[ $publish_peers && -e $STATE/token.for ]] || return 0
    if [[ ! $is_invited ]]; then
        aurora status --wait >/dev/null
        names=$(hidden_names && aurora services --all --json |
            jq -r "$PEER_NAMES [.services[] | select(.expected) | .name] | patterns")
        publish=$(sort -u <<<"$names" | sed '/^$/d' | paste -sd ,)
        node_validate
        node_write "$(node_block)"
        unit_control reload aurora
        [[ ! $publish ]] || echo "The site keeps publishing these services: ${publish//,/ }"
    fi
    publish_peers=''
    settings_save
}

# Every upgrade runs this, so it must neither wait for long nor need jq.
cluster_has_public_token() {
    local pattern='"rights": *"([^"]* )?public[ "]'
    [[ $("$BIN/aurora" --timeout 5 token list --json 2>/dev/null) =~ $pattern ]]
}

# Needs the new release's node. If that is stopped, the hourly run converts the setting later.
# A site that was set up by hand has only its public token, and may lack jq.
published_upgrade() {
    if ! systemctl -q is-active aurora; then
        [[ ! $name ]] || echo "Visitors see only published services. Once the node runs, list the" \
            "others with: sudo aurora peers --hidden true"
        return 0
    fi
    [[ $name ]] || cluster_has_public_token || return 0
    if [[ $publish_peers && ! $is_invited ]]; then
        published_convert
        return
    fi
    published_convert
    aurora status --wait >/dev/null
    if command -v jq >/dev/null; then
        published_print_hidden
    else
        echo "Visitors do not see these peers:"
        aurora peers --hidden true
        published_print_by_hand
    fi
}
