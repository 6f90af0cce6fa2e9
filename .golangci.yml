version: "2"
run:
  build-tags: [integration]
issues:
  max-issues-per-linter: 0
  max-same-issues: 0
linters:
  default: none
  enable:
    - copyloopvar
    - durationcheck
    - errcheck
    - errorlint
    - fatcontext
    - forbidigo
    - gocritic
    - godot
    - govet
    - ineffassign
    - misspell
    - modernize
    - nilerr
    - nolintlint
    - revive
    - sloglint
    - staticcheck
    - unconvert
    - unused
    - usestdlibvars
    - usetesting
    - wastedassign
  settings:
    errcheck:
      check-type-assertions: true
      exclude-functions:
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
        - (io.Closer).Close
        - (*os.File).Close
        - (*github.com/quorate/quorate/core/node/datadir.Dir).Close
        - (net.Conn).Close
        - (net.Listener).Close
        - (*google.golang.org/grpc.ClientConn).Close
        - os.Remove
        - os.RemoveAll
    forbidigo:
      forbid:
        - pattern: ^time\.Sleep$
          msg: wait for a condition, or select on a timer and a context
        - pattern: ^fmt\.Print(|f|ln)$
          msg: print to a writer that was passed in
        - pattern: ^log\.(Print|Fatal|Panic).*$
          msg: use the slog.Logger that came through the constructor
        - pattern: \.UnixNano$|(^|\.)now(\(\))?\.Unix$|^time\.Now\(\)(\.Add\(.*\))?\.(Unix.*|UTC|Local|In|Round|Truncate)$
          msg: this drops the monotonic reading; for an interval, keep the time.Time or use consensus/sdk/monotonic
    nolintlint:
      require-explanation: true
      require-specific: true
    revive:
      rules:
        - name: exported
        - name: package-comments
        - name: context-as-argument
        - name: error-naming
        - name: indent-error-flow
        - name: receiver-naming
        - name: unused-parameter
          disabled: true
    sloglint:
      no-mixed-args: true
      static-msg: true
      key-naming-case: snake
    govet:
      enable-all: false
  exclusions:
    generated: strict
    rules:
      - path: _test\.go
        linters: [errcheck, forbidigo, fatcontext]
        text: time.Sleep|Error return value
      - path-except: ^(consensus|core|plugins)/
        linters: [forbidigo]
        text: monotonic reading
      - path: _test\.go
        linters: [forbidigo]
        text: monotonic reading
formatters:
  enable: [gofumpt, goimports]
  settings:
    goimports:
      local-prefixes: [github.com/quorate/quorate]
  exclusions:
    generated: strict
