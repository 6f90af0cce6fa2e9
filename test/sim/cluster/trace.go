package cluster

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// Events and violations concern a partition of the topic, or one of these
// pseudo-partitions.
const (
	anyPartition   int32 = -1
	groupPartition int32 = -2 // the group, and the partition that stores it
	otherPartition int32 = -3 // those of the recycler and the transactor
)

// target is a partition of any topic.
type target struct {
	topic     string
	partition int32
}

// String returns the name of the partition's directory.
func (t target) String() string { return fmt.Sprintf("%s-%d", t.topic, t.partition) }

// traced returns the partition or pseudo-partition that events about t concern.
func (t target) traced() int32 {
	switch t.topic {
	case topic:
		return t.partition
	case offsetsTopic:
		return groupPartition
	}
	return otherPartition
}

// trace is the timeline of a run. Events are formatted only when it is printed.
type trace struct {
	began time.Time

	mu       sync.Mutex
	events   []event
	warnings []string // the messages that brokers have logged at the level Warn or above, each once
}

type event struct {
	at        time.Duration
	actor     string
	partition int32
	text      func() string
}

// add records an event. The arguments must not change afterwards.
func (t *trace) add(actor string, partition int32, format string, args ...any) {
	t.record(actor, partition, func() string { return fmt.Sprintf(format, args...) })
}

func (t *trace) record(actor string, partition int32, text func() string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.events = append(t.events, event{time.Since(t.began), actor, partition, text})
}

// print writes the events that concern a partition, or all of them for anyPartition.
func (t *trace) print(w io.Writer, partition int32) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, e := range t.events {
		if partition == anyPartition || e.partition == anyPartition || e.partition == partition {
			fmt.Fprintf(w, "%8.4f  %-10s  %s\n", e.at.Seconds(), e.actor, strings.ReplaceAll(e.text(), "\n", "; "))
		}
	}
}

func (t *trace) noteWarning(message string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !slices.Contains(t.warnings, message) {
		t.warnings = append(t.warnings, message)
	}
}

// printWarnings writes the lines from which a search learns what its seeds have reached.
func (t *trace) printWarnings(w io.Writer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, message := range t.warnings {
		fmt.Fprintln(w, "logged:", message)
	}
}

// logger returns a logger that writes to the trace until muted is set. It shows each message to heard.
func (t *trace) logger(actor string, muted *atomic.Bool, heard func(message string)) *slog.Logger {
	return slog.New(traceHandler{trace: t, actor: actor, muted: muted, heard: heard})
}

type traceHandler struct {
	trace *trace
	actor string
	muted *atomic.Bool
	heard func(message string)
	attrs []slog.Attr
}

func (h traceHandler) Enabled(_ context.Context, level slog.Level) bool {
	return level >= slog.LevelInfo && !h.muted.Load()
}

func (h traceHandler) WithGroup(string) slog.Handler { return h }

func (h traceHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	h.attrs = slices.Concat(h.attrs, attrs)
	return h
}

func (h traceHandler) Handle(_ context.Context, r slog.Record) error {
	message, attrs := r.Message, slices.AppendSeq(slices.Clone(h.attrs), r.Attrs)
	h.trace.record(h.actor, partitionOf(attrs), func() string {
		words := []string{message}
		for _, a := range attrs {
			if a.Key != "component" {
				words = append(words, a.String())
			}
		}
		return strings.Join(words, " ")
	})
	if r.Level >= slog.LevelWarn {
		h.trace.noteWarning(message)
	}
	h.heard(message)
	return nil
}

func partitionOf(attrs []slog.Attr) int32 {
	partition, name := anyPartition, ""
	for _, a := range attrs {
		switch {
		case a.Key == "topic":
			name = a.Value.String()
		case a.Key == "group":
			return groupPartition
		case a.Key == "partition" && a.Value.Kind() == slog.KindInt64:
			partition = int32(a.Value.Int64())
		}
	}
	if partition == anyPartition {
		return partition
	}
	return target{name, partition}.traced()
}
