#!/usr/bin/env bash
# Type-checks and lints the JavaScript of the console and of the example Raft, and compares the committed uPlot with its
# package. Neither needs a build; these tools are installed below bin/ on first use.
set -euo pipefail
cd "$(dirname "$0")/../.."

if ! cmp -s tools/web/package.json bin/web/installed.json; then
  mkdir -p bin/web
  cp tools/web/package.json bin/web/
  npm install --silent --ignore-scripts --no-package-lock --prefix bin/web
  cp tools/web/package.json bin/web/installed.json
fi
modules=bin/web/node_modules

# Scripts import each other by the addresses that they are served at: static/SECTION/FILE.
rm -rf bin/web/static
mkdir bin/web/static
for dir in core/ops/console/*/static; do
  cp -R "$dir" bin/web/static/"$(basename "$(dirname "$dir")")"
done
$modules/.bin/tsc --project tools/web
$modules/.bin/oxlint --deny-warnings --config tools/web/oxlint.json core/ops/console/*/static/*.js
$modules/.bin/tsc --project tools/web/tsconfig.node.json
$modules/.bin/oxlint --deny-warnings --config tools/web/oxlint.json plugins/examples/lines/*.mjs
for file in LICENSE dist/uPlot.iife.min.js dist/uPlot.min.css; do
  cmp $modules/uplot/$file core/ops/console/frame/static/uplot/"$(basename $file)"
done
