// Command quorate is the broker, its consensus plugins and its admin tools in one
// binary. `quorate serve` runs a node; `quorate --help` lists the rest.
//
// This package only assembles the commands, and its tests run command lines that span several of them. Each noun of
// the command line is a package, such as topic or consensus, with a file for each verb. The nouns share the
// packages in cmd/internal, chiefly these:
//
//	cli          the root command, the rules for flags, exit codes
//	output       tables, JSON and YAML
//	login        TLS, credentials and profiles
//	kafka        the connection to Kafka listeners
//	adminclient  the connection to admin listeners
//	catalog      what a consensus plugin says about itself
//
// core/node/metadatarecovery has the logic of export, recovery and restore, and core/adminclient computes what the commands
// show of a cluster.
package main

import (
	"os"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/server"
	"github.com/quorate/quorate/cmd/internal/tempdir"
	"github.com/quorate/quorate/cmd/quorate/acl"
	"github.com/quorate/quorate/cmd/quorate/aside"
	"github.com/quorate/quorate/cmd/quorate/backup"
	"github.com/quorate/quorate/cmd/quorate/bench"
	"github.com/quorate/quorate/cmd/quorate/broker"
	"github.com/quorate/quorate/cmd/quorate/cluster"
	"github.com/quorate/quorate/cmd/quorate/compare"
	"github.com/quorate/quorate/cmd/quorate/config"
	"github.com/quorate/quorate/cmd/quorate/consensus"
	"github.com/quorate/quorate/cmd/quorate/consume"
	"github.com/quorate/quorate/cmd/quorate/demo"
	"github.com/quorate/quorate/cmd/quorate/group"
	"github.com/quorate/quorate/cmd/quorate/log"
	"github.com/quorate/quorate/cmd/quorate/mirror"
	"github.com/quorate/quorate/cmd/quorate/plugin"
	"github.com/quorate/quorate/cmd/quorate/produce"
	"github.com/quorate/quorate/cmd/quorate/quota"
	"github.com/quorate/quorate/cmd/quorate/setup"
	"github.com/quorate/quorate/cmd/quorate/topic"
	"github.com/quorate/quorate/cmd/quorate/txn"
	"github.com/quorate/quorate/cmd/quorate/user"
	"github.com/quorate/quorate/consensus/consensustest/fsyncpause"
	"github.com/quorate/quorate/core/cluster/metadata"
)

func main() {
	server.ServeIfPlugin(os.Args[1:])
	if len(os.Args) == 3 && os.Args[1] == tempdir.Command {
		os.Exit(cli.ExitCode(tempdir.Sweep(os.Args[2], os.Stdin), os.Stderr))
	}
	if len(os.Args) > 1 && os.Args[1] == fsyncpause.Command {
		os.Exit(cli.ExitCode(fsyncpause.Exec(os.Args[2:]), os.Stderr))
	}
	cli.Run(rootFor(os.Args[1:]))
}

// rootFor returns a root command with the subcommands that args can reach. A node does not need the tools, whose
// flags would stay in its memory for as long as it runs.
func rootFor(args []string) *cobra.Command {
	serve := server.NewServe(os.Args[0])
	if len(args) > 0 && args[0] == "serve" {
		return cli.NewRoot(serve)
	}
	return cli.NewRoot(serve, server.NewProbe(), setup.NewInit(), setup.NewCertificate(), config.NewCommand(),
		topic.NewCommand(), produce.NewCommand(), consume.NewCommand(), group.NewCommand(), txn.NewCommand(),
		user.NewCommand(), acl.NewCommand(), quota.NewCommand(), mirror.NewCommand(), backup.NewCommand(),
		broker.NewCommand(), cluster.NewCommand(), consensus.NewCommand(), log.NewCommand(), aside.NewCommand(),
		plugin.NewCommand(), bench.NewCommand(), demo.NewCommand(), compare.NewCommand(), cli.NewVersion(metadata.LatestFeatureLevel))
}
