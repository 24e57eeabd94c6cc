#!/bin/sh
# Prints the third-party licences or the CycloneDX SBOM of a program, from the crates that it links on this kind of machine.
# Cargo.lock would also name test tools, macros and the crates of other systems.
#
#   list.sh licences|sbom campanile|campanile-bench
set -eu

here=$(cd "$(dirname "$0")" && pwd)
export LC_ALL=C

fail() {
    echo "error: $1" >&2
    exit 1
}

case ${1:-}:${2:-} in
    licences:campanile | sbom:campanile) package=campanile ;;
    licences:campanile-bench | sbom:campanile-bench) package=bench ;;
    *) fail "these are not its arguments; next: read the first lines of $0" ;;
esac
command -v jq >/dev/null || fail "there is no jq; next, on Debian or Ubuntu: apt install jq"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

cd "$here/../../.."
# A release builds both programs together, so a feature that one of them asks for can add a crate to the other.
cargo tree --quiet --locked --package campanile --package bench --edges normal,no-proc-macro --prefix depth >"$work/tree"
cargo metadata --quiet --locked --format-version 1 --filter-platform "$(rustc -vV | sed -n 's/^host: //p')" >"$work/metadata"
jq --arg package $package --rawfile tree "$work/tree" --from-file "$here/crates.jq" "$work/metadata" >"$work/crates"

if [ "$1" = sbom ]; then
    jq --arg program "$2" '
        def component: {type: "library", "bom-ref": .id, name, version, licenses: [{expression: (.license | gsub(" */ *"; " OR "))}]}
            + if .source then {purl: "pkg:cargo/\(.name)@\(.version | @uri)"} else {} end;
        {bomFormat: "CycloneDX", specVersion: "1.5", version: 1,
         metadata: {component: (.[0] | component + {type: "application", name: $program})},
         components: (.[1:] | map(component)), dependencies: map({ref: .id, dependsOn: .uses})}' "$work/crates"
    exit
fi

# For code that comes without a licence file.
mit() { printf '\nCopyright (c) %s\n\n' "$1" && cat "$here/MIT.txt"; }

printf '%s contains the following software of others.\n\n' "$2"
cat "$here/emoji.txt"
printf '\n==== The Rust standard library (MIT OR Apache-2.0)\n'
mit "The Rust Project Contributors"
jq -r '.[] | select(.source) | [.name, .version, .license, (.manifest_path | rtrimstr("/Cargo.toml")),
    if .authors == [] then "the authors of \(.name)" else .authors | join(", ") end] | join("|")' "$work/crates" >"$work/lines"
while IFS='|' read -r name version licence dir authors; do
    printf '\n==== %s %s (%s)\n' "$name" "$version" "$licence"
    # The folders of a crate have the licences of the code that it has taken in, such as a C library.
    find "$dir" -type f -regextype posix-extended -iregex '.*/((un)?licen[cs]e|copying|copyright|notice)[^/]*' \
        ! -name '*.rs' ! -name '*.toml' -printf '%P\n' | sort >"$work/found"
    while read -r file; do
        printf '\n---- %s\n\n' "$file" && cat "$dir/$file"
    done <"$work/found"
    [ ! -s "$work/found" ] || continue
    case $licence in
        MIT | "MIT OR "* | *" OR MIT" | MIT/* | */MIT) mit "$authors" ;;
        *) fail "$name has no licence file, and does not offer the MIT licence; next: add its licence to $0" ;;
    esac
done <"$work/lines"
