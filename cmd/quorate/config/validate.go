package config

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/cmd/quorate/server"
	"github.com/quorate/quorate/configs"
)

func newValidate() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "validate FILE",
		Short: "Report every problem in a config file; exit code 2 if there is one",
		Args:  cli.Arguments(1, 1),
	}
	configs.AddFlags(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		cfg, err := server.LoadConfig(configs.Source{Path: args[0], Env: cli.SettingsEnvironment(), Flags: cmd.Flags()}, cmd.ErrOrStderr())
		if err != nil {
			return err
		}
		if err := validateOptions(cmd, cfg, args[0]); err != nil {
			return err
		}
		fmt.Fprintf(cmd.OutOrStdout(), "%s is valid: node %d of cluster %s, backend %s\n", args[0], cfg.Node.ID, cfg.Cluster.ID, cfg.Consensus.Backend)
		return nil
	}
	return cmd
}

// validateOptions has the backend itself check its options.
func validateOptions(cmd *cobra.Command, cfg configs.Config, file string) error {
	diagnostics, err := server.DiagnoseBuiltIn(cfg)
	if err == nil && !configs.IsBuiltIn(cfg.Consensus.Backend) {
		diagnostics, err = server.DiagnoseExternal(cmd.Context(), cfg)
	}
	if err != nil {
		return err
	}
	return server.ReportOptions(cfg, file, diagnostics, cmd.ErrOrStderr())
}
