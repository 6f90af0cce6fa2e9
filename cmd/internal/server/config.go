package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/cluster/membership"
	"github.com/quorate/quorate/core/node"
	"github.com/quorate/quorate/core/node/backend"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/datadir"
)

// LoadConfig loads a configuration and prints its warnings and problems.
func LoadConfig(src configs.Source, stderr io.Writer) (configs.Config, error) {
	cfg, err := configs.Load(src)
	for _, warning := range cfg.Warnings {
		fmt.Fprintf(stderr, "%s: warning: %s\n", sourceName(src.Path), warning)
	}
	if err == nil {
		return cfg, nil
	}
	if problems, ok := errors.AsType[*configs.Problems](err); ok {
		fmt.Fprintln(stderr, problems.Error())
		return cfg, cli.Exit(cli.ExitUsage, nil)
	}
	return cfg, err
}

// sourceName returns how messages name a configuration.
func sourceName(file string) string {
	if file == "" {
		return "configuration"
	}
	return filepath.Clean(file)
}

// ReportOptions reports diagnostics for the settings in the same format as every other problem in a
// config file. Warnings are printed; errors end the command.
func ReportOptions(cfg configs.Config, file string, diagnostics []consensus.Diagnostic, stderr io.Writer) error {
	problems := configs.Problems{File: file}
	for _, d := range diagnostics {
		p := cfg.Problem(d.Path, d.Message)
		if d.Warning {
			at := cmp.Or(p.Source, fmt.Sprintf("%s:%d:%d", sourceName(file), p.Line, p.Column))
			fmt.Fprintf(stderr, "%s: warning: %s\n", at, p.Message)
			continue
		}
		problems.List = append(problems.List, p)
	}
	if len(problems.List) == 0 {
		return nil
	}
	fmt.Fprintln(stderr, problems.Error())
	return cli.Exit(cli.ExitUsage, nil)
}

// startChecker is a backend that can validate its start configuration, beyond its options, without starting. Paths are
// relative to "consensus".
type startChecker interface {
	CheckStart(timing consensus.Timing, first []consensus.Member) []consensus.Diagnostic
}

// DiagnoseBuiltIn finds problems that would keep a node from starting. It checks the certificates and queries a
// built-in backend in process. The paths are full keys.
func DiagnoseBuiltIn(cfg configs.Config) ([]consensus.Diagnostic, error) {
	if problems := node.Diagnose(cfg); len(problems) > 0 {
		return problems, nil
	}
	spec, err := backend.HostSpec(cfg)
	if err != nil {
		return nil, nodeError(err)
	}
	newBackend, ok := Backends[spec.Name]
	if !ok {
		return nil, nil
	}
	backend := newBackend()
	diagnostics := ofOptions(cfg, backend.Validate(spec.Start.Options))
	if checker, ok := backend.(startChecker); ok {
		first, err := firstMembers(cfg, spec)
		if err != nil {
			return nil, err
		}
		diagnostics = append(diagnostics, below("consensus", checker.CheckStart(spec.Start.Timing, first))...)
	}
	return diagnostics, nil
}

// firstMembers returns the initial members of a metadata log that does not exist yet.
func firstMembers(cfg configs.Config, spec host.Spec) ([]consensus.Member, error) {
	replica, err := datadir.ReplicaOf(cfg.Node.DataDir, node.Identity(cfg))
	if err != nil || replica.ID != 0 || cfg.Cluster.Join {
		return nil, err
	}
	founders := membership.Founders(cfg.Consensus.Peers)
	return slices.DeleteFunc(spec.Groups[0].Members, func(m consensus.Member) bool { return !slices.Contains(founders, m.BrokerID) }), nil
}

// below expands the paths of diagnostics to full keys.
func below(section string, diagnostics []consensus.Diagnostic) []consensus.Diagnostic {
	for i := range diagnostics {
		diagnostics[i].Path = strings.TrimSuffix(section+"/"+diagnostics[i].Path, "/")
	}
	return diagnostics
}

// DiagnoseExternal queries an external backend in a temporary process, and leaves nothing behind.
func DiagnoseExternal(ctx context.Context, cfg configs.Config) ([]consensus.Diagnostic, error) {
	diagnostics, err := backend.DiagnoseOptions(ctx, cfg)
	if _, ok := errors.AsType[*node.ConfigError](err); ok {
		return nil, nodeError(err)
	}
	if err != nil {
		return nil, cli.Exit(cli.ExitUsage, err)
	}
	return ofOptions(cfg, diagnostics), nil
}

// ofOptions expands the paths of diagnostics for the chosen backend's options to full keys.
func ofOptions(cfg configs.Config, diagnostics []consensus.Diagnostic) []consensus.Diagnostic {
	for i := range diagnostics {
		diagnostics[i].Path = cfg.OptionKey(cfg.Consensus.Backend, diagnostics[i].Path)
	}
	return diagnostics
}

// reloadConfig reads a running node's configuration again. Its error is one line for the log.
func reloadConfig(src configs.Source) (configs.Config, error) {
	if info, err := os.Stat(src.Path); err == nil && !info.Mode().IsRegular() { // a pipe could block permanently
		return configs.Config{}, fmt.Errorf("%s is not a regular file, so it can be read only once", src.Path)
	}
	cfg, err := configs.Load(src)
	if problems, ok := errors.AsType[*configs.Problems](err); ok {
		return cfg, errors.New(strings.Join(problems.Lines(), "; "))
	}
	return cfg, err
}
