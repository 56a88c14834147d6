# SPDX-License-Identifier: Apache-2.0
# traffic.bash - reports what the relay has sent and dropped in the last day
#
# The counters of relay.nft may be months old, so the report is the difference between two samples.
# A sample is a line: the uptime, the table's handle, and the values in traffic_read's order.

TRAFFIC_SAMPLES=/run/aurora-public.traffic TRAFFIC_PERIOD_S=86400
# One second of one call's audio. On a quiet relay, a few packets would otherwise be over 1 %.
TRAFFIC_LOST_PACKETS_MIN=50

# Unlike the time of day, this never jumps. It restarts only when /run is emptied too.
uptime_s() { cut -d . -f 1 /proc/uptime; }

traffic_read() {
    nft -jt list table inet aurora_public 2>/dev/null | jq -r --arg now "$(uptime_s)" '
        .nftables | INDEX(.[].counter | values; .name) as $counters
        | [$now, (.[].table | values | .handle), ($counters
            | (.relayed | .bytes, .packets), .dropped.packets,
              (.small_relayed | .bytes, .packets), .small_dropped.packets)]
        | select(all) | join(" ")' | grep .
}

# Counters that were lost may since have passed their old values, but the kernel gives a new table
# a new handle. They need not have restarted at zero either, as a saved ruleset includes values.
traffic_continues() { # EARLIER_SAMPLE SAMPLE
    local old current i
    read -ra old <<<"$1"
    read -ra current <<<"$2"
    [[ ${old[1]-} == "${current[1]}" ]] || return
    for i in "${!current[@]}"; do ((old[i] <= current[i])) || return; done
}

# Prints the first sample of each hour in the period, or nothing after a reset of the counters.
traffic_earlier_samples() { # SAMPLE
    [[ -e $TRAFFIC_SAMPLES ]] || return 0
    traffic_continues "$(tail -n 1 "$TRAFFIC_SAMPLES")" "$1" || return 0
    awk -v start=$((${1%% *} - TRAFFIC_PERIOD_S)) '$1 >= start && !seen[int($1 / 3600)]++' \
        "$TRAFFIC_SAMPLES"
}

# Never fails, because the figures must not affect the exit code or the monitor.
traffic_save() { # SAMPLE
    (file_write "$TRAFFIC_SAMPLES" root "$(traffic_earlier_samples "$1" && echo "$1")") || true
}

traffic_sample() {
    local sample
    if sample=$(traffic_read); then traffic_save "$sample"; fi
}

traffic_format_period() { # SECONDS
    if (($1 < 60)); then
        echo "$1 s"
    elif (($1 < 3600)); then
        echo "$(($1 / 60)) min"
    else
        echo "$(($1 / 3600)) h $(($1 / 60 % 60)) min"
    fi
}

traffic_format_loss() { # SENT_PACKETS DROPPED_PACKETS
    local hundredths=$(($2 ? ($2 * 20000 / ($1 + $2) + 1) / 2 : 0))
    printf '%d.%02d %%' $((hundredths / 100)) $((hundredths % 100))
}

traffic_print_flows() { # TITLE SENT_BYTES SENT_PACKETS DROPPED_PACKETS
    local tenths=$((($2 + 50000) / 100000))
    printf '%-12s sent %d.%d MB in %d packets, dropped %d packets (%s)\n' "$1" $((tenths / 10)) \
        $((tenths % 10)) "$3" "$4" "$(traffic_format_loss "$3" "$4")"
}

traffic_print() { # EARLIER_SAMPLE SAMPLE
    local old change i period small_sent small_dropped
    read -ra old <<<"$1"
    read -ra change <<<"$2"
    for i in "${!change[@]}"; do change[i]=$((change[i] - old[i])); done
    period="in the last $(traffic_format_period "${change[0]}")"
    small_sent=${change[6]} small_dropped=${change[7]}
    echo "Relay traffic $period"
    traffic_print_flows 'all flows' "${change[@]:2:3}"
    traffic_print_flows 'small flows' "${change[@]:5:3}"
    ((small_dropped >= TRAFFIC_LOST_PACKETS_MIN)) || return 0
    ((small_dropped * 100 > small_sent + small_dropped)) || return 0
    warn "warning: small flows, such as calls, lost" \
        "$(traffic_format_loss "$small_sent" "$small_dropped") of their packets at the relay's" \
        "limit of $relay_limit Mbit/s $period. To raise it, run:" \
        "sudo aurora public up --relay-limit MBIT"
}

traffic_report() {
    local sample earlier
    if ! sample=$(traffic_read); then
        echo "Relay traffic is unknown, because the relay is stopped or its firewall rules have" \
            "no counters; run \`sudo aurora public up\`"
        return
    fi
    earlier=$(traffic_earlier_samples "$sample")
    traffic_save "$sample"
    if [[ $earlier ]]; then
        traffic_print "${earlier%%$'\n'*}" "$sample"
    else
        echo "Relay traffic is counted from now on; the next check will show it"
    fi
}
