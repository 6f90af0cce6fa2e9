package plugin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/plugincatalog"
	"github.com/quorate/quorate/consensus/jsonlines"
	"github.com/quorate/quorate/consensus/sdk/replicated/simulation"
)

func newSimulate() *cobra.Command {
	var flags plugincatalog.Flags
	var req simulation.Request
	cmd := &cobra.Command{
		Use:   "simulate PATH",
		Short: "Run an algorithm that speaks lines of JSON under simulated faults",
		Long: `Run an algorithm that speaks lines of JSON under simulated faults.

Messages are lost and late, and replicas pause and crash. If the algorithm breaks a rule,
the command shrinks the schedule, explains it, draws it, and exits with 1. The same seed
gives the same verdict on every machine. An algorithm in Go is simulated by its go test.`,
		Example: "  quorate plugin simulate ./raft.py --effort 0.01",
		Args:    flags.Arguments(1),
	}
	f := cmd.Flags()
	f.Uint64Var(&req.Seed, "seed", 1, "`number` that chooses the schedules")
	f.Float64Var(&req.Effort, "effort", 1, "`factor` for the amount of work; 1 takes Python a few minutes")
	f.BoolVar(&req.Shrink, "shrink", true, "simplify the schedule of a failure")
	f.StringVar(&req.Replay, "replay", "", "run only this `schedule`, which a failure has printed")
	f.StringVar(&req.Out, "diagrams", "", "`directory` for the diagram of a failure (default: the one for temporary files)")
	flags.RegisterSettings(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !(req.Effort > 0) {
			return cli.Usagef("--effort is %v, but must be positive", req.Effort)
		}
		return withProgram(cmd, args, &flags, jsonlines.KindAlgorithm, func(ctx context.Context, p tested) error {
			shown, err := flags.Words(p.secrets)
			if err != nil {
				return err
			}
			words := append([]string{"quorate", "plugin", "simulate", flags.Given.Backend}, shown...)
			req.Repeat = strings.Join(plugincatalog.ShellWords(words), " ") + " --replay="
			req.Log, req.Notices = cmd.ErrOrStderr(), cmd.ErrOrStderr()
			return simulate(ctx, p, req, cmd.OutOrStdout())
		})
	}
	return cmd
}

func simulate(ctx context.Context, p tested, req simulation.Request, out io.Writer) error {
	fmt.Fprintf(out, "simulating %s\n", p.Name())
	summary, err := simulation.Simulate(ctx, simulation.Config{New: p.Backend, Options: p.options}, req)
	if report, ok := errors.AsType[simulation.Report](err); ok {
		fmt.Fprintln(out, p.redact(string(report)))
		return cli.Exit(cli.ExitFailure, nil)
	}
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(out, summary)
	return err
}
