// Package cli holds what all commands share: the root command, help, argument checks, exit codes and the environment.
package cli

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"
)

// Run executes the command line, and exits the process. A signal cancels the command's context.
func Run(root *cobra.Command) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second Ctrl-C ends the process immediately
	err := root.ExecuteContext(ctx)
	stop()
	os.Exit(ExitCode(err, os.Stderr))
}

// NewRoot returns the quorate command with these subcommands.
func NewRoot(commands ...*cobra.Command) *cobra.Command {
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
		return Usagef("%w; see %s --help", err, cmd.CommandPath())
	})
	cobra.AddTemplateFunc("flags", flagUsages)
	root.SetUsageTemplate(usageTemplate)
	root.SetHelpTemplate("{{with or .Long .Short}}{{.}}\n\n{{end}}{{.UsageString}}")
	Parent(root, commands...)
	root.InitDefaultHelpCmd()
	for _, cmd := range AllBelow(root) {
		cmd.InitDefaultHelpFlag()
		cmd.Flags().Lookup("help").Usage = "show this help"
	}
	return root
}

// AllBelow returns a command and all its descendants.
func AllBelow(cmd *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{cmd}
	for _, c := range cmd.Commands() {
		all = append(all, AllBelow(c)...)
	}
	return all
}
