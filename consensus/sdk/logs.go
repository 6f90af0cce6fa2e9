package sdk

import (
	"bytes"
	"io"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus/sdk/asyncstderr"
	"github.com/quorate/quorate/consensus/sdk/monotonic"
)

// newLogQueue returns a writer to stderr that never blocks: a log must never hold up
// consensus.
func newLogQueue(stderr io.Writer, level string) *asyncstderr.Writer {
	return asyncstderr.New(stderr, func(lines uint64) []byte {
		var line bytes.Buffer
		slog.New(newLogHandler(&line, level)).Error("log lines dropped: stderr was blocked or closed", "lines", lines)
		return line.Bytes()
	})
}

// promptLog writes to a queue, and waits briefly until the line has left the process, because a panic or os.Exit would
// discard the queue. After one wait in vain, it does not wait again until the reader has caught up. All waits of one
// second together are about as long as one may be, so that a slow reader does not set the pace of consensus.
type promptLog struct {
	queue *asyncstderr.Writer
	wait  time.Duration
	// lastWait always applies to a line with the attribute exit_code, which a backend logs right before it exits.
	lastWait time.Duration
	behind   atomic.Bool
	// second is when the latest second with a wait began, and waited is the sum of its waits.
	second monotonic.Instant
	waited atomic.Int64
}

// Write implements io.Writer.
func (w *promptLog) Write(line []byte) (int, error) {
	keepsUp := !w.behind.Load() || w.queue.Empty()
	n, err := w.queue.Write(line)
	switch {
	case bytes.Contains(line, []byte(`"exit_code":`)):
		w.queue.Flush(w.lastWait)
	case keepsUp && w.hasTimeLeft(time.Now()):
		began := time.Now()
		w.queue.Flush(w.wait)
		took := time.Since(began)
		w.waited.Add(int64(took))
		w.behind.Store(took >= w.wait)
	}
	return n, err
}

// hasTimeLeft reports whether the waits of the present second leave room for another.
func (w *promptLog) hasTimeLeft(now time.Time) bool {
	if w.second.Renew(now, time.Second) {
		w.waited.Store(0)
	}
	return time.Duration(w.waited.Load()) < w.wait
}

// hclogTime is how hclog writes @timestamp.
const hclogTime = "2006-01-02T15:04:05.000000Z07:00"

// newLogHandler returns a handler that writes hclog's JSON to w: the host turns
// it back into slog. level is one of slog's names; otherwise it is info.
func newLogHandler(w io.Writer, level string) slog.Handler {
	lowest := slog.LevelInfo
	if err := lowest.UnmarshalText([]byte(level)); err != nil {
		lowest = slog.LevelInfo
	}
	return slog.NewJSONHandler(w, &slog.HandlerOptions{Level: lowest, ReplaceAttr: hclogKeys})
}

func hclogKeys(groups []string, a slog.Attr) slog.Attr {
	if len(groups) > 0 {
		return a
	}
	switch a.Key {
	case slog.TimeKey:
		if a.Value.Kind() == slog.KindTime {
			return slog.String("@timestamp", a.Value.Time().Format(hclogTime))
		}
	case slog.MessageKey:
		a.Key = "@message"
	case slog.LevelKey:
		if level, ok := a.Value.Any().(slog.Level); ok {
			return slog.String("@level", hclogLevel(level))
		}
	}
	return a
}

func hclogLevel(l slog.Level) string {
	switch {
	case l < slog.LevelDebug:
		return "trace"
	case l < slog.LevelInfo:
		return "debug"
	case l < slog.LevelWarn:
		return "info"
	case l < slog.LevelError:
		return "warn"
	default:
		return "error"
	}
}
