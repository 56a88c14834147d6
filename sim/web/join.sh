#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# join.sh - combines the page, its styles, its modules and the simulator into one file, which works
# without a node
#
# Usage: sim/web/join.sh > sim.html

set -eu
cd "$(dirname "$0")"

../../node/daemon/app/join.sh page.html | while IFS= read -r line; do
    case $line in
    *'name="release"'*)
        version=$(sed -n 's/^#define AURORA_VERSION "\(.*\)"/\1/p' ../../version.h)
        printf '  <meta name="release" content="%s">\n' "$version"
        ;;
    *'id="simulator"'*)
        printf '<script type="text/plain" id="simulator">'
        gzip -9n <simulator.wasm | base64 -w 0
        printf '</script>\n'
        ;;
    *) printf '%s\n' "$line" ;;
    esac
done
