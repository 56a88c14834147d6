# SPDX-License-Identifier: Apache-2.0
# updates.bash - makes updates of HAProxy and coturn take effect
#
# Debian restarts only its own services after an update. HAProxy is reloaded at once, since its old
# process keeps the open connections. Restarting coturn ends all relayed calls, so that waits until
# it has no allocations, or for a day.

RESTART_DELAY_MAX_S=86400
# turnutils_uclient leaves allocations behind, which coturn keeps for 777 seconds.
PROBE_ALLOCATIONS=/run/aurora-public.allocations PROBE_LIFETIME_S=800

# dpkg gives a file the package's modification time, so use the time at which the inode changed.
installed_at() { stat -L -c %Z "$1"; }

# Prints the inode of each allocation's socket.
relay_allocations() {
    ss -Huane 'sport >= :49152' |
        sed -nE "s/.* uid:$(id -u aurora-turn) (ino:[0-9]+).*/\\1/p" | sort
}

probe_allocations() {
    [[ ! -e $PROBE_ALLOCATIONS ]] || awk -v now="$EPOCHSECONDS" '$2 > now' "$PROBE_ALLOCATIONS"
}

probe_allocations_record() { # ALLOCATIONS_BEFORE_THE_PROBES
    local kept expires=$((EPOCHSECONDS + PROBE_LIFETIME_S))
    kept=$(probe_allocations)
    {
        [[ ! $kept ]] || echo "$kept"
        relay_allocations | comm -13 <(echo "$1") - | sed "s/\$/ $expires/"
    } >"$PROBE_ALLOCATIONS"
}

edge_follow_update() {
    local uptime
    uptime=$(edge_command 'show info' | sed -n 's/^Uptime_sec: //p') || true
    [[ $uptime ]] && (($(installed_at /usr/sbin/haproxy) >= EPOCHSECONDS - uptime)) || return 0
    echo "Reloading HAProxy, which has been updated"
    edge_reload
}

relay_follow_update() {
    local installed count
    installed=$(installed_at /usr/bin/turnserver)
    systemctl -q is-active aurora-turn || return 0
    ((installed >= $(unit_started_at aurora-turn))) || return 0
    count=$(relay_allocations | comm -23 - <(probe_allocations | cut -d ' ' -f 1 | sort) | wc -l)
    if ((count > 0 && EPOCHSECONDS < installed + RESTART_DELAY_MAX_S)); then
        echo "coturn has been updated, but has allocations ($count), so its restart is postponed"
    else
        echo "Restarting coturn, which has been updated"
        unit_control try-restart aurora-turn
    fi
}
