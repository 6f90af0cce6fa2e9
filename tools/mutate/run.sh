#!/usr/bin/env bash
# Mutation testing: gremlins changes one operator at a time in a copy of the tree and runs
# the package's tests. Each argument is a package, or a package and some of its files:
#
#   tools/mutate/run.sh core/metadata core/controller:elect.go,lost_disk.go
#
# The run fails if a package's tests catch less than SCORE percent of the mutants they cover.
set -euo pipefail
cd "$(dirname "$0")/../.."
[ $# != 0 ] || { echo "usage: $0 PACKAGE[:FILE,...]..." >&2; exit 2; }
gremlins=$("${GO:-go}" tool -modfile=tools/mutate/go.mod -n gremlins)
SCORE=${SCORE:-90}
report=$(mktemp)
trap 'rm -f "$report"' EXIT

# A mutant may allocate in an endless loop. In KiB; macOS does not support the limit.
if [ "$(uname)" = Linux ]; then ulimit -S -d $((3 << 20)); fi
# A mutant may also spin. Gremlins' timeout grows with the machine's load and ends only
# "go test", not the test binary, so the kernel limits each process's CPU time.
ulimit -t "${CPU_SECONDS:-60}"
# Gremlins derives its timeout from a first test run, which must not come from the test
# cache. GODEBUG is part of the cache key, and unknown settings are ignored.
export GODEBUG=${GODEBUG:+$GODEBUG,}mutationrun=$$

status=0
for target in "$@"; do
  IFS=: read -r package files <<<"$target"
  for file in "" ${files//,/ }; do
    [ -e "$package/$file" ] || { echo "$package/$file does not exist" >&2; exit 2; }
  done
  exclude=(--exclude-files /) # subpackages
  for path in "$package"/*.go; do
    if [ -n "$files" ] && [[ ",$files," != *",${path##*/},"* ]]; then
      exclude+=(--exclude-files "^${path##*/}\$")
    fi
  done
  echo "== $target"
  "$gremlins" unleash --workers "${WORKERS:-1}" --timeout-coefficient "${PATIENCE:-10}" "${exclude[@]}" "./$package" | tee "$report"
  if ! awk -v want="$SCORE" '/^Test efficacy:/ { ok = $3 + 0 >= want } END { exit !ok }' "$report"; then
    echo "$target: the tests catch less than $SCORE % of the mutants; see the lines marked LIVED" >&2
    status=1
  fi
done
exit $status
