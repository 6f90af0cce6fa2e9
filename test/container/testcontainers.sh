#!/usr/bin/env bash
# test/container/testcontainers.sh [lint] installs the Testcontainers modules for Java and Python below bin/. With lint,
# it then checks the programs that use them, with the tools that test/compat/lint.sh has installed.
set -euo pipefail
cd "$(dirname "$0")/../.."
programs=test/container/testdata/testcontainers into=$PWD/bin/testcontainers

mkdir -p "$into"
exec 9>"$into/lock" && flock 9 # the linters and the tests may start at once
if ! cmp -s $programs/java/pom.xml "$into/pom.xml"; then
  rm -rf "$into/jars"
  mvn -q -B -f $programs/java/pom.xml dependency:copy-dependencies -DoutputDirectory="$into/jars"
  cp $programs/java/pom.xml "$into"
fi
if ! cmp -s $programs/python/requirements.txt "$into/requirements.txt"; then
  python3 -m venv "$into/python"
  "$into/python/bin/python" -m pip install -q --disable-pip-version-check --no-compile -r $programs/python/requirements.txt
  cp $programs/python/requirements.txt "$into"
fi

if [ "${1-}" = lint ]; then
  tools=bin/python-lint
  $tools/bin/python -m ruff check --no-cache --line-length 120 --select E,F,I,B,UP,ANN $programs/python
  $tools/bin/python -m mypy --strict --python-executable "$into/python/bin/python" --cache-dir "$into/mypy" $programs/python
  javac -Xlint:all,-path,-try,-classfile -proc:none -Werror -cp "$into/jars/*" -d bin/java-lint $programs/java/RoundTrip.java
fi
