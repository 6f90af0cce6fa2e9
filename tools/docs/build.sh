#!/usr/bin/env bash
# Builds the manual as a site in bin/site, and fails on a broken link or a page that the navigation lacks. The generator
# is installed below bin/ on first use.
set -euo pipefail
cd "$(dirname "$0")/../.."

venv=bin/docs-tools
if ! cmp -s tools/docs/requirements.txt $venv/installed.txt; then
  python3 -m venv --clear $venv
  $venv/bin/python -m pip install -q --disable-pip-version-check --no-deps -r tools/docs/requirements.txt
  cp tools/docs/requirements.txt $venv/installed.txt
fi
$venv/bin/python tools/docs/stage.py
PYTHONPATH=tools/docs $venv/bin/python -B -m zensical build --strict --config-file bin/site-source/mkdocs.yml
rm -rf bin/site
mv bin/site-source/site bin/site
