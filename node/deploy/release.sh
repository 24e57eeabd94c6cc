#!/bin/sh
# Makes all that a release consists of: a Debian package, a container image, an archive for other systems, the manual as a site, and a
# signed list of their SHA-256 sums. The same commit and profile, built on the same system, give the same files in any directory.
#
#   release.sh [--sign KEY] [--to DIR] [--no-image] [--profile FILE | PROGRAM]
#
# KEY is a private SSH key: `ssh-keygen -t ed25519 -f release.key` makes one. DIR is target/release-files. Without PROGRAM it builds one
# with pgo.sh, and adds the profile to the files. --profile builds with the profile of a release, to reproduce that release.
# The site needs `tests/setup site`.
set -eu

here=$(cd "$(dirname "$0")" && pwd)
root=$(cd "$here/../.." && pwd)
target=${CARGO_TARGET_DIR:-$root/target}
to=$target/release-files
key=
image=yes
profile=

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
        -*) fail "there is no option $1; next: read the first lines of $0" ;;
        *) break ;;
    esac
done
[ -z "$key" ] || [ -r "$key" ] || fail "there is no key $key; next: ssh-keygen -t ed25519 -f $key"
[ -z "$profile" ] || [ $# -eq 0 ] || fail "a program that is built already has no use for a profile; next: name only one of them"

# Everything in the files has the time of the commit, and one thread compresses, as the number of threads would show.
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git -C "$root" log -1 --format=%ct)}
export SOURCE_DATE_EPOCH DPKG_DEB_THREADS_MAX=1 LC_ALL=C TZ=UTC
umask 022

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
files=$work/files
mkdir "$files"

# Makes the archive of a folder in $work.
pack() {
    tar -C "$work" --sort=name --mtime="@$SOURCE_DATE_EPOCH" --owner=0 --group=0 --numeric-owner --format=gnu -cf "$work/archive.tar" "$1"
    gzip -9nc "$work/archive.tar" >"$files/$1.tar.gz"
}

# The site comes first, so that a broken link shows before hours of compiling.
"$here/site/build.js" "$work/site" >/dev/null

if [ $# -eq 0 ]; then
    "$here/pgo.sh" ${profile:+"$profile"} >&2
    profile=${profile:-$target/pgo/campanile.profdata}
    set -- "$target/dist/campanile"
fi
program=$(realpath "$1")
version=$("$program" --version | cut -d' ' -f2)
machine=$(uname -m)

"$here/debian/build.sh" "$program" "$files" >/dev/null
deb=$(echo "$files"/*.deb)

# The archive has what the package has, for /usr/local.
name=campanile-$version-linux-$machine
dpkg-deb --extract "$deb" "$work/package"
mv "$work/package/usr" "$work/$name"
rm -r "$work/$name/share/doc/campanile/changelog.Debian.gz"
cp "$root/LICENSE" "$work/$name/share/doc/campanile/"
find "$work/$name/lib/systemd" -type f -exec sed -i 's|/usr/bin/campanile|/usr/local/bin/campanile|' {} +
pack "$name"

mv "$work/site" "$work/campanile-$version-manual"
pack "campanile-$version-manual"

if [ -n "$image" ]; then
    tag=localhost/campanile:$version
    "$here/container/build.sh" "$program" "$tag" "$work/image.tar" >/dev/null
    gzip -9nc "$work/image.tar" >"$files/campanile-$version-image-$machine.tar.gz"
fi
[ -z "$profile" ] || cp "$profile" "$files/$name.profdata"

(cd "$files" && sha256sum -- *.* >"$work/sums" && mv "$work/sums" SHA256SUMS)
if [ -n "$key" ]; then
    ssh-keygen -q -Y sign -f "$key" -n campanile-release "$files/SHA256SUMS"
else
    echo "the list is not signed: --sign KEY signs it" >&2
fi
mkdir -p "$to"
cp "$files"/* "$to/"
echo "$to:"
cat "$files/SHA256SUMS"
