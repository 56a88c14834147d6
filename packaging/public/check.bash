# SPDX-License-Identifier: Apache-2.0
# check.bash - uses the site as a visitor does, and publishes the result
#
# Nothing here depends on what visitors can register. Each probe prints the cause if it fails.

RESULT_LIFETIME_S=7200
COTURN_IS_SILENT="coturn does not respond; see \`systemctl status aurora-turn\`"

visit() { # PATH CURL_OPTION...
    { [[ ! $require_token ]] || token_header; } | request -H @- "${@:2}" "https://$host$1" 2>&1
}

probe_address() {
    local wanted
    wanted=$(address_wanted) || { echo "$wanted" && return 1; }
    echo "$host now has the address $wanted; run \`sudo aurora public renew\` to publish it"
    [[ $wanted == "$public_ip" ]]
}

probe_https() {
    local reply status=0
    reply=$(visit /v1/ice -w '\n%{http_code}') || status=$?
    case $status in
    0) ;;
    7 | 28) # no connection
        echo "${reply%%$'\n'*}. If this host has a new address, correct the A record. Behind NAT," \
            "$NO_HAIRPINNING"
        return 1
        ;;
    *) echo "${reply%%$'\n'*}" && return 1 ;;
    esac
    jq -ce 'select(.ice_servers)' <<<"${reply%$'\n'*}" 2>/dev/null | grep . && return
    echo "status ${reply##*$'\n'} $(jq -r .error <<<"${reply%$'\n'*}" 2>/dev/null)"
    return 1
}

probe_certificate() {
    local chain margin remedy="run \`sudo aurora public renew\`"
    [[ ! $behind_proxy ]] || remedy="renew it in your web server"
    chain=$(timeout 15 openssl s_client -4 -connect "$host:443" -servername "$name" \
        </dev/null 2>/dev/null) || true
    [[ $chain == *'BEGIN CERT'* ]] || { echo "no TLS response on TCP port 443" && return 1; }
    margin=$(certificate_margin_s "$FAILURE_DAYS" <<<"$chain") || return
    echo "expires within $(certificate_format_margin "$margin"); $remedy"
    openssl x509 -noout -checkend "$margin" <<<"$chain" >/dev/null
}

# curl cannot close a WebSocket, so it waits for its time limit, which grows with each attempt.
probe_websocket() {
    echo "the upgrade failed; a proxy must pass on the headers Upgrade and Connection"
    [[ $(visit /v1/connect --http1.1 --max-time $((attempt ** 2)) -o /dev/null -D - \
        -H 'Connection: upgrade' -H 'Upgrade: websocket' -H 'Sec-WebSocket-Version: 13' \
        -H "Sec-WebSocket-Key: $(openssl rand -base64 16)") == *'HTTP/1.1 101'* ]]
}

stun_responds() { # ADDRESS PORT
    [[ $(timeout $((2 * attempt)) turnutils_stunclient -p "$2" "$1" 2>&1) == *'reflexive addr'* ]]
}

probe_stun() {
    local address
    address=$(lookup "$host") && is_private "$address" || address=$public_ip
    echo "no response; open UDP port 3478, and leave \`stun\` in $NODE_CONF as \`up\` sets it"
    stun_responds "${address%% *}" 3478
}

probe_relay() { # URL ICE_RESPONSE
    local server port flags=() protocol=UDP login address
    IFS=':?' read -r _ server port _ <<<"$1"
    [[ $1 != *transport=tcp ]] || flags=(-t) protocol=TCP
    [[ $1 != turns:* ]] || flags+=(-S)
    read -r address _ < <(getent ahostsv4 "$server") || { echo "no A record" && return 1; }
    # The client would take more than a minute to give up.
    [[ $server != "$host" ]] || stun_responds 127.0.0.1 3479 ||
        { echo "$COTURN_IS_SILENT" && return 1; }
    mapfile -t login < <(jq -r '.ice_servers[] | select(.username) | .username, .credential' \
        <<<"$2")
    echo "no data; open $protocol port $port, or repeat \`aurora public up\` on that host"
    # One packet is proof enough. The client would wait ten more seconds for any that it misses.
    grep -q 'tot_recv_msgs=[1-9]' < <(exec timeout $((10 + 10 * attempt)) stdbuf -oL \
        turnutils_uclient "${flags[@]}" -y -c -n 3 -u "${login[0]-}" -w "${login[1]-}" \
        -p "$port" "$address" 2>&1 9>&-) || return
    kill $! 2>/dev/null || true
}

# Prints the probe's last output. One lost packet or a busy moment must not raise an alarm.
with_retries() { # PROBE...
    local attempt output
    for attempt in 1 2 3; do
        output=$("$@") && echo "$output" && return
        ((attempt == 3)) || sleep 1
    done
    echo "$output"
    return 1
}

report_probe() { # TITLE PROBE...
    local cause
    if cause=$(with_retries "${@:2}"); then echo "ok      $1"; else echo "FAILED  $1: $cause"; fi
}

run_probes() {
    local cause ice url results
    cause=$(with_retries probe_address) || { echo "FAILED  address: $cause" && return; }
    report_probe certificate probe_certificate
    ice=$(with_retries probe_https) || { echo "FAILED  HTTPS: $ice" && return; }
    echo "ok      HTTPS"
    results=$(
        report_probe WebSocket probe_websocket &
        report_probe "stun:$public_ip:3478" probe_stun &
        while read -r url; do
            report_probe "$url" probe_relay "$url" "$ice" &
        done < <(relay_urls | sort -u)
    )
    relays_settle "$results" | sort -b -k 2
    report_probe address probe_address # the name may have changed while the probes used it
}

# Tells HAProxy and the node first, because saving fails on a full disk. The old value is then
# overwritten in place, which needs no space, so that HAProxy does not load it again.
publish_result() { # HEALTHY_UNTIL HEALTH_OPTION...
    local map=$STATE/edge.map
    edge_command "set map $map healthy-until $1" >/dev/null || true
    aurora health "site-$host" "${@:2}" >/dev/null || true
    (edge_set healthy-until "$1") || [[ $1 != 0 ]] ||
        awk 'NR == 1 && $1 == "healthy-until" { gsub(/[0-9]/, 0); print }' "$map" |
        dd of="$map" conv=notrunc status=none || true
}

# The timer repeats the check after a failure, and while this host's report about a relay stands,
# so that the monitor and /v1/ice recover with the site.
check_site() {
    local results failure allocations
    echo "Checking https://$host as a visitor"
    allocations=$(relay_allocations)
    results=$(run_probes)
    failure=$(own_failures "$results")
    failure=${failure%%$'\n'*}
    if [[ $failure ]]; then
        publish_result 0 unhealthy --reason "${failure:0:100}"
    else
        # HAProxy would notice only at its next check that the relay is back.
        edge_command 'set server relay-check/node health up' >/dev/null || true
        publish_result $((EPOCHSECONDS + RESULT_LIFETIME_S)) healthy
    fi
    probe_allocations_record "$allocations" || true
    echo "$results"
    [[ $results != *'FAILED  '* && $results != *"$(report_mark)"* ]] ||
        systemctl try-restart aurora-public.timer
    [[ $results != *'FAILED  '* ]]
}
