#!/bin/sh
# Makes all that a release consists of: a Debian package, an archive and an SBOM of each program, a container image, the packages for npm
# and Python, the Helm chart, the manual as a site, and a signed list of their SHA-256 sums. The same commit and profile, built on the
# same system, give the same files in any directory.
#
#   release.sh [--sign KEY] [--to DIR] [--no-image] [--no-pgo | --profile FILE | PROGRAM]
#
# KEY is a private SSH key: `ssh-keygen -t ed25519 -f release.key` makes one. DIR is target/release-files. Without PROGRAM it builds one
# with pgo.sh, and adds the profile to the files. --profile builds with the profile of a release, to reproduce that release.
# --no-pgo takes Cargo's profile `release` instead. With PROGRAM, it takes the campanile-bench beside it. It needs `tests/setup release`.
set -eu

here=$(cd "$(dirname "$0")" && pwd)
root=$(cd "$here/../.." && pwd)
target=${CARGO_TARGET_DIR:-$root/target}
tools=$root/target/tools
to=$target/release-files
key=
image=yes
pgo=yes
profile=
# That of RHEL 8, and of the sysroot in tests/tools/conda-release.txt.
oldest_glibc=2.28

fail() {
    echo "error: $1" >&2
    exit 1
}

while [ $# -gt 0 ]; do
    case $1 in
        --sign) key=${2:?names a private SSH key} && shift 2 ;;
        --to) to=${2:?names a directory} && shift 2 ;;
        --profile) profile=${2:?names the profile of a release} && shift 2 ;;
        --no-image) image= && shift ;;
        --no-pgo) pgo= && shift ;;
        -*) fail "there is no option $1; next: read the first lines of $0" ;;
        *) break ;;
    esac
done
[ -z "$key" ] || [ -r "$key" ] || fail "there is no key $key; next: ssh-keygen -t ed25519 -f $key"
[ -z "$profile" ] || [ $# -eq 0 ] || fail "a program that is built already has no use for a profile; next: name only one of them"
[ -z "$profile" ] || [ -n "$pgo" ] || fail "--no-pgo has no use for a profile; next: name only one of them"
[ -z "$profile" ] || [ -f "$profile" ] || fail "there is no profile $profile; next: leave out --profile, which makes a new one"
"$root/tests/setup" --check release

# Everything in the files has the time of the commit, and one thread compresses, as the number of threads would show.
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git -C "$root" log -1 --format=%ct)}
export SOURCE_DATE_EPOCH DPKG_DEB_THREADS_MAX=1 LC_ALL=C TZ=UTC
umask 022

work=$(mktemp -d)
kit_licences=$root/client/chat/LICENSE.third-party
trap 'rm -rf "$work" "$kit_licences"' EXIT
files=$work/files
mkdir "$files"
version=$(sed -n 's/^version = "\(.*\)"$/\1/p' "$root/Cargo.toml")
machine=$(uname -m)

# pack FOLDER [FILE]: makes the archive of a folder in $work.
pack() {
    tar -C "$work" --sort=name --mtime="@$SOURCE_DATE_EPOCH" --owner=0 --group=0 --numeric-owner --format=gnu -cf "$work/archive.tar" "$1"
    gzip -9nc "$work/archive.tar" >"$files/${2:-$1.tar.gz}"
}

# What needs no program comes first, so that a fault such as a broken link shows before hours of compiling.
"$here/site/build.js" "$work/campanile-$version-manual" >/dev/null
cp "$root/LICENSE" "$work/campanile-$version-manual/"
pack "campanile-$version-manual"

cp -R "$here/helm" "$work/campanile"
cp "$root/LICENSE" "$work/campanile/"
pack campanile "campanile-$version-chart.tgz"

# The kit has the list of emoji built in. Our other packages contain only our own code.
cp "$here/contents/emoji.txt" "$kit_licences"
(cd "$root/client" && npm pack --workspaces --loglevel warn --pack-destination "$files" >/dev/null)
rm "$kit_licences"
PYTHONPATH=$(echo "$tools"/wheels/release/*.whl) python3 -m flit_core.wheel --outdir "$files" "$root/client/python" >/dev/null

built=
if [ $# -eq 0 ]; then
    [ "$machine" = x86_64 ] || fail "the sysroot is for x86_64; next: cargo build --release, and name target/release/campanile"
    export CAMPANILE_SYSROOT="$tools/release/x86_64-conda-linux-gnu/sysroot"
    # Both builds name the same commit.
    CAMPANILE_COMMIT=$(git -C "$root" describe --always --dirty --exclude '*')
    export CAMPANILE_COMMIT
    [ -z "$key" ] || [ "$CAMPANILE_COMMIT" = "${CAMPANILE_COMMIT%-dirty}" ] || fail "the checkout has changes; next: commit them"
    "$here/compile.sh" release '' --package campanile --package bench
    built=$(realpath "$target/$(rustc -vV | sed -n 's/^host: //p')/release")
    set -- "$built/campanile"
fi
program=$(realpath "$1")
bench=$(dirname "$program")/campanile-bench
if [ -n "$built" ] && [ -n "$pgo" ]; then
    CAMPANILE_BENCH=$bench "$here/pgo.sh" ${profile:+"$profile"} >&2
    cp "${profile:-$target/pgo/campanile.profdata}" "$files/campanile-$version-linux-$machine.profdata"
    program=$(realpath "$target/dist/campanile")
fi

# package NAME PROGRAM: makes its Debian package, archive and SBOM.
package() {
    [ "$("$2" --version | cut -d' ' -f2)" = "$version" ] || fail "$2 is not version $version, as this checkout is; next: build it again"
    glibc=$(readelf -V "$2" | grep -o 'GLIBC_[0-9.]*' | cut -d_ -f2 | sort -V | tail -1)
    if ! printf '%s\n' "$glibc" $oldest_glibc | sort --version-sort --check=quiet; then
        [ -z "$built" ] || fail "$2 needs glibc $glibc; next: objdump -T shows for which symbols"
        echo "$2 needs glibc $glibc: without PROGRAM, $0 builds one for $oldest_glibc" >&2
    fi
    "$here/debian/build.sh" "$2" "$files" >/dev/null
    "$here/contents/list.sh" sbom "$1" >"$files/$1-$version-linux-$machine.cdx.json"

    # The archive has what the package has, for /usr/local.
    name=$1-$version-linux-$machine
    dpkg-deb --extract "$files/$1"_*.deb "$work/package"
    mv "$work/package/usr" "$work/$name"
    rm "$work/$name/share/doc/$1/changelog.Debian.gz"
    cp "$root/LICENSE" "$work/$name/share/doc/$1/"
    find "$work/$name" -path '*/lib/systemd/*' -type f -exec sed -i 's|/usr/bin/campanile|/usr/local/bin/campanile|' {} +
    pack "$name"
}
package campanile "$program"
if [ -x "$bench" ]; then package campanile-bench "$bench"; else echo "there is no $bench: the release lacks the load tester" >&2; fi

if [ -n "$image" ]; then
    tag=localhost/campanile:$version
    "$here/container/build.sh" "$program" "$tag" "$work/image.tar" >/dev/null
    gzip -9nc "$work/image.tar" >"$files/campanile-$version-image-$machine.tar.gz"
fi

(cd "$files" && sha256sum -- *.* >"$work/sums" && mv "$work/sums" SHA256SUMS)
if [ -n "$key" ]; then
    ssh-keygen -q -Y sign -f "$key" -n campanile-release "$files/SHA256SUMS"
else
    echo "the list is not signed: --sign KEY signs it" >&2
fi
mkdir -p "$to"
install -m 644 "$files"/* "$to/"
echo "$to:"
cat "$files/SHA256SUMS"
