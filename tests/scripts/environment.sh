# shellcheck shell=bash
# Prepares a shell in the checkout's root for running tests.

for program in cargo cc; do
    if ! command -v $program >/dev/null; then
        echo "$program is missing. The tests need Rust (https://rustup.rs) and a C compiler." >&2
        exit 1
    fi
done

target=$(realpath -m "${CARGO_TARGET_DIR:-target}")
export PATH=$PWD/target/tools/bin:$PATH:/usr/sbin:/sbin
# The stack of a test's error would push its message out of the end of the output. Panics keep theirs.
export RUST_LIB_BACKTRACE=0
# With huge pages, rustc's allocator causes fewer page faults.
export MALLOC_CONF=thp:always,metadata_thp:always _RJEM_MALLOC_CONF=thp:always,metadata_thp:always
# Each stage leaves the logs of its nodes here, for a day.
export TEST_LOGS=$target/test-logs
mkdir -p "$target/tmp" "$TEST_LOGS"
find "$TEST_LOGS" -mindepth 1 -maxdepth 1 -mtime +0 -exec rm -rf {} +
# Some tests open more connections than the usual soft limit allows.
ulimit -n "$(ulimit -Hn)"

# This also fails if the one that is there is older than .config/nextest.toml allows.
if ! cargo-nextest nextest show-config version >/dev/null 2>&1; then
    echo "Building the test runner, cargo-nextest, into target/tools." >&2
    TMPDIR=$target/tmp cargo install --locked --debug --root target/tools cargo-nextest@0.9.143
fi
