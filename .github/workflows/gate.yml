name: gate

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: gate-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  gate:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the gate skips the linters whose inputs are those of the last release
          persist-credentials: false
      - uses: actions/setup-java@v5
        with: {distribution: temurin, java-version: "25"}
      - uses: actions/setup-python@v6
        with: {python-version: "3.15"}
      - uses: actions/setup-node@v6
        with: {node-version: "26"}
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          check-latest: true
          cache: false # its cache is renewed only when go.sum changes
      - uses: actions/cache@v5
        with:
          path: |
            ~/.cache/go-build
            ~/.cache/golangci-lint
            ~/.cache/quorate-clippy
            ~/go/pkg/mod
          key: build-${{ github.sha }}
          restore-keys: build-
      - name: Run the gate as root, for network namespaces and mounts
        run: sudo --preserve-env env "PATH=$PATH" "HOME=$HOME" .ci/run
      - name: Return the caches to their owner
        run: sudo chown -R "$USER" ~/.cache ~/go
      - uses: actions/upload-artifact@v6
        if: failure()
        with:
          name: test-logs
          path: bin/test-logs
