package config

import (
	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
)

// takeFile lets a command take its config file as an argument or with --config. The result is set when the command runs.
func takeFile(cmd *cobra.Command, required bool) *string {
	path := cmd.Flags().StringP("config", "c", "", "the config `file`, in place of the argument")
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if required && *path == "" {
			return cli.Arguments(1, 1)(cmd, args)
		}
		return cli.Arguments(0, 1)(cmd, args)
	}
	cmd.PreRunE = func(_ *cobra.Command, args []string) error {
		if len(args) == 0 {
			return nil
		}
		if *path != "" && *path != args[0] {
			return cli.Usagef("both %s and --config %s are given; name one config file", args[0], *path)
		}
		*path = args[0]
		return nil
	}
	return path
}
