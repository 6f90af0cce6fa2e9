package main

import (
	"github.com/spf13/cobra"
)

// rootFor returns a root command with the subcommands that args can reach. A node does not need the tools, whose
// flags would stay in its memory for as long as it runs.
func rootFor(args []string) *cobra.Command {
	if len(args) > 0 && args[0] == "serve" {
		return newRoot(newServe())
	}
	return newRoot(newServe(), newInit(), newCertificate(), newUser(), newPlugin(), newConfig(), newTopic(), newProduce(), newConsume(), newGroup(),
		newTxn(), newACL(), newQuota(), newBroker(), newCluster(), newConsensus(), newLog(), newBench(), newDemo(), newCompare(), newVersion())
}

func newRoot(commands ...*cobra.Command) *cobra.Command {
	root := &cobra.Command{
		Use:   "quorate",
		Short: "A Kafka-compatible broker whose consensus is a plugin",
		Long: `Quorate is a Kafka-compatible broker. Its metadata is one replicated log, kept by a
consensus plugin. etcd-raft and hashicorp-raft are built in; any other executable that
follows the contract can take their place.

  quorate serve --dev                     a single node on 127.0.0.1:9092
  quorate serve --config quorate.yaml     a node of a cluster`,
		SilenceUsage:  true,
		SilenceErrors: true,
	}
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		return usagef("%w; see %s --help", err, cmd.CommandPath())
	})
	cobra.AddTemplateFunc("flags", flagUsages)
	root.SetUsageTemplate(usageTemplate)
	root.SetHelpTemplate("{{with or .Long .Short}}{{.}}\n\n{{end}}{{.UsageString}}")
	parent(root, commands...)
	root.InitDefaultHelpCmd()
	for _, cmd := range allBelow(root) {
		cmd.InitDefaultHelpFlag()
		cmd.Flags().Lookup("help").Usage = "show this help"
	}
	return root
}

// allBelow returns a command and all its descendants.
func allBelow(cmd *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{cmd}
	for _, c := range cmd.Commands() {
		all = append(all, allBelow(c)...)
	}
	return all
}
