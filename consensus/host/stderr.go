package host

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/internal/secretoptions"
)

const (
	tailLines    = 50 // kept for the exit message
	worstLines   = 5
	maxLineBytes = 64 << 10 // the rest of a longer line is dropped
	maxTailBytes = 1 << 10  // per kept line
)

// stderrLog forwards a plugin's stderr to slog and keeps the last lines. Lines in hclog's
// JSON keep their level and attributes; other lines, such as a panic dump, pass through unchanged.
type stderrLog struct {
	log *slog.Logger
	// secrets learns on the connection what no line may show.
	secrets secretoptions.Guard

	mu       sync.Mutex
	line     []byte
	panicked bool
	badDisk  bool // an error has announced the exit code of a failed disk
	dump     crashDump
	budget   logBudget
	stack    string   // the last error that was logged with several lines
	crash    string   // the first line of a panic
	failure  string   // the last line of level error, in human-readable form
	tail     []string // at most tailLines, oldest first
	worst    []string // at most worstLines warnings and errors, in human-readable form

	withholding bool          // the secrets are not known yet; see withheld.go
	withheld    []slog.Record // bounded by budget
}

// Write implements io.Writer.
func (s *stderrLog) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.line = splitLines(s.line, p, s.take)
	return len(p), nil
}

// Close takes a last line that lacks its newline.
func (s *stderrLog) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.take(s.line)
	s.reportDropped()
	return nil
}

// forward logs a line of size bytes, unless it is part of a flood. The level debug asks for everything that need not be
// kept in memory.
func (s *stderrLog) forward(size int, level slog.Level, message string, attrs ...slog.Attr) {
	ctx := context.Background()
	unlimited := s.log.Enabled(ctx, slog.LevelDebug) && !s.withholding
	if s.log.Enabled(ctx, level) && (unlimited || s.budget.admit(time.Now(), size)) {
		s.reportDropped()
		s.emit(level, message, attrs...)
	}
}

func (s *stderrLog) reportDropped() {
	if s.budget.dropped > 0 {
		s.emit(slog.LevelWarn, "the plugin writes too much to stderr: lines were dropped", slog.Int("lines", s.budget.dropped))
		s.budget.dropped = 0
	}
}

// cause returns the line that most likely says why the plugin has ended; empty if it wrote nothing.
func (s *stderrLog) cause() string {
	if said := s.lastError(); said != "" {
		return said
	}
	if tail := s.last(); len(tail) > 0 {
		return tail[len(tail)-1]
	}
	return ""
}

// last returns the last lines, oldest first.
func (s *stderrLog) last() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.tail)
}

// complaints returns the last warnings and errors in readable form, or the last line if
// there are none.
func (s *stderrLog) complaints() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.worst) == 0 && len(s.tail) > 0 {
		last := s.tail[len(s.tail)-1]
		if level, message, attrs, ok := parseHclog([]byte(last)); ok {
			last = readable(level, message, attrs)
		}
		return []string{last}
	}
	return slices.Clone(s.worst)
}

func (s *stderrLog) complain(line string) {
	if len(s.worst) == worstLines {
		s.worst = s.worst[1:]
	}
	s.worst = append(s.worst, line)
}

// readable formats a log line for display.
func readable(level slog.Level, message string, attrs []slog.Attr) string {
	words := []string{level.String(), message}
	for _, a := range attrs {
		words = append(words, a.String())
	}
	return strings.Join(words, " ")
}

// crashed returns the first line of a panic; empty if there was none.
func (s *stderrLog) crashed() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.crash
}

// lastError returns the first line of a panic, or else the last error that was logged; empty if there was neither.
func (s *stderrLog) lastError() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return cmp.Or(s.crash, s.failure)
}

// reportedBadDisk reports whether the plugin has logged that it exits because its disk failed.
func (s *stderrLog) reportedBadDisk() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.badDisk
}

func announcesStorageExit(a slog.Attr) bool {
	return a.Key == "exit_code" && a.Value.String() == strconv.Itoa(consensus.ExitStorage)
}

// take handles a line of stderr. A log message may follow a print that lacks its newline.
func (s *stderrLog) take(line []byte) {
	if at := bytes.Index(line, []byte(`{"@`)); at > 0 {
		if _, _, _, ok := parseHclog(line[at:]); ok {
			s.takeWhole(line[:at])
			line = line[at:]
		}
	}
	s.takeWhole(line)
}

func (s *stderrLog) takeWhole(line []byte) {
	if len(bytes.TrimSpace(line)) == 0 {
		return
	}
	line = []byte(s.secrets.Redact(string(line)))
	if len(s.tail) == tailLines {
		s.tail = s.tail[1:]
	}
	s.tail = append(s.tail, string(line[:min(len(line), maxTailBytes)]))
	if level, message, attrs, ok := parseHclog(line); ok {
		s.dump.survived = true
		if level > slog.LevelInfo {
			text := readable(level, message, attrs)
			if !strings.Contains(text, "\n") { // a stack stays whole
				text = text[:min(len(text), maxTailBytes)]
			}
			s.complain(text)
		}
		if level == slog.LevelError {
			s.badDisk = s.badDisk || slices.ContainsFunc(attrs, announcesStorageExit)
			text := strings.TrimPrefix(readable(level, message, attrs), level.String()+" ")
			first, _, several := strings.Cut(text, "\n")
			if s.failure = first[:min(len(first), maxTailBytes)]; several {
				s.stack = text
			}
		}
		s.forward(len(line), level, message, attrs...)
		return
	}
	text := string(line)
	if strings.HasPrefix(text, "panic:") || strings.HasPrefix(text, "fatal error:") || strings.HasPrefix(text, "SIGQUIT:") {
		s.panicked = true
		if s.crash == "" && text[0] != 'S' {
			s.crash = text[:min(len(text), maxTailBytes)]
		}
	}
	inDump := s.dump.take(text)
	if !inDump && s.crash == "" { // the rest of Go's stacks would only push out the errors before the panic
		s.complain(text[:min(len(text), maxTailBytes)])
	}
	level := slog.LevelInfo
	if s.panicked {
		level = slog.LevelError
	}
	s.forward(len(line), level, "plugin wrote to stderr", slog.String("line", text))
}

// parseHclog parses one line of hclog's JSON. Attributes are sorted by name. The timestamp is dropped, since slog sets
// its own.
func parseHclog(line []byte) (slog.Level, string, []slog.Attr, bool) {
	decoder := json.NewDecoder(bytes.NewReader(line))
	decoder.UseNumber() // as floats, indexes would be printed with exponents, and ids would lose digits
	var fields map[string]any
	if line[0] != '{' || !json.Valid(line) || decoder.Decode(&fields) != nil {
		return 0, "", nil, false
	}
	message, ok := fields["@message"].(string)
	if !ok {
		return 0, "", nil, false
	}
	name, _ := fields["@level"].(string)
	var attrs []slog.Attr
	for _, key := range slices.Sorted(maps.Keys(fields)) {
		if !strings.HasPrefix(key, "@") {
			attrs = append(attrs, slog.Any(key, fields[key]))
		}
	}
	return hclogLevel(name), message, attrs, true
}

func hclogLevel(name string) slog.Level {
	switch name {
	case "trace", "debug":
		return slog.LevelDebug
	case "warn":
		return slog.LevelWarn
	case "error":
		return slog.LevelError
	default:
		return slog.LevelInfo
	}
}
