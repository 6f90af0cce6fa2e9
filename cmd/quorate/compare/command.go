package compare

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"

	"github.com/charmbracelet/x/term"
	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/server"
	"github.com/quorate/quorate/cmd/lab/netdelay"
	"github.com/quorate/quorate/core/node/outputfile"
	"github.com/quorate/quorate/core/parse"
)

// NewCommand returns `quorate compare`.
func NewCommand() *cobra.Command {
	cfg := Config{Source: Source{BuiltIn: server.Backends}, Workload: defaultWorkload}
	var form, page, share string
	var connection connectionFlags
	cmd := &cobra.Command{
		Use:   "compare BACKEND BACKEND [BACKEND...]",
		Short: "Measure consensus backends side by side",
		Long: `Measure consensus backends side by side, each on its own cluster of three nodes, in turn.
Topics that each backend replicates are measured beside topics with in-sync replicas
(isr), to help you choose a value for quorate.replication.

By default, throughput, latency, CPU and outages are measured for about five minutes with
two backends. The report begins with a recommendation, and a table of the values and their
differences. --all takes about eleven minutes, and adds partial network failures,
half-broken nodes, cost and bytes. --record-size, --rate and --partitions describe your
workload. --rtt and --far put a distance between the nodes.

A backend is a built-in name, the path of a plugin, or a built-in name with :inprocess,
which shows the cost of the process boundary. Append ?option=value for the backend's own
settings. --args, --env and --options apply to every plugin, but not to the built-in
backends. With --config, a backend may also be the name of a section in that file.

With --bootstrap or --profile, throughput and latency are measured on that cluster instead,
under full load. A backend is then a value of quorate.replication. The run creates and
deletes topics of its own, and causes no faults.

Ctrl-C keeps the finished rounds.`,
		Example: `  quorate compare etcd-raft hashicorp-raft --html report.html
  quorate compare etcd-raft hashicorp-raft --rtt 2ms
  quorate compare etcd-raft hashicorp-raft --bootstrap node1:9092 --rounds 5
  quorate compare ./old ./new --fail-if-worse 5%
  quorate compare etcd-raft ./my-plugin --full
  quorate compare etcd-raft etcd-raft:inprocess --only commits,cost
  quorate compare hashicorp-raft 'hashicorp-raft?log_store=raft-wal' --only bytes -o markdown`,
		Args: cli.Arguments(2, maxContenders),
	}
	f := cmd.Flags()
	cli.DurationVar(f, &cfg.Distance.RTT, "rtt", 0, netdelay.RTTUsage)
	cli.DurationVar(f, &cfg.Distance.Far, "far", 0, netdelay.FarUsage)
	readWorkload := cfg.Workload.register(f)
	f.BoolVar(&cfg.All, "all", false, "answer every question except scale, in as many rounds as its time allows")
	f.BoolVar(&cfg.Full, "full", false, "measure more and for longer: 20 rounds with every kind of fault, and 10 000 partitions")
	f.IntVar(&cfg.Rounds, "rounds", 0, "take this many rounds; 0: as many as fit, or 20 with --full or --fail-if-worse")
	f.StringVar(&share, "fail-if-worse", "", "exit with 1 if the second of two backends is clearly worse than the first by more than this `share`, such as 5%")
	f.StringSliceVar(&cfg.Only, "only", nil, "answer only these `questions`: records, commits, outages, partial, half-broken, cost, bytes, scale")
	f.StringSliceVar(&cfg.Skip, "skip", nil, "leave out these `questions`; see --only")
	f.Uint64Var(&cfg.Seed, "seed", 0, "seed of an earlier run, to repeat its order; 0: random")
	f.StringVar(&page, "html", "", "write a report to this `file` that opens in any browser, offline")
	f.StringVarP(&form, "output", "o", "table", "table, json, markdown or bench (for benchstat)")
	cfg.Source.Flags.Register(cmd)
	connection.register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := cli.OneOf("output", form, "table", "json", "markdown", "bench"); err != nil {
			return err
		}
		if cfg.Rounds < 0 {
			return cli.Usagef("--rounds is %d; it must not be negative", cfg.Rounds)
		}
		if err := cmp.Or(checkQuestions("only", cfg.Only), checkQuestions("skip", cfg.Skip)); err != nil {
			return err
		}
		if err := connection.read(cmd, &cfg); err != nil {
			return err
		}
		cfg.Arguments, cfg.Focused = args, cfg.canFocus()
		if !slices.ContainsFunc(slices.Collect(maps.Values(Questions)), cfg.asks) {
			return cli.Usagef("--skip leaves no question to answer")
		}
		if err := readWorkload(); err != nil {
			return err
		}
		if f.Changed("fail-if-worse") {
			if err := cfg.setCheck(share); err != nil {
				return err
			}
		}
		if err := cfg.Distance.CheckFlags(); err != nil {
			return cli.Usagef("%w", err)
		}
		if cfg.All && len(cfg.Only) > 0 {
			return cli.Usagef("--all and --only contradict each other; use one of them")
		}
		if err := cfg.Source.Flags.Read(cmd); err != nil {
			return err
		}
		report, out, err := reportFile(cmd, page) // fail now rather than after minutes of measuring
		if err != nil {
			return cli.Usagef("--html: %w", err)
		}
		self, err := os.Executable()
		if err != nil {
			return err
		}
		if cfg.Seed == 0 {
			cfg.Seed = uint64(rand.Uint32())
		}
		cfg.Quorate, cfg.Version, cfg.Commit = self, cli.Version(), cli.Commit()
		cfg.Progress, cfg.Terminal = cmd.ErrOrStderr(), term.IsTerminal(os.Stderr.Fd())
		slog.SetDefault(slog.New(slog.DiscardHandler)) // backends in this process would log into the progress bar
		if err := server.RelaxTimers(); err != nil {   // this process stands in for brokers
			fmt.Fprintln(cmd.ErrOrStderr(), "warning: measuring without the usual timer slack:", err)
		}
		ctx, stop := cli.UntilHangup(cmd.Context())
		defer stop()
		result, err := Run(ctx, cfg)
		if result == nil {
			return err
		}
		if len(result.Samples)+len(result.Faults) == 0 {
			reasons := append([]string{"no round was finished"}, result.Warnings...)
			if len(result.Warnings) == 0 && len(result.Omissions) > 0 {
				reasons = append(reasons, result.Omissions[0].Why)
			}
			return errors.Join(err, ctx.Err(), errors.New(strings.Join(reasons, "\n")))
		}
		err = errors.Join(err, printComparison(out, result, form))
		if len(result.Faults) > 0 {
			err = errors.Join(err, errors.New("a backend lost, duplicated or reordered data; see the report"))
		}
		if check := result.check(judge(result)); check != nil && !check.Passed {
			err = errors.Join(err, fmt.Errorf("--fail-if-worse: %s", check.reason))
		}
		if page == "" {
			return err
		}
		if failed := writeReport(ctx, result, report); failed != nil {
			return errors.Join(err, failed)
		}
		fmt.Fprintln(cmd.ErrOrStderr(), "report:", page)
		return err
	}
	cmd.AddCommand(newDiff(), newShow())
	return cmd
}

// setCheck reads the value of --fail-if-worse.
func (c *Config) setCheck(typed string) error {
	share, err := parse.Share(typed)
	switch {
	case err != nil:
		return cli.Usagef("--fail-if-worse: %w", err)
	case share >= 1:
		return cli.Usagef("--fail-if-worse is %s; use less than 100%%, because a throughput cannot fall by more", typed)
	case len(c.Arguments) != 2:
		return cli.Usagef("--fail-if-worse compares two backends, the old one and then the new one, but got %d", len(c.Arguments))
	case c.Rounds > 0 && c.Rounds < minRounds:
		return cli.Usagef("--fail-if-worse needs at least %d rounds, but --rounds is %d", minRounds, c.Rounds)
	}
	c.FailIfWorse = &share
	return nil
}

// checkQuestions normalizes and checks the names that a flag was given.
func checkQuestions(flag string, names []string) error {
	for i := range names {
		names[i] = strings.ToLower(strings.TrimSpace(names[i]))
		if err := cli.OneOf(flag, names[i], slices.Sorted(maps.Keys(Questions))...); err != nil {
			return err
		}
	}
	return nil
}

func printComparison(w io.Writer, r *Result, form string) error {
	switch form {
	case "json":
		return json.NewEncoder(w).Encode(r)
	case "markdown":
		return r.PrintMarkdown(w)
	case "bench":
		return r.PrintBenchmarks(w)
	default:
		return r.PrintTable(w)
	}
}

// reportFile checks the file of --html, if there is one, and returns where the other output goes.
func reportFile(cmd *cobra.Command, path string) (*outputfile.File, io.Writer, error) {
	if path == "" {
		return nil, cmd.OutOrStdout(), nil
	}
	return cli.OutputFile(cmd, path, outputfile.Public)
}

func writeReport(ctx context.Context, r *Result, file *outputfile.File) error {
	var page strings.Builder
	if err := r.PrintHTML(&page); err != nil {
		return err
	}
	return file.Write(context.WithoutCancel(ctx), []byte(page.String())) // Ctrl-C keeps the finished rounds
}

func newDiff() *cobra.Command {
	return &cobra.Command{
		Use:     "diff OLD NEW",
		Short:   "Show the differences between two results of compare -o json",
		Example: "  quorate compare diff before.json after.json",
		Args:    cli.Arguments(2, 2),
		RunE: func(cmd *cobra.Command, args []string) error {
			before, err := Read(args[0])
			if err != nil {
				return err
			}
			after, err := Read(args[1])
			if err != nil {
				return err
			}
			return PrintDiff(cmd.OutOrStdout(), before, after)
		},
	}
}

func newShow() *cobra.Command {
	var form, page string
	cmd := &cobra.Command{
		Use:     "show RESULT",
		Short:   "Show a result of compare -o json in another format",
		Example: "  quorate compare show result.json --html report.html",
		Args:    cli.Arguments(1, 1),
	}
	cmd.Flags().StringVar(&page, "html", "", "write a report to this `file` that opens in any browser, offline")
	cmd.Flags().StringVarP(&form, "output", "o", "table", "table, json, markdown or bench (for benchstat)")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := cli.OneOf("output", form, "table", "json", "markdown", "bench"); err != nil {
			return err
		}
		r, err := Read(args[0])
		if err != nil {
			return err
		}
		report, out, err := reportFile(cmd, page)
		if err != nil {
			return err
		}
		if page != "" {
			if err := writeReport(cmd.Context(), r, report); err != nil || !cmd.Flags().Changed("output") {
				return err
			}
		}
		return printComparison(out, r, form)
	}
	return cmd
}
