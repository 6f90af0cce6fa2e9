// Package bench implements `quorate bench`. Package benchload generates the load and measures it.
package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/cmd/lab/benchload"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/humanize"
)

// NewCommand returns `quorate bench`.
func NewCommand() *cobra.Command {
	return cli.Parent(&cobra.Command{
		Use:   "bench",
		Short: "Benchmark a cluster under load",
		Long: `Benchmark a cluster under load. Any cluster that speaks Kafka's protocol will do.

With --rate, the latency of a record counts from the time at which it should have been
sent, even if it was sent later.`,
	}, newProduce(), newConsume(), newEndToEnd(), newSink())
}

// runFlags are the flags that all workloads share.
type runFlags struct {
	conn        kafka.Connection
	connections int
	records     int64
	duration    time.Duration
	warmup      time.Duration
	pids        []int
	progress    time.Duration
	output      output.Flag
}

func (f *runFlags) register(cmd *cobra.Command) {
	f.conn.Register(cmd)
	flags := cmd.Flags()
	flags.IntVar(&f.connections, "connections", 1, "clients, each with its own connections to the brokers")
	flags.Int64VarP(&f.records, "records", "n", 0, "stop after `N` records")
	flags.VarP((*cli.Duration)(&f.duration), "duration", "d", "stop after this time")
	cli.DurationVar(flags, &f.warmup, "warmup", 0, "duration of the unmeasured warm-up")
	flags.IntSliceVar(&f.pids, "server-pid", nil, "`processes` of the server on this machine: reports the CPU and memory that they and their children use")
	cli.DurationVar(flags, &f.progress, "progress", 5*time.Second, "how often to print progress on stderr; 0s: never")
	f.output.Register(cmd)
}

func (f *runFlags) check() error {
	switch {
	case f.connections < 1:
		return cli.Usagef("--connections is %d; at least 1 is needed", f.connections)
	case f.records < 0:
		return cli.Usagef("--records is %d; it must not be negative", f.records)
	case f.duration < 0 || f.warmup < 0 || f.progress < 0:
		return cli.Usagef("durations must not be negative")
	case f.duration > 0 && f.warmup >= f.duration:
		return cli.Usagef("--warmup %v must be shorter than --duration %v", f.warmup, f.duration)
	}
	return nil
}

// tell prints progress lines.
func (f *runFlags) tell(w io.Writer) func(benchload.Progress) {
	return func(p benchload.Progress) { fmt.Fprintln(w, p.Line()) }
}

// result is what a workload measured.
type result interface{ Print(w io.Writer) }

// print prints a result, and then returns an error if records were lost.
func (f *runFlags) print(cmd *cobra.Command, r result, lost int64) error {
	err := f.output.Show(cmd.OutOrStdout(), r, func(w io.Writer) error {
		r.Print(w)
		return nil
	})
	if err == nil && lost > 0 {
		err = fmt.Errorf("%s lost; the errors above say why", humanize.Was(lost, "record"))
	}
	if err == nil && cmd.Context().Err() != nil {
		return cli.Exit(cli.ExitInterrupted, nil)
	}
	return err
}

// failed explains a workload's error.
func (f *runFlags) failed(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return cli.Quietly(ctx, err)
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return clienterror.New("the cluster at "+strings.Join(f.conn.Bootstrap, ", ")+" did not answer in time", err)
	}
	return clienterror.Explain(err, "")
}

// ping returns a readable error if no broker answers.
func (f *runFlags) ping(ctx context.Context) error {
	client, err := f.conn.NewClient()
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, f.conn.Timeout)
	defer cancel()
	if err := f.conn.Ping(ctx, client); err != nil {
		return f.conn.Unreachable(err)
	}
	return nil
}
