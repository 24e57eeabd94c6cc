#!/bin/sh
# Installs the program from a git address, as docs/operate/install.md says, into a directory of its own. Then alice writes to bob with it.
#
#   try-install.sh [--to DIR] [--git] [OPTION...]
#
# DIR keeps the program. --git tries `cargo install --git` instead of a clone and `--path`.
# The options are those of `cargo install`: `--debug` is quicker, `--rev` names a commit.
set -eu

root=$(cd "$(dirname "$0")/../.." && pwd)
work=$(mktemp -d)
node=
trap '[ -z "$node" ] || kill "$node"; wait; rm -rf "$work"' EXIT
to=$work
rev=HEAD
git=
left=$#
while [ "$left" -gt 0 ]; do
    case $1 in
        --to) to=$(realpath -m "${2:?names a directory}") && shift && left=$((left - 1)) ;;
        --rev | --tag | --branch) rev=${2:?names a commit} && shift && left=$((left - 1)) ;;
        --git) git=yes ;;
        --locked) ;;
        *) set -- "$@" "$1" ;;
    esac
    shift && left=$((left - 1))
done
rev=$(git -C "$root" rev-parse --verify "$rev^{commit}")
CAMPANILE_COMMIT=$(git -C "$root" rev-parse --short "$rev")
export CAMPANILE_COMMIT

cd "$work"
if [ -n "$git" ]; then
    cargo install --force --locked --git "file://$root" --rev "$rev" --root "$to" "$@" campanile \
        --config "build.rustflags = ['--cfg', 'poly1305_backend=\"soft\"', '-C', 'force-frame-pointers=yes']" \
        --config 'env.AWS_LC_SYS_NO_JITTER_ENTROPY = "1"'
else
    git clone --quiet --no-checkout "file://$root" campanile
    git -C campanile checkout --quiet --detach "$rev"
    cargo install --force --locked --path campanile/node --root "$to" "$@"
    rm -rf campanile
fi
PATH=$to/bin:$PATH

port=$((20000 + $$ % 400 * 20))
campanile cluster init --dir chat --nodes 1 --port $port >/dev/null
campanile node start --config chat/node-1/campanile.toml >ready 2>log &
node=$!
until grep -q '^ready ' ready; do
    kill -0 $node 2>/dev/null || { node= && cat log >&2 && exit 1; }
    sleep 0.2
done
login="--url wss://127.0.0.1:$((port + 11)) --ca chat/ca.pem --app-key chat/apps/main.key"
echo a long password | campanile user add --config chat/node-1/campanile.toml bob >/dev/null
# shellcheck disable=SC2086
campanile send $login --user alice --to bob 'Hello, Bob'
# shellcheck disable=SC2086
timeout 3 campanile tail $login --user bob --last 1 2>/dev/null | grep 'Hello, Bob'
