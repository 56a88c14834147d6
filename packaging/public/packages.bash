# SPDX-License-Identifier: Apache-2.0
# packages.bash - installs missing Debian packages, and keeps their own services off
#
# Debian's coturn.service needs no password, and takes the node's STUN port. Disabling it is not
# enough, because the package's next update enables it again. So the services stay masked.

declare -A DEBIAN_CONFIGS=([coturn]=/etc/turnserver.conf [haproxy]=/etc/haproxy/haproxy.cfg)

service_is_masked() { [[ $(readlink "$UNITS/$1.service") == /dev/null ]]; }

# Succeeds if the package is installed, and nobody has changed what its service runs or reads.
service_is_unconfigured() { # PACKAGE
    local sums
    [[ ! -f $UNITS/$1.service ]] || return
    ! grep -qsE '^\s*(Exec|Environment)' "$UNITS/$1.service.d"/*.conf || return
    sums=$(dpkg-query -W -f '${Conffiles}\n' "$1" 2>/dev/null |
        awk -v a="${DEBIAN_CONFIGS[$1]}" -v b="/etc/default/$1" \
            '$1 == a || $1 == b { print $2 "  " $1 }') || return
    [[ $sums == *" ${DEBIAN_CONFIGS[$1]}"* ]] && md5sum -c --status <<<"$sums" 2>/dev/null
}

service_mask() { # PACKAGE
    systemctl -q disable "$1.service" 2>/dev/null || true
    systemctl -q mask "$1.service" 2>/dev/null || fail "cannot mask $1.service"
    ! systemctl -q is-active "$1.service" || systemctl -q stop "$1.service"
}

# For the packages that release 1.10.0 or the operator has installed.
packages_mask_unconfigured() {
    local each
    for each in "${!DEBIAN_CONFIGS[@]}"; do
        if ! service_is_masked "$each" && service_is_unconfigured "$each"; then
            service_mask "$each"
            echo "Stopped and masked Debian's $each.service, which had its default configuration."
        fi
    done
}

packages_print_masks() {
    local each
    for each in "${!DEBIAN_CONFIGS[@]}"; do
        ! service_is_masked "$each" ||
            warn "Debian's $each.service stays masked. To use it, edit ${DEBIAN_CONFIGS[$each]}," \
                "and then run: sudo systemctl unmask $each"
    done
}

# $STATE/masked exists while an installation is incomplete.
packages_finish_installation() {
    [[ -e $STATE/masked ]] || return 0
    DEBIAN_FRONTEND=noninteractive dpkg --configure -a >>"$STATE/apt.log" 2>&1 || true
    rm "$STATE/masked"
}

apt_get() { (umask 022 && DEBIAN_FRONTEND=noninteractive apt-get "$@") </dev/null 9>&-; }

# Prints the version of HAProxy that is installed, or else the one that would be, if any.
packages_haproxy_version() {
    if [[ -x /usr/sbin/haproxy ]]; then
        /usr/sbin/haproxy -v | sed -nE '1s/^HA-?Proxy version //p'
    elif command -v apt-get >/dev/null; then
        apt_get update >/dev/null 2>&1 || true
        apt-cache policy haproxy | sed -nE 's/^ *Candidate: ([0-9]+:)?//p'
    fi
}

packages_install() { # PACKAGE:PROGRAM...
    local each missing=() status=0
    packages_finish_installation
    for each; do
        [[ -x /usr/bin/${each#*:} || -x /usr/sbin/${each#*:} ]] || missing+=("${each%:*}")
    done
    ((${#missing[@]} > 0)) || return 0
    command -v apt-get >/dev/null || fail "install these packages, and try again: ${missing[*]}"
    echo "Installing ${missing[*]}"
    create_folders
    touch "$STATE/masked"
    for each in "${missing[@]}"; do
        [[ ! ${DEBIAN_CONFIGS[$each]-} || -f $UNITS/$each.service ]] || service_mask "$each"
    done
    {
        apt_get update || true # an unrelated repository may be broken
        apt_get -o DPkg::Lock::Timeout=600 install -y --no-install-recommends --no-upgrade \
            ca-certificates "${missing[@]}"
    } >"$STATE/apt.log" 2>&1 || status=$?
    packages_finish_installation
    ((status == 0)) ||
        fail "apt-get failed: $(grep -m 1 '^E:' "$STATE/apt.log"); see $STATE/apt.log"
}
