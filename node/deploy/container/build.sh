#!/bin/sh
# Makes an image of a program that was built on this machine, for machines of its kind. Needs buildah, podman or docker, and no
# registry. Cargo and jq list the licences.
#
#   build.sh [PROGRAM [IMAGE [ARCHIVE]]]      target/release/campanile, localhost/campanile, and a file for `docker load`
#
# CONTAINER_TOOL names the tool, if it is not to be the first one that is here.
set -eu

program=${1:-target/release/campanile}
image=${2:-localhost/campanile}
here=$(cd "$(dirname "$0")" && pwd)
# As in Containerfile.
user=10001

fail() {
    echo "error: $1" >&2
    exit 1
}

[ -x "$program" ] || fail "there is no program $program; next: cargo build --release --package campanile"
tool=${CONTAINER_TOOL:-}
for known in buildah podman docker; do
    [ -n "$tool" ] || ! command -v "$known" >/dev/null || tool=$known
done
[ -n "$tool" ] || fail "buildah, podman or docker is needed"
command -v "$tool" >/dev/null || fail "there is no $tool here"

# The same program gives the same image.
built=${SOURCE_DATE_EPOCH:-$(date -r "$program" +%s)}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
root=$work/root
mkdir -p "$root/usr/bin" "$root/etc/ssl/certs" "$root/usr/share/doc/campanile"

# What debuggers read is a large part of it.
strip --strip-debug -o "$root/usr/bin/campanile" "$program" 2>/dev/null || {
    echo "strip is missing or failed: the image is larger than it must be" >&2
    cp "$program" "$root/usr/bin/campanile"
}
chmod 755 "$root/usr/bin/campanile"

# The loader and the libraries, where the loader looks for them.
libraries=$(ldd "$program" | grep -o '/[^ ]*') || fail "$program is not a program of this machine's kind: build the image on one that is"
for library in $libraries; do
    mkdir -p "$root$(dirname "$library")"
    cp -L "$library" "$root$library"
done

# Whom mail and webhooks are trusted for ([notify] ca).
for bundle in /etc/ssl/certs/ca-certificates.crt /etc/pki/tls/certs/ca-bundle.crt /etc/ssl/cert.pem; do
    [ -e "$root/etc/ssl/certs/ca-certificates.crt" ] || [ ! -e "$bundle" ] || cp -L "$bundle" "$root/etc/ssl/certs/ca-certificates.crt"
done
[ -e "$root/etc/ssl/certs/ca-certificates.crt" ] || echo "no certificates of public authorities here: [notify] needs a ca of its own" >&2

echo "campanile:x:$user:$user::/var/lib/campanile:/sbin/nologin" >"$root/etc/passwd"
echo "campanile:x:$user:" >"$root/etc/group"
echo "hosts: files dns" >"$root/etc/nsswitch.conf"
for licence in "$here/../../../LICENSE" /usr/share/doc/libc6/copyright; do
    [ ! -e "$licence" ] || cp -L "$licence" "$root/usr/share/doc/campanile/$(basename "$licence")"
done
"$here/../contents/list.sh" licences campanile >"$root/usr/share/doc/campanile/THIRD-PARTY-LICENCES"
# The other files that come from this system, and the texts that their notices refer to.
for licence in doc/libgcc-s1/copyright doc/ca-certificates/copyright common-licenses; do
    [ ! -e "/usr/share/$licence" ] || (cd /usr/share && cp -RL --parents "$licence" "$root/usr/share/")
done
# Messages and alerts name pages of the manual.
cp -R "$here/../../../docs" "$root/usr/share/doc/campanile/docs"
chmod -R u=rwX,go=rX "$root/usr/share/doc/campanile/docs"

# A node's volume, and where `cluster init` finds those of all nodes.
own=$work/own
mkdir -p "$own/var/lib/campanile" "$own/cluster"
for node in 1 2 3 4 5 6 7; do mkdir "$own/cluster/node-$node"; done
chmod -R u=rwX,go= "$own/var/lib/campanile" "$own/cluster"

chmod -R go+rX "$root"
context=$work/context
mkdir "$context"
cp "$here/Containerfile" "$context/"
tar -C "$root" --sort=name --mtime="@$built" --owner=0 --group=0 --numeric-owner -cf "$context/root.tar" .
tar -C "$own" --sort=name --mtime="@$built" --owner=$user --group=$user --numeric-owner -rf "$context/root.tar" var/lib/campanile cluster

# Only Docker's format has health checks.
case $(basename "$tool") in
    docker) "$tool" build --quiet --tag "$image" --file "$context/Containerfile" "$context" ;;
    buildah) "$tool" build --quiet --format docker --isolation chroot --timestamp "$built" --tag "$image" "$context" ;;
    *) "$tool" build --quiet --format docker --timestamp "$built" --tag "$image" "$context" ;;
esac
if [ -n "${3:-}" ]; then
    case $(basename "$tool") in
        buildah) "$tool" push --quiet "$image" "docker-archive:$work/saved.tar:$image" ;;
        *) "$tool" save --output "$work/saved.tar" "$image" ;;
    esac
    # The image's settings name the container that built it, by a random id. The file has them without that id.
    saved=$work/saved
    mkdir "$saved"
    tar -C "$saved" -xf "$work/saved.tar"
    settings=$(sed -E 's/.*"Config":"([^"]*)".*/\1/' "$saved/manifest.json")
    layers=$(sed -E 's/.*"Layers":\[([^]]*)\].*/\1/; s/[",]/ /g' "$saved/manifest.json")
    sed -E 's/"(container|Hostname)":"[0-9a-f]*"/"\1":""/g' "$saved/$settings" >"$work/settings"
    named=$(sha256sum <"$work/settings" | cut -d' ' -f1).json
    mv "$work/settings" "$saved/$named"
    sed -i "s|$settings|$named|" "$saved/manifest.json"
    # shellcheck disable=SC2086
    tar -C "$saved" --mtime="@$built" --owner=0 --group=0 --numeric-owner --mode=0444 -cf "$3" manifest.json "$named" $layers
fi
echo "$image"
