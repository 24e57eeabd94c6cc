#!/bin/sh
# Publishes the files of release.sh at the addresses that it is given, and nowhere else. It takes only the files of the signed list.
# It can be repeated: it skips what is published already, and stops if an address has other content under the same version.
#
#   publish.sh DIR PUBLIC_KEY DESTINATION...
#
#   --files DIRECTORY              all files, in DIRECTORY/VERSION
#   --apt DIRECTORY GPG_KEY        an apt repository, signed with this key of your keyring
#   --npm URL                      the packages for JavaScript
#   --pypi UPLOAD_URL INDEX_URL    the wheel
#   --image URL                    the image, such as https://registry.example.org/chat/campanile
#   --chart URL                    the Helm chart, below an address such as https://registry.example.org/charts
#
# It needs `tests/setup release`. docs/internals/release.md says where it finds the credentials.
set -eu
umask 022

PATH=$PATH:$(cd "$(dirname "$0")/../.." && pwd)/target/tools/release/bin

fail() {
    echo "error: $1" >&2
    exit 1
}

# An empty or partial address would make a tool fall back on its own default.
url() {
    case $1 in
        https://?* | http://?*) echo "${1%/}" ;;
        *) fail "'$1' is no address; next: begin it with https://" ;;
    esac
}

# registry URL PATH_PATTERN: container tools look at Docker Hub for a name without a domain or port, or without a path.
registry() {
    address=$(url "$1") || exit 1
    echo "$address" | grep -E "^https?://(localhost|[^/]*[.:][^/]*)$2" ||
        fail "'$1' names no repository of a registry; next: write it as https://registry.example.org/chat/campanile"
}

[ $# -gt 2 ] || fail "a directory, a public key and a destination are needed; next: read the first lines of $0"
from=$1 key=$2
shift 2
files='' apt='' npm='' pypi='' image='' chart=''
while [ $# -gt 0 ]; do
    case $1 in
        --files) files=$(realpath -m "${2:?names a directory}") && shift 2 ;;
        --apt) apt=$(realpath -m "${2:?names a directory}") && apt_key=${3:?names a GPG key} && shift 3 ;;
        --npm) npm=$(url "${2:-}") && shift 2 ;;
        --pypi) pypi=$(url "${2:-}") && index=$(url "${3:-}") && pypi=$2 && shift 3 ;;
        --image) image=$(registry "${2:-}" /.) && shift 2 ;;
        --chart) chart=$(registry "${2:-}" '(/|$)') && shift 2 ;;
        *) fail "there is no option $1; next: read the first lines of $0" ;;
    esac || exit 1
done

[ -z "$apt" ] || gpg --list-secret-keys "$apt_key" >/dev/null

# Copies are checked and published, so that no file can change in between.
work=$(realpath "$(mktemp -d)")
trap 'rm -rf "$work"' EXIT
mkdir "$work/files"
cp "$from/SHA256SUMS" "$from/SHA256SUMS.sig" "$work/files/" || fail "$from has no signed list; next: release.sh --sign KEY"
echo "campanile $(cat "$key")" >"$work/signers"
ssh-keygen -q -Y verify -f "$work/signers" -I campanile -n campanile-release -s "$work/files/SHA256SUMS.sig" <"$work/files/SHA256SUMS" ||
    fail "the list in $from is not signed by $key"
while read -r _ file; do cp "$from/$file" "$work/files/"; done <"$work/files/SHA256SUMS"
cd "$work/files"
sha256sum --check --quiet --strict SHA256SUMS || fail "the files in $from differ from their signed list"
version=$(dpkg-deb --field campanile_*.deb Version)
version=${version%-*}
[ -z "$image" ] || [ -f "$(echo ./*-image-*)" ] || fail "this release has no image; next: leave out --image"

# is_new NAME OUR_SUM PUBLISHED_SUM
is_new() {
    [ -z "$3" ] || [ "$2" = "$3" ] || fail "$1 is published with other content; next: release a new version"
    if [ -z "$3" ]; then echo "publishing $1"; else echo "already published: $1" && return 1; fi
}

sum() { [ ! -e "$1" ] || sha256sum <"$1" | cut -d' ' -f1; }

# copy DIRECTORY FILE...: an interrupted copy leaves no partial file under the real name.
copy() {
    dir=$1 && shift
    mkdir -p "$dir"
    for file; do
        is_new "$dir/$file" "$(sum "$file")" "$(sum "$dir/$file")" || continue
        install -m 644 "$file" "$dir/.partial"
        mv "$dir/.partial" "$dir/$file"
    done
}

is_plain() { case $1 in http://*) echo true ;; *) echo false ;; esac }
verifies() { case $1 in http://*) echo false ;; *) echo true ;; esac }

# digest URL FIELD: prints a sum in the manifest of this version, or nothing if the registry has none.
digest() {
    if skopeo inspect --raw --tls-verify="$(verifies "$1")" "docker://${1#*://}:$version" >"$work/manifest" 2>"$work/error"; then
        jq -r "$2.digest | ltrimstr(\"sha256:\")" "$work/manifest"
    else
        absent='unknown|not found' repository=${1#*://}
        # Some registries deny access to a repository that does not exist yet, also after a login.
        ! skopeo login --get-login "${repository%%/*}" >/dev/null 2>&1 || absent="$absent|denied"
        grep -qiE "$absent" "$work/error" || fail "$(cat "$work/error")"
    fi
}

[ -z "$files" ] || copy "$files/$version" [[:alnum:]]*

if [ -n "$npm" ]; then
    for file in ./*-"$version".tgz; do
        name=$(tar -xOf "$file" package/package.json | jq -r .name)
        # A registry for the scope in .npmrc would win over --registry.
        set -- --registry "$npm/" "--${name%/*}:registry=$npm/" --no-update-notifier --loglevel warn
        published=$(npm view "$@" --prefer-online "$name@$version" dist.shasum 2>/dev/null || true)
        if is_new "$name" "$(sha1sum <"$file" | cut -d' ' -f1)" "$published"; then npm publish "$@" --access public "$file"; fi
    done
fi

# It compares the sums by itself.
[ -z "$pypi" ] || uv publish --no-config --publish-url "$pypi" --check-url "$index/" ./*.whl

if [ -n "$image" ]; then
    gzip -dc ./*-image-*.tar.gz >"$work/image.tar"
    published=$(digest "$image" .config)
    if is_new "$image" "$(tar -xOf "$work/image.tar" manifest.json | jq -r '.[0].Config | rtrimstr(".json")')" "$published"; then
        # The policy is about signatures inside registries. This file is checked above.
        skopeo --insecure-policy copy --quiet --dest-tls-verify="$(verifies "$image")" \
            "docker-archive:$work/image.tar" "docker://${image#*://}:$version"
    fi
fi

if [ -n "$chart" ]; then
    file=$(echo ./*-chart.tgz)
    name=$(helm show chart "$file" | sed -n 's/^name: //p')
    published=$(digest "$chart/$name" '.layers[0]')
    if is_new "$chart/$name" "$(sum "$file")" "$published"; then
        helm push --plain-http="$(is_plain "$chart")" "$file" "oci://${chart#*://}"
    fi
fi

# It comes last, because machines upgrade from it by themselves. Earlier versions stay.
if [ -n "$apt" ]; then
    copy "$apt" campanile*.deb
    mkdir "$work/index"
    : >"$work/index/Packages"
    # Only what this key has signed before is signed again, not whatever is in the directory.
    if [ -e "$apt/InRelease" ]; then
        gpg --export "$apt_key" >"$work/apt.gpg"
        cp "$apt/Packages" "$work/index/"
        gpgv --quiet --keyring "$work/apt.gpg" --output - "$apt/InRelease" 2>/dev/null >"$work/signed" || : >"$work/signed"
        grep -qF "$(sum "$work/index/Packages")" "$work/signed" ||
            fail "the index in $apt is not signed by $apt_key; next: remove InRelease, and publish each version again"
    fi
    for file in ./campanile*.deb; do
        grep -qxF "Filename: $file" "$work/index/Packages" || apt-ftparchive packages "$file" >>"$work/index/Packages"
    done
    apt-ftparchive release "$work/index" >"$work/Release"
    gpg --local-user "$apt_key" --digest-algo SHA256 --output "$work/index/InRelease" --clearsign "$work/Release"
    gpg --armor --export "$apt_key" >"$work/index/campanile.asc"
    install -m 644 "$work/index/campanile.asc" "$work/index/Packages" "$work/index/InRelease" "$apt/"
fi
