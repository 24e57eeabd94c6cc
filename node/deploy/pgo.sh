#!/bin/sh
# Builds the fastest program, target/dist/campanile, with profile-guided optimisation: the program is built with counters, runs some
# loads, and is built again with the profile of these runs. The same profile gives the same program in any directory.
#
#   pgo.sh [PROFILE]      without PROFILE it makes one first: target/pgo/campanile.profdata
#
# Needs LLVM's tools for the compiler's version: rustup component add llvm-tools
# CAMPANILE_BENCH names a campanile-bench that is built already. compile.sh reads CAMPANILE_SYSROOT.
set -eu

root=$(cd "$(dirname "$0")/../.." && pwd)
target=${CARGO_TARGET_DIR:-$root/target}

fail() {
    echo "error: $1" >&2
    exit 1
}

[ $# -eq 0 ] || [ -f "$1" ] || fail "there is no profile $1; next: run $0 without arguments, which makes one"
mkdir -p "$target/pgo" "$target/dist"
# Nodes and the compiler run in directories of their own.
target=$(realpath "$target")
profile=$(realpath "${1:-$target/pgo/campanile.profdata}")

cd "$root"
machine=$(rustc -vV | sed -n 's/^host: //p')
tools=$(rustc --print sysroot)/lib/rustlib/$machine/bin
[ -x "$tools/llvm-profdata" ] || fail "there is no llvm-profdata; next: rustup component add llvm-tools"
program=$target/$machine/dist/campanile

# A profile finds functions by their symbols, which depend on Cargo's profile and features. So both builds must differ in FLAGS alone.
build() {
    node/deploy/compile.sh dist "$1" --package campanile
}

make_profile() {
    [ -n "${CAMPANILE_BENCH:-}" ] || cargo build --locked --release --package bench
    # Link-time optimisation changes no count and takes long.
    build "'-Cprofile-generate=$target/pgo', '-Clto=off', '-Clinker-plugin-lto=no'"
    rm -f "$target"/pgo/*.profraw
    # Code that never runs is optimised for size, so these loads cover everything that is done often.
    while read -r load; do
        echo "load: $load"
        # A load may miss a time limit, because counting is slow. Its counts are useful anyway.
        # shellcheck disable=SC2086 # words
        CAMPANILE_BIN=$program "${CAMPANILE_BENCH:-$target/release/campanile-bench}" $load </dev/null >"$target/pgo/load.log" 2>&1 ||
            tail -n 5 "$target/pgo/load.log" >&2
    done <<'END'
group --spawn 3 --groups 50 --members 10 --senders 2 --window 4 --no-tls --duration 15s
group --spawn 3 --groups 50 --members 2 --senders 2 --window 16 --duration 10s
private --spawn 3 --pairs 500 --window 1 --no-tls --duration 20s
group --spawn 3 --groups 5 --members 200 --senders 4 --window 4 --duration 5s
group --spawn 9 --groups 50 --members 10 --senders 2 --window 16 --no-tls --duration 10s
mixed --spawn 3 --duration 10s
people --copies 1 --messages 2000 --erasures 2 --renewals 1 --accounts 1000 --passwords 20
END
    # A node writes its counts when it ends.
    ls "$target"/pgo/*.profraw >/dev/null 2>&1 || fail "no load ran to its end"
    "$tools/llvm-profdata" merge --output="$profile" "$target"/pgo/*.profraw
}

# The compiler is silent about a profile whose symbols are those of another build.
check_profile_fits() {
    "$tools/llvm-nm" --just-symbol-name "$program" | grep 'chat5state' >"$target/pgo/symbols" || true
    "$tools/llvm-profdata" show --all-functions "$profile" | grep -qFf "$target/pgo/symbols" ||
        fail "the profile is of another compiler or version; next: run $0 without arguments, which makes a new one"
}

[ $# -gt 0 ] || make_profile
build "'-Cprofile-use=$profile'"
check_profile_fits
# Unlike cp, it does not write through the hard link that Cargo may have put there.
install "$program" "$target/dist/campanile"
echo "$target/dist/campanile"
