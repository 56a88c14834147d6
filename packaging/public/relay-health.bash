# SPDX-License-Identifier: Apache-2.0
# relay-health.bash - keeps the check's results and the relays' health in the registry in agreement
#
# A relay's health decides /v1/ice, `aurora problems` and /public-health. The node's own check
# finds a relay that does not answer. This check finds one that passes no data, and reports it.

REPORT_PREFIX='reported as unhealthy: '
RELAY_RECOVERY_S=10 # the node checks every 5 seconds, and waits 2 for a response

# Begins this host's reports, so that it withdraws only its own. A reason has at most 100 bytes.
report_mark() { echo "check on ${host:0:60}: "; }

# Prints a line for each URL: the URL, the peer's ID, its state, and the reason for that.
relay_list() {
    aurora peers --archetype turn --json | jq -r '.peers[]
        | select((.visitor | not) and .port > 0 and (.address // "" | test("^[a-z0-9][^:]*$")))
        | "\(.address):\(.port)" as $at
        | (if .maintenance then "maintenance"
            elif .status == "orphaned" or .check_paused then "absent"
            elif .health == "unhealthy" then "failing" else "fine" end) as $state
        | [(if any(.archetypes[]; . == "turn-tls") then ["turns:\($at)?transport=tcp"]
            else ["turn:\($at)", "turn:\($at)?transport=tcp"] end)[] as $url
            | [$url, .peer_id, $state, .health_reason // "its node is down"]][] | @tsv'
}

relay_is_own() { [[ $1 == turn:"$host":* || $1 == turns:"$host":* ]]; } # URL

# Another host's relay is tried unless it is known to fail for a reason that this check cannot end.
relay_needs_probe() { # STATE REASON
    [[ $1 == fine || $1 == failing && $2 == "$REPORT_PREFIX$(report_mark)"* ]]
}

# Those of the other hosts are included, because only an outsider sees a provider's firewall.
relay_urls() {
    local url state reason
    printf '%s\n' "turn:$host:3479" "turn:$host:3479?transport=tcp"
    [[ $behind_proxy ]] || echo "turns:$host:443?transport=tcp"
    while IFS=$'\t' read -r url _ state reason; do
        ! relay_needs_probe "$state" "$reason" || echo "$url"
    done < <(relay_list)
}

# Another host's report stands while that host is healthy, because it then withdraws it itself.
report_may_end() { # REASON
    local reporter=${1#"${REPORT_PREFIX}check on "}
    [[ $reporter != "$1" ]] || return
    [[ $1 == "$REPORT_PREFIX$(report_mark)"* ]] ||
        ! aurora peers --archetype site --json | jq -e --arg id "site-${reporter%%:*}" \
            'any(.peers[]; .peer_id == $id and .health == "healthy")' >/dev/null
}

# Prints the failures that concern this host.
own_failures() { # RESULTS
    local word title
    while read -r word title; do
        [[ $word == FAILED ]] || continue
        [[ $title == turn:* || $title == turns:* ]] && ! relay_is_own "$title" || echo "$title"
    done <<<"$1"
}

# A failure that the node's check finds is not reported, so that it ends without another run. A
# host with failures of its own does not judge the others.
relays_report() { # RESULTS
    local list url id state reason failure urls
    list=$(relay_list) || return 0
    while IFS=$'\t' read -r url id state reason; do
        urls=$(awk -F '\t' -v id="$id" '$2 == id { print "FAILED  " $1 ": " }' <<<"$list")
        if failure=$(grep -m 1 -F "$urls" <<<"$1"); then
            [[ $state == fine && $failure != *"$COTURN_IS_SILENT" ]] || continue
            relay_is_own "$url" || [[ ! $(own_failures "$1") ]] || continue
            reason=$(report_mark)${failure:8}
            aurora health "$id" unhealthy --reason "${reason:0:100}" >/dev/null
        elif [[ $state == failing ]] && grep -qxF "ok      $url" <<<"$1" &&
            report_may_end "$reason"; then
            aurora health "$id" healthy >/dev/null
        fi
    done < <(sort -u -t $'\t' -k 2,2 <<<"$list" | grep .)
}

# Prints the results, corrected by the relays' health. Another host's relay is only a warning if it
# was not tried, or if its host has died meanwhile.
relays_compare() { # RESULTS
    local results=$1 url state reason line
    while IFS=$'\t' read -r url _ state reason; do
        if relay_is_own "$url"; then
            [[ $state == failing ]] || continue
            grep -qxF "ok      $url" <<<"$results" || continue
            line="FAILED  $url: $reason"
        else
            ! relay_needs_probe "$state" "$reason" || continue
            line="warning $url: $reason"
        fi
        results=$(awk -v url="$url" '$2 != url && $2 != url ":"' <<<"$results" && echo "$line")
    done < <(relay_list)
    echo "$results"
}

# A relay that has just recovered gets time to pass the node's next check.
relays_settle() { # RESULTS
    local results deadline=$((SECONDS + RELAY_RECOVERY_S))
    relays_report "$1"
    while results=$(relays_compare "$1") && ((SECONDS < deadline)) &&
        [[ $(own_failures "$results") != "$(own_failures "$1")" ]]; do
        sleep 0.5
    done
    echo "$results"
}
