#!/bin/sh
# Installs the program from a git address, as docs/operate/install.md says, into a directory of its own. Then alice writes to bob with it.
#
#   try-install.sh [--to DIR] [OPTION...]
#
# DIR keeps the program. The options are those of `cargo install`: `--debug` is quicker, `--rev` names a commit.
set -eu

root=$(cd "$(dirname "$0")/../.." && pwd)
work=$(mktemp -d)
node=
trap '[ -z "$node" ] || kill "$node"; wait; rm -rf "$work"' EXIT
to=$work
if [ "${1:-}" = --to ]; then
    to=$(realpath -m "${2:?names a directory}")
    shift 2
fi

cd "$work"
cargo install --force --git "file://$root" --root "$to" "$@" campanile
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
