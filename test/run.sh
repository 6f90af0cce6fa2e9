#!/usr/bin/env bash
# Runs tests by tier or stage; see test/run.sh -help and docs/testing.md.
set -euo pipefail
cd "$(dirname "$0")/.."
PATH=$("${GO:-go}" env GOROOT)/bin:$PATH
PATH=$PATH:$PWD/bin/containerd/usr/bin:$PWD/bin/containerd/usr/sbin                # filled by test/install.sh
PATH=$PATH:$PWD/bin/helm/bin:$PWD/bin/python-kubernetes/bin:$PWD/bin/kubernetes/bin # and so are these
export CARGO_TARGET_DIR=${CARGO_TARGET_DIR:-$PWD/bin/cargo}                         # Rust dependencies compile once
export GORACE=${GORACE:-atexit_sleep_ms=0}                                          # the default is a second for each process
export QUORATE_BINARY=$PWD/bin/quorate
export QUORATE_JAVA_CLIENT=$PWD/test/compat/java/target/dependency
build_flags=$(make -s --no-print-directory env)
eval "$build_flags"

go build -buildvcs=false -o bin/stages ./test/stages
exec bin/stages "$@"
