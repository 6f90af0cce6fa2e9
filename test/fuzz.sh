#!/usr/bin/env bash
# Every fuzzer there is, beginning with the inputs that were kept (testdata/fuzz), two
# at a time. FUZZ is how many seconds each kind of file or frame gets that clients or a
# disk may damage (main, below); each other fuzzer gets a tenth of it, or nothing with -main:
# to build them takes minutes.
# `FUZZ=600 test/fuzz.sh ./core/log` for more of less; test/fuzz-corpus.sh keeps what a
# long run has found.
set -euo pipefail
cd "$(dirname "$0")/.."
GO=${GO:-go}
FUZZ=${FUZZ:-60}
FUZZ=${FUZZ%s}
logs=$(mktemp -d)
trap 'rm -rf "$logs"' EXIT

only=
if [ "${1:-}" = -main ]; then only=main; shift; fi

# Those for frames, record batches, indexes, the write-ahead log and checkpoints. What the
# others of these packages read is a part of the same.
main=(
  "./protocol FuzzParseRequest"         # frames: header and body of every request
  "./protocol/record FuzzBatch"         # record batches
  "./core/log FuzzIndex"                # offset and time index
  "./core/log FuzzRecovery"             # a partition's log after a crash: any files
  "./core/log FuzzDamage"               # and after a clean end: some bytes are others
  "./core/wal/ring FuzzRing"            # the same of the commit log, with its checkpoint
  "./core/wal/ring FuzzDamage"
  "./core/replica FuzzDecodeCheckpoint" # the checkpoint of high watermarks
)
all=$logs/all jobs=$logs/jobs
grep -ro --include='*_test.go' '^func Fuzz[A-Za-z0-9]*' . | sed -E 's|/[^/]*:func | |' >"$all"
for fuzzer in "${main[@]}"; do
  grep -qx "$fuzzer" "$all" || { echo "$fuzzer is not there any more"; exit 1; }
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

# one PACKAGE FUZZER SECONDS: what it says goes to a file of its own.
one() {
  local log=$logs/${1//\//_}.$2
  # The limit is for a fuzzer that hangs; go test has none of its own while it fuzzes. An
  # input that reaches new code is made smaller for up to 60 s unless told otherwise: all of
  # a short share, and no other input is tried meanwhile.
  if timeout $(($3 + 300)) "$GO" test -run '^$' -fuzz "^$2\$" -fuzztime "$3s" -fuzzminimizetime 100x -parallel 1 "$1" >"$log" 2>&1; then
    printf 'ok    %s %s: %s\n' "$1" "$2" "$(grep -o 'execs: [0-9]*' "$log" | tail -1)"
    return
  fi
  local input
  input=$(sed -n 's/.*Failing input written to //p' "$log" | head -1)
  if [ -z "$input" ] && grep -q '^ *context deadline exceeded$' "$log" && ! grep -qE 'panic|_test\.go:[0-9]+|DATA RACE' "$log"; then
    # Go's fuzzing engine says so at the end of -fuzztime if a worker does not answer in
    # time (golang.org/issue/56238): no input has failed.
    printf 'ok    %s %s: ended by its time, no input has failed\n' "$1" "$2"
    return
  fi
  sed 's/^/      /' "$log"
  printf 'FOUND %s %s\n' "$1" "$2"
  if [ -n "$input" ]; then
    printf '      again with: go test -run=%s/%s %s\n' "$2" "$(basename "$input")" "$1"
    local file
    file=$($GO list -f '{{.Dir}}' "$1")/$input
    printf '      the input, %s:\n' "$input"
    sed 's/^/      /' "$file"
  fi
  return 1
}
export -f one
export GO logs

# The longest first, or one of them would be left to run alone.
sort -rnk3 "$jobs" | xargs -P 2 -L 1 bash -c 'one "$@"' fuzz
