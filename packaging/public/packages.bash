# SPDX-License-Identifier: Apache-2.0
# packages.bash - installs missing Debian packages, without starting their own services
#
# Debian would start coturn at once, without authentication. So the services of new packages are
# masked during the installation, and then disabled. $STATE/masked lists them meanwhile.

packages_release() {
    local unit
    [[ -e $STATE/masked ]] || return 0
    DEBIAN_FRONTEND=noninteractive dpkg --configure -a >>"$STATE/apt.log" 2>&1 || true
    while read -r unit; do
        systemctl -q unmask "$unit"
        systemctl -q disable "$unit" 2>/dev/null || true
    done <"$STATE/masked"
    rm "$STATE/masked"
}

packages_install() { # PACKAGE:PROGRAM...
    local each missing=() status=0
    packages_release
    for each; do
        [[ -x /usr/bin/${each#*:} || -x /usr/sbin/${each#*:} ]] || missing+=("${each%:*}")
    done
    ((${#missing[@]} > 0)) || return 0
    command -v apt-get >/dev/null || fail "install these packages, and try again: ${missing[*]}"
    echo "Installing ${missing[*]}"
    create_folders
    touch "$STATE/masked"
    for each in "${missing[@]}"; do
        if [[ $each =~ ^(haproxy|coturn)$ && ! -e $UNITS/$each.service ]]; then
            echo "$each.service" >>"$STATE/masked"
            systemctl -q mask "$each.service" 2>/dev/null
        fi
    done
    (
        umask 022
        apt-get update || true # an unrelated repository may be broken
        DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout=600 install -y \
            --no-install-recommends --no-upgrade ca-certificates "${missing[@]}"
    ) >"$STATE/apt.log" 2>&1 </dev/null 9>&- || status=$?
    packages_release
    ((status == 0)) ||
        fail "apt-get failed: $(grep -m 1 '^E:' "$STATE/apt.log"); see $STATE/apt.log"
}
