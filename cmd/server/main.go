// Command server is quorate without the tools. The packaged service runs it, because every linked package costs a node
// memory, even if the node never calls it (docs/adr/0013-a-server-without-the-tools.md).
package main

import (
	"os"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/server"
)

const limits = "this executable only runs a node; all other commands are in the full quorate, which packages install in /usr/bin"

func main() {
	server.ServeIfPlugin(os.Args[1:])
	root := cli.NewRoot(server.NewServe("quorate"), cli.NewVersion())
	root.Long += "\n\nNote: " + limits + "."
	root.FParseErrWhitelist.UnknownFlags = true // a tool's flags must not hide the error about its command
	root.RunE = func(cmd *cobra.Command, args []string) error {
		switch {
		case len(args) > 0:
			return cli.Usagef("there is no command %q: %s", args[0], limits)
		case len(os.Args) > 1:
			return cli.Usagef("unknown flag %s: a command must come first; see quorate --help", os.Args[1])
		default:
			return cmd.Help()
		}
	}
	cli.Run(root)
}
