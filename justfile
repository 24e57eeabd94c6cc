# `just verify` never writes, `just fix` does. Plain cargo commands, for those without just.

# Everything that CI runs, on this machine: formatting, lints, links in comments, and tests.
verify:
    cargo fmt --all --check
    RUSTC_WORKSPACE_WRAPPER="$PWD/.ci/rustc" CLIPPY_ARGS=-Dwarnings cargo nextest run --workspace

# Formats, and applies what clippy is sure of.
fix:
    cargo clippy --workspace --all-targets --fix --allow-dirty --allow-staged
    cargo fmt --all

# All tests, or those whose name contains FILTER.
test FILTER="":
    cargo nextest run --workspace {{FILTER}}

# Journeys and measurements with ten times as much of everything, then a table of their figures.
journeys:
    #!/usr/bin/env bash
    # They are the tests whose files ask for a scale.
    modules=$(grep -lE '\b(scale|sized|sample)\(' tests/tests/*.rs | xargs -n 1 basename -s .rs | paste -sd '|')
    # Upgrades begin with the real last release.
    CAMPANILE_RELEASED=$(tests/scripts/last-release) || exit
    export CAMPANILE_RELEASED JOURNEY_SCALE=10 JOURNEY_FIGURES="$PWD/target/figures.md"
    mkdir -p target && printf '| figure | value |\n|---|---|\n' > "$JOURNEY_FIGURES"
    # In other packages: flipped bits, power cuts, simulations, weeks of logins, the packages for JavaScript, and large evidence.
    others="package(storage) | package(simulation) | package(bench) & test(/^corpus::/) | test(/^sdks::javascript/)"
    others="$others | package(node) & test(the_cost_of_a_package)"
    cargo nextest run --workspace --test-threads 1 -E "package(tests) & test(/(^|::)($modules)::/) | $others"
    ended=$?
    cat "$JOURNEY_FIGURES"
    exit $ended

# Mangled input for all parsers, and the property tests, with new seeds, for about MINUTES. It stops at the first failure, which prints its seed.
fuzz MINUTES="10":
    #!/usr/bin/env bash
    set -euo pipefail
    # A filter chooses the tests: `--lib` would also compile those of the simulated crates, which cannot be built.
    tests='(kind(lib) | kind(bin)) & test(mangled) | binary(model) | package(storage) & test(/^model::/)'
    # The other property tests are among the unit tests of these packages.
    tests="$tests | kind(lib) & (package(storage) | package(cluster) | package(security) | package(node))"
    cargo nextest run --workspace --no-run
    export CAMPANILE_CASES="${CAMPANILE_CASES:-200000}"
    end=$((SECONDS + 60 * {{MINUTES}}))
    while ((SECONDS < end)); do
        export CAMPANILE_SEED=$(($(od -An -N4 -tu4 /dev/urandom) + 1))
        export PROPTEST_RNG_SEED=$CAMPANILE_SEED
        echo "PROPTEST_RNG_SEED=$PROPTEST_RNG_SEED CAMPANILE_SEED=$CAMPANILE_SEED CAMPANILE_CASES=$CAMPANILE_CASES"
        cargo nextest run --workspace --status-level fail -E "$tests"
        node --test client/js/test/upload/mangled.test.js
    done

# Three real nodes on loopback and a chat page.
demo:
    cargo run -- demo

# Licences, sources, advisories, and each package in its one home (needs cargo-deny 0.20).
deny:
    cargo deny check
