package plugin

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/cmd/internal/plugincatalog"
	"github.com/quorate/quorate/cmd/internal/server"
	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensustest/conformance"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/node/configs"
)

// listedPlugin is one line of `plugin list`.
type listedPlugin struct {
	plugincatalog.Plugin
	Level string `json:"level"` // from the certificate next to the executable, or "-" if there is none
	// NoLevel explains why an existing certificate is invalid.
	NoLevel string `json:"certificate_problem,omitempty"`
	// Durability is "judged", or why the certificate does not cover it.
	Durability string `json:"durability,omitempty"`
	// Carried holds the largest sizes that the kit has verified.
	Carried conformance.Carried `json:"carried,omitzero"`
	// Topics says whether the plugin can carry topics.
	Topics conformance.TopicsVerdict `json:"topics,omitzero"`
	InUse  bool                      `json:"in_use"`
	Error  string                    `json:"error,omitempty"` // why the plugin could not be queried
}

func newList() *cobra.Command {
	var out output.Flag
	var path string
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the built-in plugins and those that a config file names",
		Args:  cli.Arguments(0, 0),
	}
	out.Register(cmd)
	cmd.Flags().StringVarP(&path, "config", "c", "", "the config `file` of a node")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		var cfg configs.Config
		if path != "" {
			var err error
			if cfg, err = server.LoadConfig(configs.Source{Path: path, Env: cli.SettingsEnvironment()}, cmd.ErrOrStderr()); err != nil {
				return err
			}
		}
		list, err := listPlugins(cmd, cfg)
		if err != nil {
			return err
		}
		var rows [][]any
		for _, p := range list {
			rows = append(rows, p.row())
		}
		return out.Print(cmd.OutOrStdout(), list, []string{"name", "version", "contract", "level", "sha256", "source", "in use", "members", "groups", "proposal", "snapshot", "topics"}, rows)
	}
	return cmd
}

// listPlugins returns the built-in plugins by name, then the external ones.
func listPlugins(cmd *cobra.Command, cfg configs.Config) ([]listedPlugin, error) {
	var list []listedPlugin
	for _, name := range server.BackendNames() {
		p, err := plugincatalog.Describe(cmd.Context(), plugincatalog.Launch{Backend: name})
		if err != nil {
			return nil, err
		}
		list = append(list, listed(p, name == cfg.Consensus.Backend))
	}
	if cfg.Consensus.External.Path != "" {
		list = append(list, listExternal(cmd, cfg, host.External))
	}
	for _, name := range slices.Sorted(maps.Keys(cfg.Consensus.Backends)) {
		if cfg.Consensus.Backends[name].External.Path != "" {
			list = append(list, listExternal(cmd, cfg, name))
		}
	}
	return list, nil
}

func listExternal(cmd *cobra.Command, cfg configs.Config, section string) listedPlugin {
	b, _ := cfg.Definition(section)
	inUse := cfg.Consensus.Backend == section
	p, err := plugincatalog.Describe(cmd.Context(), plugincatalog.Configured(cfg, section))
	if err != nil { // list it anyway, because users look here for the problem
		p.Name, p.Source, p.SHA256 = section, b.External.Path, b.External.SHA256
		return listedPlugin{Plugin: p, Level: "-", InUse: inUse, Error: err.Error()}
	}
	return listed(p, inUse)
}

// listed returns a plugin's list entry, with the level from its certificate.
func listed(p plugincatalog.Plugin, inUse bool) listedPlugin {
	known := p.Conformance()
	l := listedPlugin{Plugin: p, Level: known.Level(), NoLevel: known.Problem, Topics: known.Topics, InUse: inUse}
	if c := known.Certificate; c.Level > 0 {
		l.Carried = c.Carried
		l.Durability = cmp.Or(c.Durability, "not judged: the certificate predates the durability checks")
	}
	return l
}

// shortSum is how much of a checksum a table shows.
const shortSum = 12

func (p listedPlugin) row() []any {
	inUse := "-"
	if p.InUse {
		inUse = "yes"
	}
	if p.Error != "" {
		inUse = "yes, but: " + p.Error
	}
	level := p.Level
	if p.NoLevel != "" {
		level = "- (certificate does not match)"
	}
	if strings.HasPrefix(p.Durability, "not judged") {
		level += ", durability not judged"
	}
	row := []any{p.Name, orDash(p.Version), orDash(p.Contract), level, p.SHA256[:min(len(p.SHA256), shortSum)], p.Source, inUse}
	limits := consensus.Limits{MaxMembers: p.Limits.Members, MaxGroups: p.Limits.Groups, MaxProposalBytes: p.Limits.ProposalBytes}
	for i, load := range conformance.Loads(limits, p.Carried) {
		cell := formatLimit(load)
		if i == 0 && p.Error == "" && lacks(p.Plugin, "learners") { // the members
			cell += ", fixed"
		}
		row = append(row, cell)
	}
	if p.Topics.Answer == conformance.TopicsNotJudged {
		return append(row, "declared") // its description allows topics, which is all that a broker asks for
	}
	return append(row, orDash(string(p.Topics.Answer)))
}

// formatLimit returns a plugin's declared limit, and the size that the kit observed if that is lower.
func formatLimit(l conformance.Load) string {
	switch {
	case l.Seen == "-" || l.Seen == l.Limit:
		return l.Limit
	case l.Limit == "-":
		return l.Seen + " seen"
	default:
		return l.Limit + ", " + l.Seen + " seen"
	}
}
