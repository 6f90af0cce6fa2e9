package demo

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Plugin describes a backend that is not built in.
type Plugin struct {
	Name       string
	Path       string // absolute
	MaxMembers uint32 // 0: no limit
}

// backend is a consensus backend that the demo's nodes can run.
type backend struct {
	name string
	path string // of the plugin; empty for a built-in backend
}

// setting returns the value of consensus/backend.
func (b backend) setting() string {
	if b.path != "" {
		return "external"
	}
	return b.name
}

// findBackend resolves a name or a path as it was typed. No shell has seen it, so quotes and ~ are handled here.
func findBackend(ctx context.Context, cfg Config, typed string) (backend, error) {
	typed = strings.Trim(strings.TrimSpace(typed), `"'`)
	if name := strings.ToLower(typed); slices.Contains(Backends, name) {
		return backend{name: name}, nil
	}
	if rest, ok := strings.CutPrefix(typed, "~/"); ok {
		home, err := os.UserHomeDir()
		if err != nil {
			return backend{}, fmt.Errorf("expand %s: %w", typed, err)
		}
		typed = filepath.Join(home, rest)
	}
	p, err := cfg.Describe(ctx, typed)
	if err != nil {
		return backend{}, err
	}
	if p.MaxMembers != 0 && p.MaxMembers < nodes {
		return backend{}, fmt.Errorf("the demo needs a backend for %d nodes, but %s supports only %d", nodes, p.Name, p.MaxMembers)
	}
	return backend{name: p.Name, path: p.Path}, nil
}
