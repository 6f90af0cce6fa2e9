#!/usr/bin/env bash
# Runs every fuzzer, two at a time, starting from the inputs in testdata/fuzz. FUZZ is the number of seconds for each
# main fuzzer (see below): one per kind of file or frame that a client or disk can corrupt. The others get a tenth of
# that, or are skipped with -main, since building them takes minutes. To fuzz one package for longer, run
# `FUZZ=600 test/fuzz.sh ./core/storage/log`. test/fuzz-corpus.sh saves the inputs that a long run finds.
set -euo pipefail
cd "$(dirname "$0")/.."
GO=${GO:-go}
FUZZ=${FUZZ:-60}
FUZZ=${FUZZ%s}
logs=$(mktemp -d)
trap 'rm -rf "$logs"' EXIT

only=
if [ "${1:-}" = -main ]; then only=main; shift; fi

# The main fuzzers cover frames, record batches, indexes, the write-ahead log and checkpoints. The other fuzzers in
# these packages read parts of the same inputs.
main=(
  "./protocol FuzzParseRequest"         # frames: header and body of every request
  "./protocol/record FuzzBatch"         # record batches
  "./core/storage/log FuzzIndex"                # offset and time index
  "./core/storage/log FuzzRecovery"             # a partition's log after a crash: arbitrary files
  "./core/storage/log FuzzDamage"               # a partition's log after a clean close: some bytes changed
  "./core/storage/wal/ring FuzzRing"            # both cases for the commit log and its checkpoint
  "./core/storage/wal/ring FuzzDamage"
  "./core/replication/partitiondirs FuzzDecodeCheckpoint" # the high watermark checkpoint
)
all=$logs/all jobs=$logs/jobs
grep -ro --include='*_test.go' '^func Fuzz[A-Za-z0-9]*' . | sed -E 's|/[^/]*:func | |' >"$all"
for fuzzer in "${main[@]}"; do
  grep -qx "$fuzzer" "$all" || { echo "$fuzzer no longer exists"; exit 1; }
done
while read -r package name; do
  if [ $# != 0 ] && [[ " $* " != *" $package "* ]]; then continue; fi
  if printf '%s\n' "${main[@]}" | grep -qx "$package $name"; then
    echo "$package $name $FUZZ"
  elif [ -z "$only" ]; then
    echo "$package $name $(((FUZZ + 9) / 10))"
  fi
done <"$all" >"$jobs"
[ -s "$jobs" ] || { echo "no fuzzer was found in $*"; exit 1; }

# one PACKAGE FUZZER SECONDS: runs a fuzzer, with its output in a separate file.
one() {
  local log=$logs/${1//\//_}.$2
  # The timeout catches a hung fuzzer, since go test has no timeout while fuzzing. By default an input that reaches
  # new code is minimized for up to 60 s, which would use up a short run without trying other inputs.
  if timeout --foreground $(($3 + 300)) env -C "$1" "$logs/${1//\//_}.test" -test.run '^$' -test.fuzz "^$2\$" -test.fuzztime "$3s" \
    -test.fuzzminimizetime 100x -test.parallel 1 -test.fuzzcachedir "$corpus/$1" >"$log" 2>&1; then
    printf 'ok    %s %s: %s\n' "$1" "$2" "$(grep -o 'execs: [0-9]*' "$log" | tail -1)"
    return
  fi
  local input
  input=$(sed -n 's/.*Failing input written to //p' "$log" | head -1)
  if [ -z "$input" ] && grep -q '^ *context deadline exceeded$' "$log" && ! grep -qE 'panic|_test\.go:[0-9]+|DATA RACE' "$log"; then
    # Go's fuzzing engine reports this at the end of -fuzztime if a worker does not answer in
    # time (golang.org/issue/56238): no input has failed.
    printf 'ok    %s %s: reached its time limit with no failing input\n' "$1" "$2"
    return
  fi
  sed 's/^/      /' "$log"
  printf 'FOUND %s %s\n' "$1" "$2"
  if [ -n "$input" ]; then
    printf '      repeat with: go test -run=%s/%s %s\n' "$2" "$(basename "$input")" "$1"
    local file
    file=$($GO list -f '{{.Dir}}' "$1")/$input
    printf '      the input, %s:\n' "$input"
    sed 's/^/      /' "$file"
  fi
  return 1
}
export -f one
corpus=$($GO env GOCACHE)/fuzz/$($GO list -m) # where go test keeps it
export GO logs corpus

# Compile first, so that a slow build is not taken for a hung fuzzer.
for package in $(cut -d' ' -f1 "$jobs" | sort -u); do
  "$GO" test -c -vet=off -ldflags=-w -fuzz . -o "$logs/${package//\//_}.test" "$package"
done

# Start the longest fuzzers first, so that none is left running alone at the end.
sort -rnk3 "$jobs" | xargs -P 2 -L 1 bash -c 'one "$@"' fuzz
