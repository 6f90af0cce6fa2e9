package config

import (
	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/cmd/internal/server"
	"github.com/quorate/quorate/core/node/configs"
)

func newExplain() *cobra.Command {
	var out output.Flag
	cmd := &cobra.Command{
		Use:   "explain [FILE]",
		Short: "Show every setting with its value, origin and meaning",
		Long: `Show every setting with its value, origin and meaning. Without a file, it shows the defaults.

A plugin that has options is started briefly, to ask which of them are secret. Those are hidden.`,
	}
	out.Register(cmd)
	path := takeFile(cmd, false)
	configs.AddFlags(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		src := configs.Source{Path: *path, Env: cli.SettingsEnvironment(), Flags: cmd.Flags()}
		cfg, err := server.LoadConfig(src, cmd.ErrOrStderr())
		if err != nil {
			return err
		}
		hideSecrets(cmd, cfg)
		entries := configs.Entries(src, cfg)
		var rows [][]any
		for _, e := range entries {
			rows = append(rows, []any{e.Key, e.Value, e.Origin, e.Meaning})
		}
		return out.Print(cmd.OutOrStdout(), entries, []string{"key", "value", "from", "meaning"}, rows)
	}
	return cmd
}
