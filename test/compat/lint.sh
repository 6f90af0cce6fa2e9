#!/usr/bin/env bash
# Lints and type-checks the programs that drive the Python and Java clients, the Python examples and the scripts
# of the manual. The tools are installed below bin/ on first use. QUORATE_JAVA_CLIENT names the folder with Kafka's jars.
set -euo pipefail
cd "$(dirname "$0")/../.."

venv=bin/python-lint script="plugins/examples/lines tools/docs test/compat/testdata/clients/shares.py test/compat/testdata/clients/flood.py test/compat/testdata/clients/decode.py test/console/testdata/serialize.py test/network/testdata/traffic.py test/compat/testdata/fixtures"
[ -x $venv/bin/python ] || python3 -m venv $venv
$venv/bin/python -m pip install -q --disable-pip-version-check --no-compile 'confluent-kafka[avro,json,protobuf]==2.16.2' types-Markdown==3.11.5.20261229 types-protobuf==7.37.0.20261227 pytest==9.2.0 ruff==0.17.9 mypy==2.5.0
$venv/bin/python -m ruff check --no-cache --line-length 120 --select E,F,I,B,UP,ANN $script
$venv/bin/python -m mypy --strict --cache-dir $venv/cache $script

javac -Xlint:all,-path,-try -proc:none -Werror -cp "$QUORATE_JAVA_CLIENT/*" -d bin/java-lint test/compat/java/Shares.java test/network/testdata/Traffic.java test/bench/testdata/FullSpeed.java \
	test/backup/testdata/Balances.java test/compat/java/Flood.java test/compat/java/Decode.java

junit=test/compat/java/junit
[ -d $junit/target/dependency ] || mvn -q -B -f $junit dependency:copy-dependencies
javac -Xlint:all,-path -proc:none -Werror -cp "$QUORATE_JAVA_CLIENT/*:$junit/target/dependency/*" -d bin/java-lint test/compat/testdata/fixtures/*.java
