#!/usr/bin/env bash
# Copies the inputs in Go's fuzz cache that add coverage to testdata/fuzz, smallest first. Existing inputs are kept.
# Run it after a long fuzzing session:
#
#   FUZZ=600 test/fuzz.sh ./core/storage/log && test/fuzz-corpus.sh ./core/storage/log
#
# The fuzzing engine decides: with GODEBUG=fuzzdebug=1 it reports the new coverage of each seed input.
# Inputs above 8 KiB are skipped.
set -euo pipefail
export LC_ALL=C
cd "$(dirname "$0")/.."
GO=${GO:-go}
CACHE=${CACHE:-$($GO env GOCACHE)/fuzz}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

packages=("$@")
if [ ${#packages[@]} = 0 ]; then
  mapfile -t packages < <(grep -rl --include='*_test.go' '^func Fuzz' . | xargs -n1 dirname | sort -u)
fi

# begin FUZZER CACHE INPUTS: prints the engine's report on that many seed inputs: those in the code, in testdata and in
# the cache, in name order.
begin() {
  GODEBUG=fuzzdebug=1 "$work/test" -test.run '^$' -test.fuzz "^$1\$" -test.fuzztime "$3x" -test.parallel 1 -test.fuzzcachedir "$2" 2>&1
}

# count FUZZER CACHE: prints the number of seed inputs.
count() { begin "$1" "$2" 1 | sed -n 's|.*coverage: 0/\([0-9]*\) completed.*|\1|p'; }

for package in "${packages[@]}"; do
  read -r dir path < <($GO list -f '{{.Dir}} {{.ImportPath}}' "$package")
  $GO test -c -fuzz=Fuzz -o "$work/test" "$package"
  cd "$dir"
  for fuzzer in $(grep -ho '^func Fuzz[A-Za-z0-9]*' ./*_test.go | cut -c6-); do
    cache=$work/$fuzzer
    mkdir -p "$cache/$fuzzer"
    find "$CACHE/$path/$fuzzer" -type f -size -17 -printf '%s %p\n' 2>/dev/null | while read -r size input; do
      [ -e "testdata/fuzz/$fuzzer/${input##*/}" ] || cp "$input" "$cache/$fuzzer/$(printf %05d "$size")-${input##*/}"
    done
    ls "$cache/$fuzzer" >"$work/inputs"
    found=$(wc -l <"$work/inputs")
    all=$(count "$fuzzer" "$cache")
    if [ "$all" != $(($(count "$fuzzer" "$work/none") + found)) ]; then
      echo "$package $fuzzer: the cache has inputs in a format that the fuzzer no longer accepts: run go clean -fuzzcache" >&2
      exit 1
    fi
    begin "$fuzzer" "$cache" "$all" | sed -n 's|.*initial input,.* new bits: \([0-9]*\),.*|\1|p' | tail -n "$found" | paste - "$work/inputs" >"$work/bits"
    new=0
    while read -r bits input; do
      if [ -n "$input" ] && [ "$bits" != 0 ]; then
        mkdir -p "testdata/fuzz/$fuzzer"
        cp "$cache/$fuzzer/$input" "testdata/fuzz/$fuzzer/${input#*-}"
        new=$((new + 1))
      fi
    done <"$work/bits"
    echo "$package $fuzzer: $new of $found are kept"
  done
  cd - >/dev/null
done
