#!/usr/bin/env bash
# Installs the tools that check the chart below bin/, unless they are on the PATH.
set -euo pipefail
cd "$(dirname "$0")/../.."
helm=$PWD/bin/helm venv=$PWD/bin/python-kubernetes

if ! command -v helm >/dev/null && [ ! -x "$helm/bin/helm" ]; then
  # Debian has no Helm, and compiling it takes minutes.
  { command -v micromamba && micromamba create -q -y -p "$helm" -c conda-forge kubernetes-helm=4.2; } >&2 ||
    GOBIN=$helm/bin ${GO:-go} install helm.sh/helm/v4/cmd/helm@v4.3.2
fi
if ! command -v kubernetes-validate >/dev/null && [ ! -x "$venv/bin/kubernetes-validate" ]; then
  python3 -m venv "$venv"
  "$venv/bin/python" -m pip install -q --disable-pip-version-check --no-compile kubernetes-validate==1.37.0 >&2
fi
