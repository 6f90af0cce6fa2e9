package plugin

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/cmd/internal/plugincatalog"
	"github.com/quorate/quorate/consensus/consensustest/conformance"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/node/configs"
)

func newInfo() *cobra.Command {
	var out output.Flag
	var flags plugincatalog.Flags
	cmd := &cobra.Command{
		Use:   "info PATH|NAME",
		Short: "Describe a plugin, and print the section for the config file",
		Example: `  quorate plugin info etcd-raft
  quorate plugin info /opt/backend/bin/my-raft`,
		Args: flags.Arguments(1),
	}
	out.Register(cmd)
	flags.Register(cmd)
	flags.RegisterChecksum(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		launch, err := flags.Single(cmd, args)
		if err != nil {
			return err
		}
		p, err := plugincatalog.Describe(cmd.Context(), launch)
		if err != nil {
			return err
		}
		if p.Refusal != nil { // the table of settings helps to correct them
			cli.Warnf(cmd, "%v", p.Refusal)
		}
		described := describedPlugin{p, p.Conformance().Topics}
		return out.Show(cmd.OutOrStdout(), described, func(w io.Writer) error { return printPlugin(w, described, launch) })
	}
	return cmd
}

// describedPlugin is the output of `plugin info`.
type describedPlugin struct {
	plugincatalog.Plugin
	Topics conformance.TopicsVerdict `json:"topics"`
}

// topics says whether the plugin can carry topics.
func (p describedPlugin) topics() string {
	if p.Topics.Answer == conformance.TopicsNotJudged {
		return `declared; "quorate plugin verify" checks it`
	}
	return p.Topics.String()
}

// printPlugin describes the plugin in readable form.
func printPlugin(w io.Writer, p describedPlugin, launch plugincatalog.Launch) error {
	rows := [][]any{
		{"name", p.Name},
		{"version", p.Version},
		{"contract", p.Contract},
		{"source", p.Source},
		{"sha256", p.SHA256},
		{"capabilities", orDash(strings.Join(p.Capabilities, ", "))},
		{"members", atMost(uint64(p.Limits.Members), "")},
		{"groups", atMost(uint64(p.Limits.Groups), "")},
		{"proposal", atMost(p.Limits.ProposalBytes, " bytes")},
		{"in flight", atMost(uint64(p.Limits.InflightProposals), " proposals") + ", " + atMost(p.Limits.InflightBytes, " bytes")},
		{"carries topics", p.topics()},
	}
	if lacks(p.Plugin, "learners") {
		rows = append(rows, []any{"membership", "fixed; to add, replace or remove a voter, switch to a backend with learners and back"})
	}
	if lacks(p.Plugin, "leader-transfer") {
		rows = append(rows, []any{"leadership", "cannot be transferred; a leader that stops costs an election, and preferred leaders may not lead"})
	}
	if err := output.Table(w, []string{"plugin", ""}, rows); err != nil {
		return err
	}
	if err := printSettings(w, p.Plugin); err != nil {
		return err
	}
	section, err := configSection(p.Plugin, launch)
	if err != nil {
		return err
	}
	fmt.Fprint(w, "\nFor the config file:\n\n", section)
	return nil
}

// lacks reports whether a replicated backend does not have a capability. A single node needs none of them.
func lacks(p plugincatalog.Plugin, capability string) bool {
	return p.Limits.Members != 1 && !slices.Contains(p.Capabilities, capability)
}

func printSettings(w io.Writer, p plugincatalog.Plugin) error {
	if len(p.Settings) == 0 {
		fmt.Fprintln(w, "\nIt has no settings of its own.")
		return nil
	}
	var rows [][]any
	for _, s := range p.Settings {
		value := "-"
		if s.Default != nil {
			value = fmt.Sprint(s.Default)
		}
		if s.Secret {
			s.Type, s.Range = "secret", "or "+s.Name+host.SecretFileSuffix
		}
		rows = append(rows, []any{s.Name, s.Type, value, orDash(s.Range), s.Meaning})
	}
	fmt.Fprintln(w)
	return output.Table(w, []string{"setting", "type", "default", "allowed", "meaning"}, rows)
}

// configSection returns a section to paste into a config file. Secrets and variables are masked in it.
func configSection(p plugincatalog.Plugin, l plugincatalog.Launch) (string, error) {
	section, indent := fmt.Sprintf("consensus:\n  backend: %s\n", p.Name), "  "
	env, envErr := json.Marshal(host.MaskEnvironment(l.Env)) // JSON is valid YAML
	options, err := json.Marshal(l.ShownOptions(p))
	if p.Source != plugincatalog.BuiltIn {
		indent = "      "
		section = fmt.Sprintf("consensus:\n  backend: %[1]s # for the metadata; topics choose it with quorate.replication=%[1]s\n"+
			"  backends:\n    %[1]s:\n      external:\n        path: %[2]q\n        sha256: %[3]s\n", sectionName(p.Name), p.Source, p.SHA256)
		if l.Lines {
			section += "        lines: true\n"
		}
		if len(l.Args) > 0 {
			section += fmt.Sprintf("        args: %s\n", configs.QuotedList(l.Args))
		}
		if len(l.Env) > 0 {
			section += fmt.Sprintf("        env: %s\n", env)
		}
	}
	if len(l.Options) > 0 {
		section += fmt.Sprintf("%soptions: %s\n", indent, options)
	}
	return section, cmp.Or(envErr, err)
}

// validSection matches names that the config file takes for a section.
var validSection = regexp.MustCompile(`^[a-z][\w-]{0,63}$`)

// sectionName returns the name for an external plugin's section: its own, unless that is taken or not allowed.
func sectionName(plugin string) string {
	plugin = strings.ToLower(plugin) // as in quorate.replication
	reserved := []string{configs.ExternalBackend, metadata.InSyncReplicas, "null", "true", "false"}
	if !validSection.MatchString(plugin) || configs.IsBuiltIn(plugin) || slices.Contains(reserved, plugin) {
		return "my-backend"
	}
	return plugin
}

// atMost formats a limit, or returns a dash if the backend leaves it to the SDK.
func atMost(n uint64, unit string) string {
	if n == 0 {
		return "-"
	}
	return fmt.Sprintf("at most %d%s", n, unit)
}

func orDash(s string) string { return cmp.Or(s, "-") }
