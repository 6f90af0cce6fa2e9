package main

import (
	"os"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/cmd/quorate/server"
)

// rootFor returns a root command with the subcommands that args can reach. A node does not need the tools, whose
// flags would stay in its memory for as long as it runs.
func rootFor(args []string) *cobra.Command {
	serve := server.NewServe(os.Args[0])
	if len(args) > 0 && args[0] == "serve" {
		return cli.NewRoot(serve)
	}
	return cli.NewRoot(serve, cli.Keywords(newInit(), "backend"), newCertificate(), newUser(), newPlugin(), newConfig(), newTopic(),
		newProduce(), newConsume(), newGroup(), newTxn(), newACL(), newQuota(), newBroker(), newCluster(), newConsensus(), newLog(),
		newBench(), cli.Keywords(newDemo(), "backend"), newCompare(), cli.NewVersion())
}
