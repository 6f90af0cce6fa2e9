package jsonlines

import (
	"bytes"
	"io"
	"sync"
)

// maxStderrBytes is how much of stderr is held back or remembered, so that a secret in it stays whole.
const maxStderrBytes = 128 << 10

// lastLine passes the program's stderr on, and remembers its end, where interpreters say why they exit.
type lastLine struct {
	to     io.Writer
	redact func(string) string // may be nil

	held []byte // an unfinished line, which may end within a secret

	mu  sync.Mutex
	end []byte
}

// Write implements io.Writer.
func (l *lastLine) Write(p []byte) (int, error) {
	l.mu.Lock()
	l.end = append(l.end, p...)
	l.end = l.end[max(len(l.end)-maxStderrBytes, 0):]
	l.mu.Unlock()

	l.held = append(l.held, p...)
	if l.redact == nil || len(l.held) > maxStderrBytes {
		l.flush()
	} else {
		l.pass(bytes.LastIndexByte(l.held, '\n') + 1)
	}
	return len(p), nil
}

// flush passes on all that is held back. It must not run beside Write.
func (l *lastLine) flush() { l.pass(len(l.held)) }

// pass passes on the first n bytes that are held back.
func (l *lastLine) pass(n int) {
	if n == 0 {
		return
	}
	text := string(l.held[:n])
	l.held = l.held[n:]
	if l.redact != nil {
		text = l.redact(text)
	}
	_, _ = io.WriteString(l.to, text) // a log that fails must not break the program's pipe
}

func (l *lastLine) tail() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return string(l.end)
}
