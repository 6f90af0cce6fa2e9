// Package console assembles the web console from its sections. Package frame has what they share, and DESIGN.md the
// rules.
package console

import (
	"log/slog"

	"github.com/quorate/quorate/core/ops/console/frame"
)

// New returns a console with every section.
func New(cfg frame.Config, from Sources, log *slog.Logger) *frame.Console {
	return frame.New(cfg, sections(from), log)
}

// Routes returns the pattern of every page and action, so that tests can walk them.
func Routes() (patterns []string) {
	for _, s := range sections(Sources{}) {
		for _, r := range s.Routes {
			patterns = append(patterns, r.Pattern())
		}
	}
	return patterns
}
