package replica

import (
	"context"
	"log/slog"
)

// partitionHandler adds the topic and partition to log records. It does so lazily, so that quiet
// partitions use no memory for it.
type partitionHandler localReplica

// with returns the manager's handler with the partition's attributes.
func (l *partitionHandler) with() slog.Handler {
	return l.host.log.Handler().WithAttrs([]slog.Attr{slog.String("topic", l.topic), slog.Int("partition", int(l.key.partition))})
}

// Enabled implements [slog.Handler].
func (l *partitionHandler) Enabled(ctx context.Context, level slog.Level) bool {
	return l.host.log.Handler().Enabled(ctx, level)
}

// Handle implements [slog.Handler].
func (l *partitionHandler) Handle(ctx context.Context, r slog.Record) error {
	return l.with().Handle(ctx, r)
}

// WithAttrs implements [slog.Handler].
func (l *partitionHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return l.with().WithAttrs(attrs)
}

// WithGroup implements [slog.Handler].
func (l *partitionHandler) WithGroup(name string) slog.Handler { return l.with().WithGroup(name) }
