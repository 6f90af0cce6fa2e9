// Command quorate is the broker, its consensus plugins and its admin tools in one
// binary. `quorate serve` runs a node; `quorate --help` lists the rest.
package main

import (
	"os"

	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/cmd/quorate/scratch"
	"github.com/quorate/quorate/cmd/quorate/server"
	"github.com/quorate/quorate/consensus/consensustest/syncgate"
)

func main() {
	server.ServeIfPlugin(os.Args[1:])
	if len(os.Args) == 3 && os.Args[1] == scratch.Command {
		os.Exit(cli.ExitCode(scratch.Sweep(os.Args[2], os.Stdin), os.Stderr))
	}
	if len(os.Args) > 1 && os.Args[1] == syncgate.Command {
		os.Exit(cli.ExitCode(syncgate.Exec(os.Args[2:]), os.Stderr))
	}
	cli.Run(rootFor(os.Args[1:]))
}
