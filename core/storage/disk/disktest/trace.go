package disktest

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"io"
	"strings"
	"testing"
)

// trace writes a line of FS.Trace. m.mu is held.
func (m *FS) trace(op, name string, args ...any) {
	if m.Trace != nil {
		_, _ = fmt.Fprintln(m.Trace, append([]any{op, name}, args...)...) // in-memory writes do not fail
	}
}

// content represents bytes in a trace.
type content []byte

func (b content) String() string { return fmt.Sprintf("%d bytes %08x", len(b), crc32.ChecksumIEEE(b)) }

// WantRepeats calls run twice and requires identical traces: a failing seed is useless unless it
// reproduces the same disk operations.
func WantRepeats(t *testing.T, run func(trace io.Writer)) {
	t.Helper()
	var first, second bytes.Buffer
	run(&first)
	run(&second)
	if bytes.Equal(first.Bytes(), second.Bytes()) {
		return
	}
	a, b := strings.Split(first.String(), "\n"), strings.Split(second.String(), "\n")
	n := 0
	for n < min(len(a), len(b))-1 && a[n] == b[n] {
		n++
	}
	t.Fatalf("line %d of the trace is %q, and %q the second time", n+1, a[n], b[n])
}
