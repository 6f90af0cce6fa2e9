package sdk

import (
	"bytes"
	"encoding/json"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/test/must"
)

func TestLogLinesUseHclogFormat(t *testing.T) {
	var out bytes.Buffer
	log := slog.New(newLogHandler(&out, "DEBUG"))
	log.Warn("something happened", "term", 3, "time", "mine", "level", "mine too")
	var line map[string]any
	if err := json.Unmarshal(out.Bytes(), &line); err != nil {
		t.Fatal(err)
	}
	if line["@level"] != "warn" || line["@message"] != "something happened" || line["term"] != 3.0 || line["time"] != "mine" {
		t.Errorf("got %s, want hclog's keys and the unchanged attributes", out.String())
	}
	stamp, _ := line["@timestamp"].(string)
	if _, err := time.Parse(hclogTime, stamp); err != nil {
		t.Error(err)
	}
	for level, want := range map[slog.Level]string{
		slog.LevelDebug - 4: "trace", slog.LevelDebug: "debug", slog.LevelInfo: "info", slog.LevelError: "error", slog.LevelError + 4: "error",
	} {
		if got := hclogLevel(level); got != want {
			t.Errorf("level %s: got %s, want %s", level, got, want)
		}
	}
}

// Dropped lines are reported in the host's format at every log level.
func TestDroppedLinesAreReported(t *testing.T) {
	var out bytes.Buffer
	broken := true
	q := newLogQueue(writerFunc(func(p []byte) (int, error) {
		if broken {
			return 0, errors.New("broken pipe")
		}
		return out.Write(p)
	}), "ERROR")
	_, _ = q.Write([]byte("one\n"))
	q.Flush(time.Minute)
	broken = false
	_, _ = q.Write([]byte("two\n"))
	q.Flush(time.Minute)
	first, rest, _ := strings.Cut(out.String(), "\n")
	var line map[string]any
	if err := json.Unmarshal([]byte(first), &line); err != nil || line["lines"] != 1.0 || rest != "two\n" {
		t.Errorf("got %q (%v), want a notice of one dropped line, then the second line", out.String(), err)
	}
}

// A backend may call os.Exit as soon as it has logged why.
func TestTheLineBeforeAnExitIsWritten(t *testing.T) {
	var out bytes.Buffer
	q := newLogQueue(writerFunc(func(p []byte) (int, error) {
		time.Sleep(5 * time.Millisecond) // a slow reader
		return out.Write(p)
	}), "")
	slog.New(newLogHandler(&promptLog{queue: q, lastWait: time.Minute}, "")).Error("the backend cannot continue", "exit_code", 70)
	if !strings.Contains(out.String(), "cannot continue") {
		t.Errorf("stderr has %q, want the line", out.String())
	}
}

func TestALogWaitsOnlyOnceForAReaderThatHasStopped(t *testing.T) {
	read := make(chan string)
	w := &promptLog{wait: time.Millisecond, queue: newLogQueue(writerFunc(func(p []byte) (int, error) {
		read <- string(p)
		return len(p), nil
	}), "")}
	_, _ = w.Write([]byte("one\n"))
	w.wait = time.Hour
	_, _ = w.Write([]byte("two\n"))
	if !w.behind.Load() {
		t.Error("the log has waited again")
	}
	for got := ""; got != "one\ntwo\n"; {
		got += <-read
	}
	must.Eventually(t, "an empty queue", w.queue.Empty)
	go func() { <-read }()
	_, _ = w.Write([]byte("three\n"))
	if w.behind.Load() {
		t.Error("the log does not wait for a reader that has caught up")
	}
}

func TestASlowReaderDoesNotSetThePace(t *testing.T) {
	w, now, waits := &promptLog{wait: 25 * time.Millisecond}, time.Unix(1000, 0), 0
	for range 200 { // two seconds of lines, each of which takes 10 ms to leave
		if w.hasTimeLeft(now) {
			w.waited.Add(int64(10 * time.Millisecond))
			waits++
		}
		now = now.Add(10 * time.Millisecond)
	}
	if waits != 6 {
		t.Errorf("the log has waited for %d lines, want three in each second", waits)
	}
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }
