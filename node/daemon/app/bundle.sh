#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# bundle.sh - combines an entry point's modules into the one file that nodes serve
#
# Usage: node/daemon/app/bundle.sh ESBUILD ENTRY OUTPUT
#
# A page then loads the client in one request, and never gets parts of two releases. Without
# esbuild, this prints a warning and leaves no OUTPUT.

set -eu
esbuild=$1 entry=$2 output=$3

rm -f "$output"
if ! command -v "$esbuild" >/dev/null; then
    echo "warning: $esbuild is missing, so nodes will serve ${entry##*/} as separate modules," \
        "which load more slowly. Install esbuild, and run make again." >&2
    exit 0
fi
# Programs may rely on the names of aurora.js's classes and functions, which cost 2 KB.
names=$([ "${entry##*/}" = aurora.js ] && echo true || echo false)
"$esbuild" "$entry" --bundle --format=esm --minify --keep-names="$names" --log-level=warning \
    >"$output.new"
# Minifying removes the modules' licence headers.
sed -i "1i /*! Aurora | $(grep -m 1 ^Copyright NOTICE) | SPDX-License-Identifier: Apache-2.0 */" \
    "$output.new"
# Recent versions of esbuild name each class in a static block, which Safari 15 cannot parse. A
# private static field does the same. With --target, esbuild would instead replace all private
# members with WeakMaps, which makes the client larger and slower.
sed -Ei 's/static\{([A-Za-z_$]+\(this,"[A-Za-z0-9_]+"\))\}/static#keptName=\1;/g' "$output.new"
mv "$output.new" "$output"
