// Package plugincatalog finds a consensus plugin by name, by path or in a config file, and asks it what it is and which settings
// it has. Every command that starts a plugin takes it through Flags.
package plugincatalog

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/quorate/quorate/cmd/internal/checksum"
	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/server"
	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/consensus/sdk"
	"github.com/quorate/quorate/core/node/backend"
)

// BuiltIn is the source of plugins that are in this binary.
const BuiltIn = "built in"

// Plugin describes a plugin and says where it comes from.
type Plugin struct {
	Name         string    `json:"name"`
	Version      string    `json:"version"`
	Contract     string    `json:"contract"`
	SHA256       string    `json:"sha256"`
	Source       string    `json:"source"` // "built in", or the path of the executable
	Capabilities []string  `json:"capabilities"`
	Limits       Limits    `json:"limits"`
	Settings     []Setting `json:"settings"`
	// UnfitForTopics says what the description lacks for carrying topics. It is empty if it lacks nothing.
	UnfitForTopics string `json:"-"`
	// Executable is the file that SHA256 belongs to.
	Executable string `json:"-"`
	// Secrets tells which of its options must not be shown.
	Secrets host.Secrets `json:"-"`
	// Refusal is why it would not start with the options that it was described with, or nil.
	Refusal error `json:"-"`
}

// Limits are a backend's bounds; zero means that it leaves them to the SDK.
type Limits struct {
	Groups            uint32 `json:"max_groups"`
	Members           uint32 `json:"max_members"`
	ProposalBytes     uint64 `json:"max_proposal_bytes"`
	InflightProposals uint32 `json:"max_inflight_proposals"`
	InflightBytes     uint64 `json:"max_inflight_bytes"`
}

// Describe returns a plugin's description. A built-in plugin is found by name and queried in process. An external
// one is started from its path, with args and env as under a broker, and its checksum is verified if configured.
func Describe(ctx context.Context, l Launch) (Plugin, error) {
	spec, err := l.Spec()
	if err != nil {
		return Plugin{}, err
	}
	if l.IsBuiltIn() {
		return describeBuiltIn(server.Backends[l.Backend](), spec.Start.Options)
	}
	if spec.RunDir, err = host.SocketDir("quorate-plugin-"); err != nil {
		return Plugin{}, err
	}
	defer os.RemoveAll(spec.RunDir)
	ctx, cancel := context.WithTimeout(ctx, backend.DescribeTimeout(spec))
	defer cancel()
	d, diagnostics, err := host.Describe(ctx, spec, slog.New(slog.DiscardHandler))
	if err != nil {
		return Plugin{}, cli.Exit(describeExitCode(err), fmt.Errorf("%w; %s", err, l.doctorAdvice()))
	}
	return newDescribedPlugin(d, diagnostics, spec.Path, spec.Path)
}

// doctorAdvice names the command that examines the same launch.
func (l Launch) doctorAdvice() string {
	command := "quorate plugin doctor " + cli.ShellWord(l.Backend)
	if l.Lines {
		command += " --lines"
	}
	advice := `"` + command + `"`
	if len(l.Args)+len(l.Env) > 0 {
		advice += " with the same --config, --args and --env"
	}
	return advice + " finds out why"
}

// refusal returns the errors among a backend's diagnostics, or nil.
func refusal(backend string, diagnostics []consensus.Diagnostic) error {
	var problems []string
	for _, d := range diagnostics {
		if !d.Warning {
			problems = append(problems, strings.TrimPrefix(d.Path+": "+d.Message, ": "))
		}
	}
	if len(problems) == 0 {
		return nil
	}
	return fmt.Errorf("%s refuses its options (see --options and --config): %s", backend, strings.Join(problems, "; "))
}

func describeExitCode(err error) int {
	if e, ok := errors.AsType[*host.ExitError](err); ok {
		return e.Code
	}
	return cli.ExitFailure
}

func describeBuiltIn(b consensus.Backend, options []byte) (Plugin, error) {
	self, err := os.Executable()
	if err != nil {
		return Plugin{}, err
	}
	return newDescribedPlugin(b.Describe(), b.Validate(options), BuiltIn, self)
}

// Path returns the absolute path of an executable. A misspelt built-in name also looks like a path.
func Path(nameOrPath string) (string, error) {
	path, err := filepath.Abs(nameOrPath)
	if err != nil {
		return "", err
	}
	info, err := os.Stat(path)
	if err == nil && info.IsDir() {
		return "", cli.Usagef("%s is a directory, but a plugin is an executable; \"quorate plugin run %s\" builds one from its source", nameOrPath, nameOrPath)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return "", cli.Usagef("there is neither a built-in plugin (%s) nor a file %s", strings.Join(server.BackendNames(), ", "), nameOrPath)
	}
	return path, nil
}

func newDescribedPlugin(d consensus.Description, diagnostics []consensus.Diagnostic, source, file string) (Plugin, error) {
	sum, err := checksum.File(file)
	if err != nil {
		return Plugin{}, err
	}
	settings, err := SettingsOf(d.ConfigSchema)
	if err != nil {
		return Plugin{}, fmt.Errorf("settings schema of %s: %w", d.Backend, err)
	}
	p := Plugin{
		Name:       d.Backend,
		Version:    d.Version,
		Contract:   fmt.Sprintf("%d.%d", sdk.ProtocolVersion, d.ContractMinor),
		SHA256:     sum,
		Source:     source,
		Settings:   settings,
		Executable: file,
		Secrets:    host.SecretsOf(d.ConfigSchema),
		Refusal:    refusal(d.Backend, diagnostics),
		Limits: Limits{
			Groups:            d.Limits.MaxGroups,
			Members:           d.Limits.MaxMembers,
			ProposalBytes:     d.Limits.MaxProposalBytes,
			InflightProposals: d.Limits.MaxInflightProposals,
			InflightBytes:     d.Limits.MaxInflightBytes,
		},
	}
	if err := d.CheckTopics(); err != nil {
		p.UnfitForTopics = err.Error()
	}
	for _, c := range slices.Sorted(slices.Values(d.Capabilities)) {
		p.Capabilities = append(p.Capabilities, capabilityName(c))
	}
	return p, nil
}

// capabilityName falls back to the number for a capability that this broker does not know.
func capabilityName(c consensus.Capability) string {
	if name := c.String(); c > 0 && name != "unknown" {
		return name
	}
	return fmt.Sprintf("capability-%d", c)
}
