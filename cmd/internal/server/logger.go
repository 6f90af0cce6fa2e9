package server

import (
	"fmt"
	"io"
	"log/slog"
	"time"

	"github.com/lmittmann/tint"

	"github.com/quorate/quorate/core/node/configs"
)

// NewLogger returns the logger that the config asks for; "auto" has colours on a
// terminal. Every format escapes the characters that are not printable.
func NewLogger(cfg configs.Log, w io.Writer, terminal bool) (*slog.Logger, error) {
	var level slog.Level
	if err := level.UnmarshalText([]byte(cfg.Level)); err != nil {
		return nil, fmt.Errorf("log/level: %w", err)
	}
	opts := &slog.HandlerOptions{Level: level}
	switch {
	case cfg.Format == "json":
		return slog.New(slog.NewJSONHandler(escapingWriter{w}, opts)), nil
	case cfg.Format == "auto" && terminal:
		return slog.New(escapingHandler{tint.NewTextHandler(w, &tint.Options{Level: level, TimeFormat: time.TimeOnly})}), nil
	default:
		return slog.New(slog.NewTextHandler(escapingWriter{w}, opts)), nil
	}
}
