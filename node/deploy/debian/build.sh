#!/bin/sh
# Makes the Debian package of campanile or campanile-bench, for machines of this one's kind. Needs Cargo, jq and binutils.
#
#   build.sh [PROGRAM [PACKAGE]]      builds campanile if none is named; PACKAGE is a file, or a directory: target/debian
set -eu

here=$(cd "$(dirname "$0")" && pwd)
root=$(cd "$here/../../.." && pwd)
target=${CARGO_TARGET_DIR:-$root/target}

fail() {
    echo "error: $1" >&2
    exit 1
}

for tool in dpkg-deb strip readelf jq; do
    command -v "$tool" >/dev/null || fail "there is no $tool; next, on Debian or Ubuntu: apt install binutils jq"
done
# Cargo reads .cargo/config.toml only from where it runs.
[ $# -gt 0 ] || (cd "$root" && CAMPANILE_COMMIT=$(git describe --always --dirty --exclude '*' 2>/dev/null || true) \
    cargo build --locked --package campanile --release)
program=${1:-$target/release/campanile}
package=${2:-$target/debian}
[ -x "$program" ] || fail "there is no program $program; next: cargo build --release --package campanile"
program=$(realpath "$program")
[ $# -gt 1 ] || mkdir -p "$package"

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
tree=$work/tree
name=$("$program" --version | cut -d' ' -f1)
doc=usr/share/doc/$name

# put MODE FILE PLACE
put() {
    install -D -m "$1" "$2" "$tree/$3"
}

put 755 "$program" "usr/bin/$name"
strip --strip-unneeded --remove-section=.comment --remove-section=.note "$tree/usr/bin/$name"
put 644 "$here/copyright" "$doc/copyright"
"$here/../contents/list.sh" licences "$name" >"$tree/$doc/THIRD-PARTY-LICENCES"

add_server_files() {
    for unit in "$here"/*.service "$here"/*.timer; do put 644 "$unit" "usr/lib/systemd/system/$(basename "$unit")"; done
    mkdir -p "$tree/var/backups/campanile"
    put 755 "$here/../copy-with-rclone" usr/share/campanile/copy-with-rclone
    # Messages and alerts name pages of the manual.
    cp -R "$root/docs" "$tree/$doc/docs"
    for file in prometheus/prometheus.yml prometheus/alerts.yml grafana coturn; do
        mkdir -p "$tree/usr/share/campanile/$(dirname "$file")"
        cp -R "$here/../$file" "$tree/usr/share/campanile/$file"
    done

    # The program knows its manual and its completions.
    mkdir -p "$tree/usr/share/man/man1"
    "$program" manual "$tree/usr/share/man/man1" >/dev/null
    for place in bash:bash-completion/completions/campanile zsh:zsh/vendor-completions/_campanile \
        fish:fish/vendor_completions.d/campanile.fish; do
        "$program" completions "${place%%:*}" >"$work/completions"
        put 644 "$work/completions" "usr/share/${place#*:}"
    done
    gzip -9n "$tree"/usr/share/man/man1/*
    for script in postinst prerm postrm; do put 755 "$here/$script" "DEBIAN/$script"; done
}

if [ "$name" = campanile ]; then
    control=$here/control depends='adduser, '
    add_server_files
else
    control=$here/control-bench depends=
    put 644 "$root/bench/README.md" "$doc/README.md"
    for file in "$root"/bench/scenarios/*; do put 644 "$file" "usr/share/$name/scenarios/$(basename "$file")"; done
fi

version=$("$program" --version | cut -d' ' -f2)
maintainer=$(sed -n 's/^Maintainer: //p' "$here/control")
when=${SOURCE_DATE_EPOCH:-$(git -C "$root" log -1 --format=%ct 2>/dev/null || date +%s)}
put 644 "$root/CHANGELOG.md" "$doc/changelog"
cat >"$tree/$doc/changelog.Debian" <<END
$name ($version-1) stable; urgency=medium

  * Release $version: see changelog.gz.

 -- $maintainer  $(LC_ALL=C date -u -R -d "@$when")
END
gzip -9n "$tree/$doc/changelog" "$tree/$doc/changelog.Debian"

# dpkg-shlibdeps takes ten seconds to find out the same.
for library in $(readelf -d "$tree/usr/bin/$name" | sed -n 's/.*(NEEDED).*\[\(.*\)\]/\1/p'); do
    case $library in
        libc.so.* | libm.so.* | ld-linux*.so.* | libgcc_s.so.*) ;;
        # Before glibc 2.34, these parts of libc were libraries of their own.
        libpthread.so.* | libdl.so.* | librt.so.* | libutil.so.*) ;;
        *) fail "the program needs $library: name its package here" ;;
    esac
done
libc=$(readelf -V "$tree/usr/bin/$name" | grep -o 'GLIBC_[0-9.]*' | sort -uV | tail -1)
mkdir -p "$tree/DEBIAN"
(cd "$tree" && find usr -type f -exec md5sum {} + | LC_ALL=C sort -k 2) >"$tree/DEBIAN/md5sums"
{
    echo "Version: $version-1"
    echo "Architecture: $(dpkg --print-architecture)"
    # In KiB, and not in blocks, which depend on the file system.
    echo "Installed-Size: $(find "$tree/usr" -type f -printf '%s\n' | awk '{ sum += int(($1 + 1023) / 1024) } END { print sum }')"
    echo "Depends: ${depends}libc6 (>= ${libc#GLIBC_}), libgcc-s1"
    echo "Maintainer: $maintainer"
    grep -v '^Maintainer: ' "$control"
} >"$tree/DEBIAN/control"
chmod -R u=rwX,go=rX "$tree"
[ "$name" != campanile ] || chmod 700 "$tree/var/backups/campanile"
find "$tree" -exec touch -h -d "@$when" {} +
SOURCE_DATE_EPOCH=$when dpkg-deb --root-owner-group --build "$tree" "$package"
