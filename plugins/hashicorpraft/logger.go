package hashicorpraft

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net"
	"slices"

	"github.com/hashicorp/go-hclog"
)

// logger adapts slog to the library's hclog interface.
type logger struct {
	to    *slog.Logger
	name  string
	args  []any
	terse bool // log only faults and won elections above debug level
}

var _ hclog.Logger = logger{}

var levels = map[hclog.Level]slog.Level{
	hclog.Trace: slog.LevelDebug - 4, hclog.Debug: slog.LevelDebug, hclog.Info: slog.LevelInfo,
	hclog.Warn: slog.LevelWarn, hclog.Error: slog.LevelError,
}

// perAttempt lists the errors that the library logs for every unanswered request, several
// times a second while a peer is down. They are lowered to debug; see silence.
var perAttempt = []string{
	"failed to heartbeat to", "failed to appendEntries to", "failed to pipeline appendEntries",
	"failed to start pipeline replication to", "failed to make requestVote RPC",
}

// routine lists the errors that the library logs when a peer closes its group or takes over.
var routine = []string{
	"failed to decode incoming command", "failed to flush response", "peer has newer term, stopping replication", "failed to get log",
}

// minor reports whether a message belongs at debug level, whatever level the library gave it.
func (l logger) minor(level hclog.Level, msg string) bool {
	if slices.Contains(perAttempt, msg) {
		return true
	}
	return l.terse && msg != "election won" && (level < hclog.Error || slices.Contains(routine, msg))
}

// closedHere reports whether arg is the error of a connection that this process has closed, as it does when it stops.
func closedHere(arg any) bool {
	err, ok := arg.(error)
	return ok && errors.Is(err, net.ErrClosed)
}

// Log implements hclog.Logger.
func (l logger) Log(level hclog.Level, msg string, args ...any) {
	to, known := levels[level]
	if l.minor(level, msg) || slices.ContainsFunc(args, closedHere) {
		to = min(to, slog.LevelDebug)
	}
	if !known || !l.to.Enabled(context.Background(), to) {
		return
	}
	for i, a := range args {
		if f, ok := a.(hclog.Format); ok && len(f) > 0 {
			args[i] = fmt.Sprintf(fmt.Sprint(f[0]), f[1:]...)
		}
	}
	l.to.Log(context.Background(), to, msg, args...) //nolint:sloglint // the library chose the message
}

func (l logger) Trace(msg string, args ...any) { l.Log(hclog.Trace, msg, args...) }
func (l logger) Debug(msg string, args ...any) { l.Log(hclog.Debug, msg, args...) }
func (l logger) Info(msg string, args ...any)  { l.Log(hclog.Info, msg, args...) }
func (l logger) Warn(msg string, args ...any)  { l.Log(hclog.Warn, msg, args...) }
func (l logger) Error(msg string, args ...any) { l.Log(hclog.Error, msg, args...) }

func (l logger) enabled(level hclog.Level) bool {
	return l.to.Enabled(context.Background(), levels[level])
}

func (l logger) IsTrace() bool { return l.enabled(hclog.Trace) }
func (l logger) IsDebug() bool { return l.enabled(hclog.Debug) }
func (l logger) IsInfo() bool  { return l.enabled(hclog.Info) }
func (l logger) IsWarn() bool  { return l.enabled(hclog.Warn) }
func (l logger) IsError() bool { return l.enabled(hclog.Error) }

func (l logger) ImpliedArgs() []any { return l.args }
func (l logger) Name() string       { return l.name }

// With implements hclog.Logger.
func (l logger) With(args ...any) hclog.Logger {
	l.to, l.args = l.to.With(args...), append(slices.Clip(l.args), args...)
	return l
}

// Named implements hclog.Logger; names are not printed.
func (l logger) Named(name string) hclog.Logger {
	l.name = name
	return l
}

// ResetNamed implements hclog.Logger.
func (l logger) ResetNamed(name string) hclog.Logger { return l.Named(name) }

// SetLevel does nothing: slog's handler decides.
func (l logger) SetLevel(hclog.Level) {}

// GetLevel implements hclog.Logger.
func (l logger) GetLevel() hclog.Level {
	for _, level := range []hclog.Level{hclog.Trace, hclog.Debug, hclog.Info, hclog.Warn} {
		if l.enabled(level) {
			return level
		}
	}
	return hclog.Error
}

// StandardLogger implements hclog.Logger.
func (l logger) StandardLogger(*hclog.StandardLoggerOptions) *log.Logger {
	return slog.NewLogLogger(l.to.Handler(), slog.LevelInfo)
}

// StandardWriter implements hclog.Logger.
func (l logger) StandardWriter(o *hclog.StandardLoggerOptions) io.Writer {
	return l.StandardLogger(o).Writer()
}
