# `just verify` never writes, `just fix` does. Plain cargo commands, for those without just.

# Formatting, lints, links in comments, the core of the tests, and the long tests.
verify: lint
    tests/run
    tests/run long

# The same without the tests. It generates no code, and leaves the build of the program and the tests as it is.
lint:
    cargo fmt --all --check
    RUSTC_WORKSPACE_WRAPPER="$PWD/.ci/rustc" cargo check --workspace --lib --bins --tests --examples
    RUSTC_WORKSPACE_WRAPPER="$PWD/.ci/rustc" cargo check --workspace --test outside --test journeys
    cd client/phone && cargo fmt --check && cargo clippy --all-targets -- -Dwarnings

# The tests of one package, and those of the source text.
quick CRATE:
    cargo nextest run --package {{CRATE}} --package tidy --package shared-features

# Formats, and applies what clippy is sure of.
fix:
    cargo clippy --workspace --all-targets --fix --allow-dirty --allow-staged
    cargo fmt --all
    cd client/phone && cargo clippy --all-targets --fix --allow-dirty --allow-staged && cargo fmt

# Writes every generated file. Needs `tests/setup clients`.
generate:
    tests/generate

# The core of the tests, or all core and long tests whose name contains FILTER.
test FILTER="":
    tests/run core {{FILTER}}

# The tests of real nodes whose name contains FILTER. It builds only them and the program, within the shared build.
test-nodes FILTER:
    cargo build --workspace --bin campanile --test core
    tests/run core --test core {{FILTER}}

# One part of the loads, long stories and bounds on time, with its figures. Without PART, it lists the parts.
journeys PART="":
    tests/journeys {{PART}}

# Mangled input for all parsers, and the property tests, with new seeds, for about MINUTES. It stops at the first failure, which prints its seed.
fuzz MINUTES="10":
    #!/usr/bin/env bash
    set -euo pipefail
    # A filter chooses the tests: `--lib` would also compile those of the simulated crates, which cannot be built.
    properties=$(git grep -l 'proptest! {' '*.rs' | xargs sed -n '/proptest! {/,/^}/s/^ *fn \([a-z0-9_]*\)(.*/\1/p')
    tests="test(/mangled[^:]*$/) | test(/(^|::)($(paste -sd '|' - <<<"$properties"))$/)"
    phone() { (export RUSTC_WORKSPACE_WRAPPER=$PWD/.ci/rustc; cd client/phone && cargo test --locked --quiet --tests "$@"); }
    phone --no-run
    cargo nextest run --workspace --no-run
    export CAMPANILE_CASES="${CAMPANILE_CASES:-50000}"
    end=$((SECONDS + 60 * {{MINUTES}}))
    while ((SECONDS < end)); do
        export CAMPANILE_SEED=$(($(od -An -N4 -tu4 /dev/urandom) + 1))
        export PROPTEST_RNG_SEED=$CAMPANILE_SEED
        echo "PROPTEST_RNG_SEED=$PROPTEST_RNG_SEED CAMPANILE_SEED=$CAMPANILE_SEED CAMPANILE_CASES=$CAMPANILE_CASES"
        cargo nextest run --workspace --status-level fail -E "$tests"
        phone mangled
        node --test --test-name-pattern='^a mangled' client/{js/test/upload,chat/test,node/test}/mangled.test.js
        python3 client/python/tests/test_mangled.py
    done

# The manual with a sidebar and a search, in target/site. Needs Node and micromamba.
site:
    tests/setup site
    node/deploy/site/build.js

# Three real nodes on loopback and a chat page.
demo:
    cargo run -- demo

# The direct dependencies that have newer versions. `cargo update` takes those marked "Updating".
outdated:
    #!/usr/bin/env bash
    set -euo pipefail
    for manifest in Cargo.toml client/phone/Cargo.toml; do
        echo "$manifest"
        direct=$(cargo tree --manifest-path $manifest --workspace --depth 1 --no-dedupe --prefix none | awk 'NF {print " " $1 " " $2 " "}')
        newer=$(cargo update --manifest-path $manifest --dry-run --verbose --color never 2>&1) || { echo "$newer" >&2; exit 1; }
        grep -F "$direct" <<<"$newer" || echo "   All are up to date."
    done

# Licences, sources, advisories, and each package in its one home (needs cargo-deny 0.20).
deny:
    cargo deny check
    cd client/phone && cargo deny check
