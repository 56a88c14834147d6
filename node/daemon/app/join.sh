#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# join.sh - prints a page as a single file that contains its styles and its modules
#
# Usage: node/daemon/app/join.sh PAGE.html
#
# All modules become one script without their imports, so no two may declare the same name. A
# browser would report that as an error.

set -eu
cd "$(dirname "$1")"

modules=
# Adds a module to $modules, after those that it imports.
add() {
    case " $modules " in *" $1 "*) return ;; esac
    for import in $(sed -n "s/^.*from '\\(.*\\)';\$/\\1/p" "$1"); do
        add "$(realpath --relative-to=. "$(dirname "$1")/$import")"
    done
    modules="$modules $1"
}

# Prints a file without the comments that have lines of their own.
code_of() {
    awk '/^ *\/\// { next }
         /^ *\/\*/ && (!/\*\// || /\*\/$/) { is_comment = 1 }
         !is_comment && !/^$/
         /\*\/$/ { is_comment = 0 }' "$1"
}

joined() {
    for module in $modules; do
        code_of "$module" | awk '/^import / { skips = 1 } !skips { sub(/^export /, ""); print }
                                 skips && /;$/ { skips = 0 }'
    done
}

while IFS= read -r line; do
    file=${line#*\"*\"*\"}
    file=${file%%\"*}
    case $line in
    *'<link rel="stylesheet"'*)
        [ -n "${style-}" ] || printf '<style>\n'
        style=begun
        code_of "$file"
        ;;
    *'</head>'*) printf '</style>\n</head>\n' ;;
    *'<script type="module" src='*)
        add "$file"
        printf '<script type="module">\n'
        joined
        printf '</script>\n'
        ;;
    *) printf '%s\n' "$line" ;;
    esac
done <"$(basename "$1")"
