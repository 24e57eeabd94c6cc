#!/usr/bin/env bash
# Publishes a release to registries on loopback. A machine without Rust or the checkout then installs it, chats, runs a load and upgrades.
# `just journeys release` starts this, as root. It builds the release, unless CAMPANILE_RELEASE_FILES names the files of release.sh.
set -eEuo pipefail

root=$(realpath "$(dirname "$0")/../..")
work=$root/target/tmp/published tools=$root/target/tools
if (($$ != 1)); then
    rm -rf "$work"
    mkdir -p "$work"
    if [ -n "${CAMPANILE_RELEASE_FILES:-}" ]; then
        cp -R "$CAMPANILE_RELEASE_FILES" "$work/release"
    else
        env -u RUSTC_WORKSPACE_WRAPPER "$root/node/deploy/release.sh" --no-pgo --to "$work/release"
    fi
    # In these namespaces there is only loopback, and all servers and mounts end with the script. No setting of the caller applies.
    exec unshare --net --pid --mount-proc --kill-child env -i HOME="$work" LANG=C.UTF-8 JOURNEY_FIGURES="${JOURNEY_FIGURES:-/dev/null}" \
        PATH="$(dirname "$(python3 -c 'import sys; print(sys.executable)')"):$PATH:/usr/sbin:/sbin" \
        "$0" "$root" "${CARGO_HOME:-$HOME/.cargo}" "${RUSTUP_HOME:-$HOME/.rustup}"
fi
hidden=("$@")
ip link set lo up
cd "$work"
trap 'echo "failed in ${FUNCNAME[*]:-main}: $BASH_COMMAND. The logs are in $work" >&2' ERR
trap 'exit 130' INT TERM

web=http://127.0.0.1:8000 npm=http://127.0.0.1:4873 pypi=http://127.0.0.1:8080 registry=127.0.0.1:5000
version=$(dpkg-deb --field release/campanile_*.deb Version | cut -d- -f1)

figure() { echo "| $1 | $2 |" | tee -a "$JOURNEY_FIGURES"; }

eventually() {
    local end=$((SECONDS + 180))
    until "$@" >/dev/null 2>&1; do
        ((SECONDS < end)) || { "$@"; return; }
        sleep 0.2
    done
}

# refused REASON COMMAND...
refused() {
    if "${@:2}" >refusal 2>&1; then echo "not refused: ${*:2}" >&2 && return 1; fi
    grep -F "$1" refusal || { cat refusal >&2 && return 1; }
}

sign() {
    (cd "$1" && rm -f SHA256SUMS* && sha256sum -- campanile* >../sums && mv ../sums SHA256SUMS)
    ssh-keygen -q -Y sign -f release.key -n campanile-release "$1/SHA256SUMS"
}

publish() { "$root/node/deploy/publish.sh" "$1" release.key.pub "${@:2}"; }

# Runs a line on the user's machine.
user() { chroot machine/whole env HOME=/mnt DEBIAN_FRONTEND=noninteractive bash -ec "cd; sudo() { \"\$@\"; }; set -o pipefail; $1"; }

start_registries() {
    mkdir web wheels
    python3 -m http.server --bind 127.0.0.1 --directory web 8000 &>web.log &
    "$tools/pypiserver/bin/pypi-server" run --host 127.0.0.1 --port 8080 --disable-fallback -a . -P . wheels &>pypi.log &
    echo '{storage: npm, uplinks: {}, packages: {"**": {access: $all, publish: $all}}, web: {enable: false}}' >verdaccio.yaml
    "$tools/verdaccio/node_modules/.bin/verdaccio" --config verdaccio.yaml --listen "$npm" &>npm.log &
    echo "{version: 0.1, storage: {filesystem: {rootdirectory: '$work/images'}}, http: {addr: '$registry'}}" >registry.yaml
    docker-registry serve registry.yaml &>registry.log &
    for address in $web $pypi $npm/-/ping http://$registry/v2/; do eventually curl --fail "$address"; done

    echo "${npm#http:}/:_authToken=any" >.npmrc
    export UV_PUBLISH_TOKEN=any
    ssh-keygen -q -t ed25519 -N '' -f release.key
    gpg --quiet --batch --passphrase '' --quick-generate-key apt@example.org ed25519 2>gpg.log
}

publish_twice() {
    local everywhere=(--files web/files --apt web/apt apt@example.org --npm "$npm" --pypi "$pypi" "$pypi/simple"
        --image "http://$registry/campanile" --chart "http://$registry/charts")
    sign release
    refused "a destination" publish release
    refused "is no address" publish release --npm ''
    refused "names no repository" publish release --image http://127.0.0.1
    cp -R release changed
    echo >>"changed/campanile-$version-manual.tar.gz"
    refused "differ from their signed list" publish changed "${everywhere[@]}"
    (cd changed && sha256sum -- campanile* >SHA256SUMS)
    refused "is not signed by" publish changed "${everywhere[@]}"
    [ -z "$(ls web)" ]

    touch release/unlisted.deb
    publish release "${everywhere[@]}"
    cp release/campanile_*.deb web/apt/planted.deb
    publish release "${everywhere[@]}" | tee again
    [[ $(<again) != *publishing* && $(<web/apt/Packages) != *planted* && $(grep -c ^Package: web/apt/Packages) == 2 ]]
    cp -R web/apt tampered
    echo >>tampered/Packages
    refused "is not signed by apt@" publish release --apt tampered apt@example.org
    [ -z "$(find web -name 'unlisted*')" ]
    sign changed
    refused "published with other content" publish changed --files web/files
}

# It has this machine's files, without Rust and the checkout, and forgets what it writes.
boot() {
    mkdir machine
    mount -t tmpfs none machine
    mkdir machine/{written,work,whole}
    mount -t overlay -o lowerdir=/,upperdir=machine/written,workdir=machine/work none machine/whole
    mount -t proc none machine/whole/proc
    mount --rbind /dev machine/whole/dev
    for dir in "${hidden[@]}" /mnt /run /var/lib/apt/lists /etc/apt/sources.list.d /etc/apt/apt.conf.d; do
        [ ! -d "machine/whole$dir" ] || mount -t tmpfs -o mode=755 none "machine/whole$dir"
    done
    user 'rm -f /etc/apt/sources.list; ! cargo --version 2>/dev/null'
}

# It has no systemd, so the node starts as the package then says. The journey `operations` has systemd.
start_node() {
    user 'setpriv --reuid campanile --regid campanile --init-groups campanile node start --config /etc/campanile/campanile.toml &
        echo $! >node.pid' &>>node.log
    eventually user 'campanile node health'
}

cluster=/var/lib/campanile/cluster
login="--url wss://127.0.0.1:7411 --ca $cluster/ca.pem --password-file password"
bob_reads() { user "{ timeout 2 campanile tail $login --user bob --last 5 || true; } | grep '$1'"; }

chat() {
    local begun=$SECONDS
    user "$(awk -v words="signed-by" '/^```$/ && index(text, words) { printf "%s", text; exit } { text = /^```/ ? "" : text $0 "\n" }' \
        "$root/docs/operate/install-debian.md" | sed "s|ADDRESS|$web/apt|; s/apt install/& --yes/")"
    start_node
    user "umask 077; echo a long password >password
        for name in alice bob; do campanile user add \$name <password; done
        campanile send $login --user alice --to bob 'Hello, Bob'"
    eventually bob_reads 'Hello, Bob'
    figure "from the published files to a first chat" "$((SECONDS - begun)) s"
    ((SECONDS - begun < 60))

    user 'campanile-bench group --spawn 3 --groups 5 --members 5 --rate 100 --duration 5s'
    figure "to the end of a load on three nodes" "$((SECONDS - begun)) s"
    ((SECONDS - begun < 300))
    user 'test -s /usr/share/campanile-bench/scenarios/office-day.toml
        for name in campanile campanile-bench; do grep -q "^==== tokio " /usr/share/doc/$name/THIRD-PARTY-LICENCES; done'
}

# The registries have only our packages, so the dependencies of the wheel come from the tests' tools, and those of `mcp` are left out.
use_client_packages() {
    local scope=@campanile wheel=campanile-server
    cp -R "$tools/wheels/python" machine/whole/mnt/wheels
    user "campanile app api-key create main --name shop --all-scopes --json | jq -r .key >api.key
        npm install --registry $npm --no-audit --legacy-peer-deps $scope/{server,chat,react}
        npm pack --silent --registry $npm $scope/mcp
        test -s node_modules/$scope/chat/LICENSE.third-party
        python3 -m venv venv
        venv/bin/pip --isolated install --quiet --disable-pip-version-check --index-url $pypi/simple --find-links wheels $wheel"
    cat >machine/whole/mnt/send.mjs <<'END'
import { Server } from "@campanile/server";
await new Server({ url: "https://127.0.0.1:7411", apiKey: process.env.KEY }).send({ user: "bob" }, "from Node");
END
    cat >machine/whole/mnt/send.py <<'END'
import os, campanile
campanile.Server("https://127.0.0.1:7411", os.environ["KEY"]).send({"user": "bob"}, "from Python")
END
    user "export KEY=\$(cat api.key) NODE_EXTRA_CA_CERTS=$cluster/ca.pem SSL_CERT_FILE=$cluster/ca.pem; node send.mjs; venv/bin/python send.py"
    eventually bob_reads 'from Node'
    eventually bob_reads 'from Python'
}

use_image_and_chart() {
    local buildah=(buildah --root "$work/containers" --runroot "$work/run" --storage-driver vfs) container
    container=$("${buildah[@]}" from --quiet --tls-verify=false "$registry/campanile:$version")
    "${buildah[@]}" run --isolation chroot "$container" campanile --version | grep -F "campanile $version"
    "$tools/release/bin/helm" template chat "oci://$registry/charts/campanile" --version "$version" --plain-http >chart.yaml
    grep -q 'kind: StatefulSet' chart.yaml
}

upgrade() {
    local later=${version%.*}.$((${version##*.} + 1))-1 name
    mkdir later
    for name in campanile campanile-bench; do
        dpkg-deb --raw-extract release/${name}_*.deb $name
        sed -i "s/^Version: .*/Version: $later/" $name/DEBIAN/control
        dpkg-deb -Znone --build $name later >/dev/null
    done
    sign later
    publish later --apt web/apt apt@example.org
    user "apt-get update --error-on=any; apt upgrade --yes
        for name in campanile campanile-bench; do [ \$(dpkg-query --show --showformat '\${Version}' \$name) = $later ]; done
        kill \$(cat node.pid)"
    eventually user '! campanile node health'
    eventually user '! grep -q "^State:.[^Z]" /proc/$(cat node.pid)/status'
    start_node
    eventually bob_reads 'Hello, Bob'
}

start_with_oldest_glibc() {
    local libraries=$tools/release/x86_64-conda-linux-gnu/sysroot/lib64 name
    for name in campanile campanile-bench; do
        tar -xf "web/files/$version/$name-$version"-linux-*.tar.gz
        "$libraries/ld-2.28.so" --inhibit-cache --library-path "$libraries:$tools/release/lib" "$name-$version"-linux-*/bin/$name --version |
            grep -F "$name $version ("
    done
}

for step in start_registries publish_twice boot chat use_client_packages use_image_and_chart upgrade start_with_oldest_glibc; do
    echo "== $step"
    $step
done
