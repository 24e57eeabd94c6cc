#!/bin/sh
# Compiles programs for other machines into target/MACHINE/PROFILE. They name their commit, and no path of this machine.
#
#   compile.sh PROFILE FLAGS OPTION...      FLAGS are more flags of rustc, as items of a TOML list. The options are those of `cargo build`
#
# CAMPANILE_SYSROOT names the headers and libraries of an older glibc, which the programs then start with.
set -eu

root=$(cd "$(dirname "$0")/../.." && pwd)
registry=${CARGO_HOME:-$HOME/.cargo}
profile=$1 flags=$2
shift 2

# Cargo would take them instead of the flags below.
if [ -n "${RUSTFLAGS:-}" ]; then
    echo "error: RUSTFLAGS is set; next: unset RUSTFLAGS, .cargo/config.toml has what is needed" >&2
    exit 1
fi

cd "$root"
c_flags="-ffile-prefix-map=$root=campanile -ffile-prefix-map=$registry=cargo"
flags="'--remap-path-prefix=$root=campanile', '--remap-path-prefix=$registry=cargo', $flags"
if [ -n "${CAMPANILE_SYSROOT:-}" ]; then
    # With --sysroot alone, Debian's gcc still finds the system's own libc and start files first.
    for flag in "--sysroot=$CAMPANILE_SYSROOT" "-B$CAMPANILE_SYSROOT/usr/lib64"; do
        c_flags="$c_flags $flag"
        flags="'-Clink-arg=$flag', $flags"
    done
    # This system's libgcc_s asks for a newer glibc. A system with an older one has a libgcc_s that fits it.
    flags="'-Clink-arg=-Wl,--allow-shlib-undefined', $flags"
fi

CAMPANILE_COMMIT=${CAMPANILE_COMMIT:-$(git describe --always --dirty --exclude '*' 2>/dev/null || true)}
export CAMPANILE_COMMIT CFLAGS="${CFLAGS:-} $c_flags" CXXFLAGS="${CXXFLAGS:-} $c_flags"
# The flags join those of .cargo/config.toml, and with --target they do not concern build scripts.
exec cargo build --locked --profile "$profile" --target "$(rustc -vV | sed -n 's/^host: //p')" --config "build.rustflags=[$flags]" "$@"
