package host

import (
	"bytes"
	"context"
	"log/slog"
	"time"
)

// printed splits a further stream of a plugin's output into lines for its stderrLog. Each stream needs its own, or
// unfinished lines would mix, and a secret that is split between two writes would not be hidden.
type printed struct {
	to   *stderrLog
	take func(line []byte) // called with to.mu held
	line []byte            // guarded by to.mu
}

// stdout returns a writer for what a plugin prints on its standard output.
func (s *stderrLog) stdout() *printed { return &printed{to: s, take: s.takeStdout} }

// relayed returns a writer for a stderr that reaches the host by another way than the process's own.
func (s *stderrLog) relayed() *printed { return &printed{to: s, take: s.take} }

// Write implements io.Writer.
func (p *printed) Write(text []byte) (int, error) {
	p.to.mu.Lock()
	defer p.to.mu.Unlock()
	p.line = splitLines(p.line, text, p.take)
	return len(text), nil
}

// Close takes a last line that lacks its newline.
func (p *printed) Close() error {
	p.to.mu.Lock()
	defer p.to.mu.Unlock()
	p.take(p.line)
	p.line = nil
	p.to.reportDropped()
	return nil
}

// splitLines calls take for each line that text ends, the first of which began with unfinished. It returns the rest.
func splitLines(unfinished, text []byte, take func([]byte)) []byte {
	for len(text) > 0 {
		part, rest, ended := bytes.Cut(text, []byte{'\n'})
		room := maxLineBytes - len(unfinished)
		unfinished = append(unfinished, part[:min(len(part), room)]...)
		if ended {
			take(unfinished)
			unfinished = unfinished[:0]
		}
		text = rest
	}
	return unfinished
}

// takeStdout logs a line of standard output. That is no log of the plugin's, so it explains no exit, and the level debug
// does not lift its budget.
func (s *stderrLog) takeStdout(line []byte) {
	wanted := len(bytes.TrimSpace(line)) > 0 && s.log.Enabled(context.Background(), slog.LevelInfo)
	if wanted && s.budget.admit(time.Now(), len(line)) {
		s.reportDropped()
		s.emit(slog.LevelInfo, "plugin wrote to stdout", slog.String("line", s.secrets.Redact(string(line))))
	}
}
