package main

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
	"time"

	"github.com/quorate/quorate/cmd/quorate/checksum"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/cmd/quorate/server"
	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
)

// describeTimeout bounds the start of a plugin that is only asked for its description.
const describeTimeout = 30 * time.Second

// builtIn is the source of plugins that are in this binary.
const builtIn = "built in"

// describedPlugin is a plugin, and where it comes from.
type describedPlugin struct {
	Name         string       `json:"name"`
	Version      string       `json:"version"`
	Contract     string       `json:"contract"`
	SHA256       string       `json:"sha256"`
	Source       string       `json:"source"` // "built in", or the path of the executable
	Capabilities []string     `json:"capabilities"`
	Limits       pluginLimits `json:"limits"`
	Settings     []setting    `json:"settings"`
}

// pluginLimits are a backend's bounds; zero means that it leaves them to the SDK.
type pluginLimits struct {
	Groups            uint32 `json:"max_groups"`
	Members           uint32 `json:"max_members"`
	ProposalBytes     uint64 `json:"max_proposal_bytes"`
	InflightProposals uint32 `json:"max_inflight_proposals"`
	InflightBytes     uint64 `json:"max_inflight_bytes"`
}

// describePlugin returns a plugin's description. A built-in plugin is found by name and queried in process. An external
// one is started from its path, with args and env as under a broker, and its checksum is verified if configured.
func describePlugin(ctx context.Context, nameOrPath string, external host.Spec) (describedPlugin, error) {
	if newBackend, ok := server.Backends[nameOrPath]; ok {
		return describeBuiltIn(newBackend())
	}
	path, err := pluginPath(nameOrPath)
	if err != nil {
		return describedPlugin{}, err
	}
	dir, err := os.MkdirTemp("", "quorate-plugin-")
	if err != nil {
		return describedPlugin{}, err
	}
	defer os.RemoveAll(dir)
	external.Name, external.Path, external.RunDir = host.External, path, dir
	ctx, cancel := context.WithTimeout(ctx, describeTimeout)
	defer cancel()
	d, _, err := host.Describe(ctx, external, slog.New(slog.DiscardHandler))
	if err != nil {
		return describedPlugin{}, cli.Exit(describeExitCode(err), fmt.Errorf("%w; \"quorate plugin doctor %s\" finds out why", err, nameOrPath))
	}
	return newDescribedPlugin(d, path, path)
}

func describeExitCode(err error) int {
	if e, ok := errors.AsType[*host.ExitError](err); ok {
		return e.Code
	}
	return cli.ExitFailure
}

func describeBuiltIn(b consensus.Backend) (describedPlugin, error) {
	self, err := os.Executable()
	if err != nil {
		return describedPlugin{}, err
	}
	return newDescribedPlugin(b.Describe(), builtIn, self)
}

// pluginPath returns the absolute path of an executable. A misspelt built-in name also looks like a path.
func pluginPath(nameOrPath string) (string, error) {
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

func newDescribedPlugin(d consensus.Description, source, file string) (describedPlugin, error) {
	sum, err := checksum.File(file)
	if err != nil {
		return describedPlugin{}, err
	}
	settings, err := settingsOf(d.ConfigSchema)
	if err != nil {
		return describedPlugin{}, fmt.Errorf("settings schema of %s: %w", d.Backend, err)
	}
	p := describedPlugin{
		Name:     d.Backend,
		Version:  d.Version,
		Contract: fmt.Sprintf("%d.%d", contractMajor, d.ContractMinor),
		SHA256:   sum,
		Source:   source,
		Settings: settings,
		Limits: pluginLimits{
			Groups:            d.Limits.MaxGroups,
			Members:           d.Limits.MaxMembers,
			ProposalBytes:     d.Limits.MaxProposalBytes,
			InflightProposals: d.Limits.MaxInflightProposals,
			InflightBytes:     d.Limits.MaxInflightBytes,
		},
	}
	for _, c := range slices.Sorted(slices.Values(d.Capabilities)) {
		p.Capabilities = append(p.Capabilities, capabilityName(c))
	}
	return p, nil
}

// capabilityNames holds readable names for the capabilities in consensus.proto.
var capabilityNames = map[consensus.Capability]string{
	consensus.CapMultiGroup:        "multi-group",
	consensus.CapLearners:          "learners",
	consensus.CapJointConsensus:    "joint-consensus",
	consensus.CapLeaderTransfer:    "leader-transfer",
	consensus.CapFollowerReadIndex: "follower-read-index",
	consensus.CapPreVote:           "pre-vote",
	consensus.CapCheckQuorum:       "check-quorum",
	consensus.CapAppendNotify:      "append-notify",
	consensus.CapTLSReload:         "tls-reload",
	consensus.CapWitness:           "witness",
	consensus.CapGroupQuiesce:      "group-quiesce",
}

// capabilityName falls back to the number for a capability that this broker does not know.
func capabilityName(c consensus.Capability) string {
	if name, ok := capabilityNames[c]; ok {
		return name
	}
	return fmt.Sprintf("capability-%d", c)
}
