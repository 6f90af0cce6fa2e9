// Package plugin implements `quorate plugin`.
package plugin

import (
	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/server"
)

// NewCommand returns `quorate plugin`.
func NewCommand() *cobra.Command {
	return cli.Parent(&cobra.Command{Use: "plugin", Short: "Work with consensus plugins: the built-in ones and your own"}, newInfo(), newList(), newDoctor(), newScaffold(), newUpdateSDK(), newRun(), newSimulate(), newTestStore(), newVerify(), &cobra.Command{
		Use:       "serve NAME",
		Short:     "Run a built-in consensus backend; started by the broker, not by users",
		Args:      cli.Arguments(1, 1),
		ValidArgs: server.BackendNames(),
		Hidden:    true,
		Run:       func(_ *cobra.Command, args []string) { server.ServePlugin(args[0]) },
	})
}
