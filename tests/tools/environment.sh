# shellcheck shell=bash
# The environment of tests with Node and Python: they use what tests/setup has fetched, and ask no registry.
export PATH=$PATH:/usr/sbin:/sbin PYTHON=$PWD/target/tools/python/bin/python
export npm_config_offline=true npm_config_update_notifier=false npm_config_cache=$PWD/target/caches/npm
export RUFF_CACHE_DIR=$PWD/target/caches/ruff MYPY_CACHE_DIR=$PWD/target/caches/mypy
