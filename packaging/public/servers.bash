# SPDX-License-Identifier: Apache-2.0
# servers.bash - runs HAProxy and coturn under their own users and units

SERVERS=(aurora-edge aurora-turn)

unit_control() { # VERB UNIT
    systemctl -q "$1" "$2" && return
    warn "cannot $1 $2; \`journalctl -u $2\` ends with:"
    journalctl -q -n 12 -o cat -u "$2" >&2
    return 3
}

unit_started_at() { # UNIT
    date +%s -d "$(TZ=UTC systemctl show --value -p ExecMainStartTimestamp "$1")"
}

units_write() {
    local each
    for each in "${SERVERS[@]}"; do
        file_generate "$UNITS/$each.service" all "$each.service" sandbox.conf
    done
    file_generate "$UNITS/aurora-public.service" all aurora-public.service sandbox.conf \
        writable-node-conf.conf
    file_generate "$UNITS/aurora-public.timer" all aurora-public.timer
    rm -f "$UNITS/nftables.service.wants/aurora-turn.service" # from release 1.10.0
    once_for units "$(cat "$UNITS"/aurora-{{edge,turn,public}.service,public.timer})" \
        systemctl daemon-reload
}

# If a backup is unpacked before these groups exist, its files get the IDs from the old machine,
# which may belong to other groups here.
servers_prepare_users() {
    local each
    for each in "${SERVERS[@]}"; do
        id "$each" >/dev/null 2>&1 ||
            useradd --system --user-group --home-dir /nonexistent --shell /usr/sbin/nologin "$each"
    done
    for each in "$CONFIG/haproxy.cfg" "$STATE"/{site.pem,edge.map}; do
        [[ ! -e $each ]] || chgrp aurora-edge "$each"
    done
    [[ ! -e $CONFIG/turnserver.conf ]] || chgrp aurora-turn "$CONFIG/turnserver.conf"
}

servers_prepare_turn_secret() {
    [[ -s $STATE/turn-secret ]] || file_write "$STATE/turn-secret" root "$(openssl rand -hex 32)"
    chown aurora "$STATE/turn-secret"
    chmod 400 "$STATE/turn-secret"
}

servers_prepare() {
    create_folders
    servers_prepare_users
    servers_prepare_turn_secret
    [[ -s $STATE/account.key ]] || file_write "$STATE/account.key" root "$(openssl genrsa 2048)"
    chown root:root "$STATE/account.key" # the operator may have copied it from another host
    chmod 640 "$STATE/account.key"
    [[ -s $STATE/edge.map ]] || file_write "$STATE/edge.map" root $'healthy-until 0\ntoken none'
    chgrp aurora-edge "$STATE/edge.map"
    units_write
}

servers_remove() {
    local each
    for each in aurora-public.{timer,service} "${SERVERS[@]/%/.service}"; do
        [[ -e $UNITS/$each ]] || continue
        if [[ -d /run/systemd/system ]]; then
            unit_control stop "$each" || exit 3
            systemctl reset-failed "$each" 2>/dev/null || true
        fi
        systemctl -q disable "$each"
        rm "$UNITS/$each"
    done
    [[ ! -d /run/systemd/system ]] || systemctl daemon-reload
    # A later user may get the same ID, so no file may keep these groups.
    rm -f "$STATE"/{site.pem,edge.map,applied-*} "$CONFIG"/{haproxy.cfg,turnserver.conf}
    for each in "${SERVERS[@]}"; do
        ! id "$each" >/dev/null 2>&1 || userdel "$each"
        ! getent group "$each" >/dev/null || groupdel "$each"
    done
}

# --- coturn ---

firewall_write() { file_generate "$CONFIG/relay.nft" root relay.nft relay-sharing.nft; }

# A stopped relay loads the rules when it starts.
firewall_apply() { ! systemctl -q is-active aurora-turn || unit_control reload aurora-turn; }

# relay-sharing.nft protects calls from files, so an allocation needs no limit of its own.
relay_write() {
    local text
    text=$(render turnserver.conf | grep -v '^max-bps=') || return
    file_write "$CONFIG/turnserver.conf" aurora-turn "$GENERATED$text"
}

relay_control_if_changed() { # VERB
    once_for turn "$(stat -c %y "$CONFIG/turnserver.conf" "$UNITS/aurora-turn.service")" \
        unit_control "$1" aurora-turn
}

relay_start() {
    firewall_write
    relay_write
    relay_control_if_changed stop
    unit_control start aurora-turn
    firewall_apply
    systemctl -q enable aurora-turn
}

# --- HAProxy ---

edge_command() { socat -t 15 - "UNIX-CONNECT:$RUN/admin.sock" <<<"$1" 2>/dev/null; }
edge_process() { edge_command 'show info' | grep '^Pid:'; }

# A reload only sends a signal, so wait until the new process has taken over.
edge_reload() {
    local before now
    before=$(edge_process) || true
    unit_control reload-or-restart aurora-edge || return
    for _ in {1..300}; do
        if now=$(edge_process) && [[ $now != "$before" ]]; then return 0; fi
        sleep 0.2
    done
    warn "HAProxy did not load its configuration; see \`journalctl -u aurora-edge\`"
    return 3
}

edge_apply() {
    once_for edge "$(stat -c %y "$CONFIG/haproxy.cfg" "$STATE/site.pem" 2>&1)" edge_reload
}

edge_write() { # FRONTEND_TEMPLATE...
    local templates=(haproxy.cfg) text networks exempt='unless { src '
    ! failover_is_on || templates+=(haproxy-failover.cfg)
    text=$(render "${templates[@]}" haproxy-checks.cfg "$@") || return
    # A CDN's server carries many visitors, so the limit on one address's connections spares it.
    networks=$(cdn_networks)
    text=${text/"$exempt"/$exempt${networks:+$networks }}
    file_write "$CONFIG/haproxy.cfg" aurora-edge "$GENERATED$text"
}

edge_frontends() {
    if [[ $behind_proxy ]]; then
        frontends=(haproxy-behind.cfg)
    else
        frontends=(haproxy-http.cfg haproxy-https.cfg)
    fi
}

edge_run() { # FRONTEND_TEMPLATE...
    edge_write "$@"
    once_for edge-unit "$(<"$UNITS/aurora-edge.service")" unit_control stop aurora-edge
    edge_apply
    unit_control start aurora-edge
}

edge_start() {
    local frontends
    edge_frontends
    edge_run "${frontends[@]}"
    systemctl -q enable aurora-edge
}

# Opens no port that an unfinished `up` has left closed, and does not start a stopped HAProxy.
edge_upgrade() {
    local frontends
    grep -qsE '^frontend (https|behind)' "$CONFIG/haproxy.cfg" || return 0
    edge_frontends
    edge_write "${frontends[@]}"
    ! systemctl -q is-active aurora-edge || edge_apply
}

# Leaves port 443 as it is: open on a running site, and otherwise closed.
edge_start_for_challenges() {
    if [[ -s $STATE/site.pem ]] && grep -qs '^frontend https' "$CONFIG/haproxy.cfg"; then
        edge_start
    else
        edge_run haproxy-http.cfg
    fi
}

# Changes a value without a reload, which would leave a process behind for the open WebSockets. A
# stopped HAProxy reads the file when it starts.
edge_set() { # KEY VALUE
    local map=$STATE/edge.map
    file_write "$map" aurora-edge "$({ grep -v "^$1 " "$map" && echo "$1 $2"; } | sort)"
    edge_command "set map $map $1 $2" >/dev/null || true
}

print_proxy_instructions() {
    cat <<END
Make your web server forward https://$host to Aurora, and run \`sudo aurora public check\`.
  Caddy:  reverse_proxy 127.0.0.1:4779
  nginx:  location / {
              proxy_pass http://127.0.0.1:4779;
              proxy_http_version 1.1;
              proxy_buffering off;
              proxy_set_header Host \$host;
              proxy_set_header Upgrade \$http_upgrade;
              proxy_set_header Connection \$http_connection;
              proxy_set_header X-Forwarded-For \$proxy_add_x_forwarded_for;
          }

END
}
