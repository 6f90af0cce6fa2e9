package backend

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/node/configs"
)

// DescribeTimeout bounds one query of a plugin: its handshake, its description and the check of its options.
func DescribeTimeout(spec host.Spec) time.Duration {
	return max(30*time.Second, 3*spec.Supervision.StartTimeout)
}

// prober asks a backend about itself and its options, in a temporary process.
type prober struct {
	cfg configs.Config
	// runDir is for the plugin's socket. Empty means a temporary directory.
	runDir string
}

// check is like describe, but also fails if the backend refuses its options.
func (p prober) check(ctx context.Context, d *definition) (consensus.Description, error) {
	plugin, diagnostics, err := p.describe(ctx, d)
	if err != nil {
		return plugin, err
	}
	return plugin, refusal(p.cfg, d.Backend, diagnostics)
}

// describe queries a backend in a temporary process. If a plugin refuses the options, describe removes from d
// those that a built-in backend has left in consensus/options, and asks again.
func (p prober) describe(ctx context.Context, d *definition) (consensus.Description, []consensus.Diagnostic, error) {
	plugin, diagnostics, err := p.query(ctx, *d)
	if err != nil || firstError(diagnostics) == nil || configs.IsBuiltIn(d.Backend) {
		return plugin, diagnostics, err
	}
	var schema struct{ Properties map[string]json.RawMessage }
	if json.Unmarshal(plugin.ConfigSchema, &schema) != nil {
		schema.Properties = nil // a schema is optional
	}
	own := maps.Clone(d.Options)
	maps.DeleteFunc(own, func(option string, _ any) bool {
		_, shared := p.cfg.Consensus.Options[option]
		return shared && configs.IsBuiltInOption(option) && schema.Properties[option] == nil
	})
	if len(own) == len(d.Options) {
		return plugin, diagnostics, nil
	}
	d.Options = own
	return p.query(ctx, *d)
}

func (p prober) query(ctx context.Context, d definition) (consensus.Description, []consensus.Diagnostic, error) {
	spec, err := processSpec(p.cfg, d)
	if err != nil {
		return consensus.Description{}, nil, err
	}
	spec.RunDir = p.runDir
	if spec.RunDir == "" {
		if spec.RunDir, err = host.SocketDir("quorate-validate-"); err != nil {
			return consensus.Description{}, nil, err
		}
		defer os.RemoveAll(spec.RunDir)
	}
	ctx, cancel := context.WithTimeout(ctx, DescribeTimeout(spec))
	defer cancel()
	return host.Describe(ctx, spec, slog.New(slog.DiscardHandler))
}

// firstError returns the first diagnostic that is not a warning, or nil.
func firstError(diagnostics []consensus.Diagnostic) *consensus.Diagnostic {
	if i := slices.IndexFunc(diagnostics, func(d consensus.Diagnostic) bool { return !d.Warning }); i >= 0 {
		return &diagnostics[i]
	}
	return nil
}

// refusal returns the first error among a backend's diagnostics, with the key of its option, or nil.
func refusal(cfg configs.Config, backend string, diagnostics []consensus.Diagnostic) error {
	if bad := firstError(diagnostics); bad != nil {
		return fmt.Errorf("%s: %s", cfg.OptionKey(backend, bad.Path), bad.Message)
	}
	return nil
}
