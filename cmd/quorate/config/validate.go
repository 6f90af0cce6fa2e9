package config

import (
	"cmp"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/server"
	"github.com/quorate/quorate/core/node/backend"
	"github.com/quorate/quorate/core/node/configs"
)

func newValidate() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "validate FILE",
		Short: "Report every problem in a config file; exit code 2 if there is one",
		Long: `Report every problem in a config file; exit code 2 if there is one.

The environment and flags override the file, as they do for a node. If the environment has
a node's settings, FILE can be left out. On the node's own machine, the command also warns
if the file would take a consensus backend away from topics.`,
	}
	path := takeFile(cmd, !configs.DescribesNode(cli.SettingsEnvironment()))
	configs.AddFlags(cmd.Flags())
	cmd.Flags().Bool(checkStoreFlag, false, "also write, read, list and delete a small object in the object store")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if running := os.Getenv(runningVariable); running != "" && *path != "" {
			return validateRollout(cmd, *path, running)
		}
		return validate(cmd, *path)
	}
	return cmd
}

// validate checks one node's configuration. file may be empty.
func validate(cmd *cobra.Command, file string) error {
	cfg, err := server.LoadConfig(configs.Source{Path: file, Env: cli.SettingsEnvironment(), Flags: cmd.Flags()}, cmd.ErrOrStderr())
	if err != nil {
		return err
	}
	if err := validateOptions(cmd, cfg, file); err != nil {
		return err
	}
	warnOfFullDisk(cmd, cfg)
	warnOfLeavingTopics(cmd, cfg)
	fmt.Fprintf(cmd.OutOrStdout(), "%s is valid: node %d of cluster %s, backend %s\n", cmp.Or(file, "the configuration"), cfg.Node.ID, cfg.Cluster.ID, cmp.Or(cfg.Consensus.TypedPath, cfg.Consensus.Backend))
	return checkStore(cmd, cfg.Tiering)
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
	diagnostics = append(diagnostics, backend.DiagnoseDefaultReplication(cmd.Context(), cfg)...)
	return server.ReportOptions(cfg, file, diagnostics, cmd.ErrOrStderr())
}

// warnOfLeavingTopics compares the file with the topics in the node's data directory, if this machine has that.
func warnOfLeavingTopics(cmd *cobra.Command, cfg configs.Config) {
	warnings, err := backend.WarnOfLeavingTopics(cmd.Context(), cfg)
	if err != nil {
		cli.Warnf(cmd, "cannot tell whether topics would lose their backend: %v", err)
	}
	for _, warning := range warnings {
		cli.Warnf(cmd, "%s", warning)
	}
}
