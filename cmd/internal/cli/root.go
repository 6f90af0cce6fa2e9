// Package cli holds what all commands share: the root command, help, the rules for flags, argument checks,
// escaping, exit codes and the environment.
package cli

import (
	"context"
	"io"
	"os"
	"os/signal"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/mattn/go-isatty"
	"github.com/spf13/cobra"
)

// Run executes the command line, and exits the process. A signal cancels the command's context.
func Run(root *cobra.Command) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second Ctrl-C ends the process immediately
	out := &checkedOutput{w: os.Stdout}
	if !isatty.IsTerminal(os.Stdout.Fd()) { // full-screen commands need the terminal itself
		root.SetOut(out)
	}
	err := root.ExecuteContext(ctx)
	stop()
	if failed := out.failed.Load(); err == nil && failed != nil {
		err = *failed
	}
	os.Exit(ExitCode(err, os.Stderr))
}

// UntilHangup returns a context that also ends when the terminal is closed, for a command that must clean up. Under
// nohup the command continues instead.
func UntilHangup(ctx context.Context) (context.Context, context.CancelFunc) {
	if signal.Ignored(syscall.SIGHUP) {
		return context.WithCancel(ctx)
	}
	return signal.NotifyContext(ctx, syscall.SIGHUP)
}

// checkedOutput remembers the first failed write, so that no command succeeds without its output.
type checkedOutput struct {
	w      io.Writer
	failed atomic.Pointer[error]
}

func (o *checkedOutput) Write(p []byte) (int, error) {
	n, err := o.w.Write(p)
	if err != nil {
		o.failed.CompareAndSwap(nil, new(err))
	}
	return n, err
}

// addTemplateFuncs runs once, because cobra keeps them in an unguarded map for all commands.
var addTemplateFuncs = sync.OnceFunc(func() { cobra.AddTemplateFunc("flags", FlagUsages) })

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
	root.SetFlagErrorFunc(flagError)
	addTemplateFuncs()
	root.SetUsageTemplate(usageTemplate)
	root.SetHelpTemplate("{{with or .Long .Short}}{{.}}\n\n{{end}}{{.UsageString}}")
	Parent(root, commands...)
	root.InitDefaultHelpCmd()
	for _, cmd := range AllBelow(root) {
		cmd.InitDefaultHelpFlag()
		cmd.Flags().Lookup("help").Usage = "show this help"
		readAsTyped(cmd)
		readPaths(cmd)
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
