package cluster

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/adminclient/diagnosis"
	"github.com/quorate/quorate/core/adminclient/health"
	"github.com/quorate/quorate/core/adminclient/switchstatus"
	"github.com/quorate/quorate/core/sleep"
)

const (
	// healthPause is the polling interval for --wait.
	healthPause = 500 * time.Millisecond
	// maxRechecks is how often --wait asks again although nothing has failed, because a broker did not answer.
	maxRechecks = 3
	// shownProblems is the number of problems per rule in the table; -o json shows all.
	shownProblems = 3
)

func newHealth() *cobra.Command {
	conn, out := &kafka.Connection{}, &output.Flag{}
	var wait, all bool
	cmd := &cobra.Command{
		Use:   "health",
		Short: "Check whether the cluster is healthy",
		Long: `Check whether the cluster is healthy, and say why if it is not. Any broker can answer.
The first line is the verdict. If a node, link, port or disk is at fault, that cause follows,
with what to do about it. The rules below it show the effects, and what could not be checked.
On a terminal, rules that pass are left out, unless you add --all.

  reachable              a broker answers
  logs-agree             no log is stopped because its replicas differ; otherwise the backend and the index
  metadata-leader        the metadata log has a leader, and commits
  metadata-voters        all its voters answer the leader and keep up, and every node that
                         joins as a voter votes; warning: no further voter may fail
  brokers-unfenced       every registered broker is up
  no-offline-partitions  every partition has a leader
  min-isr                every partition has min.insync.replicas, so that acks=all works
  full-isr               every replica is in sync
  loglet-leaders         every loglet of the consensus topics has a leader, and commits
  nodes-working          no node is half broken: its disk and jobs make progress, and its ports
                         answer at addresses of its own; warning: a bad link or plugin for which
                         no node is sidelined, or a broker that closes new connections
  no-damage              no replica has damaged records; otherwise their offsets, and what to do
  disk-space             no disk is full; otherwise its largest topics, and how much to free;
                         warning: a disk is low on space
  topics-creatable       enough brokers take replicas for new topics with the default settings, and for the
                         internal topics; warning: only some brokers' settings ask for too many
  rack-loss              warning: with several racks, the metadata log and every replicated partition
                         would continue without any one of them
  single-copies          warning: no partition has only one replica while brokers have room for more
  same-authorization     warning: all brokers need a login or none does, and no listener bypasses
                         the logins of another
  settings-agreed        warning: the config files agree on all cluster settings; otherwise the
                         value in effect, and what each node proposes
  clocks-agree           warning: the brokers' clocks agree within 10 seconds, and each knows the cluster's time;
                         they are within a minute of this machine's; no future timestamp stops retention
  metadata-learners      warning: all its replicas vote, up to five
  preferred-leaders      warning: every partition is led by the first of its replicas
  same-version           warning: all brokers run the same version
  feature-level          warning: the cluster uses the highest level that all brokers support
  config-reloaded        warning: every node's config file is in effect; otherwise the changes
                         that wait for a restart, or why a reload was refused
  backend-switch         warning: no switch of the consensus backend is pending or running;
                         otherwise its step, or why it cannot start or was given up
  loglet-members         warning: every member of a loglet keeps up; otherwise its lag
  topic-backends         warning: the backends that topics need run on every broker
  topic-replication      warning: every partition is on the mechanism that quorate.replication
                         asks for; otherwise why it is not
  mirrors-following      warning: no mirrored partition is stopped or has waited for a minute, and
                         topics, settings, offsets and ACLs can be copied
  nothing-aside          warning: no broker has set records aside; otherwise which, and their size
  object-store           warning: all brokers have the same object store, or none, and can use it
  tiered-uploads         warning: no upload of a tiered partition fails or is 15 minutes late
  dead-letters           warning: share groups can write their dead letters; otherwise why not
  transactions-known     warning: no forgotten transaction was aborted in the last hour

Exit codes: 0 healthy, with or without warnings; 1 not healthy, or not within --timeout;
2 wrong usage.`,
		Example: `  quorate cluster health
  quorate cluster health --wait --timeout 10m    # between two nodes of a rolling restart`,
		Args: cli.Arguments(0, 0),
	}
	conn.Register(cmd)
	cmd.PersistentFlags().Lookup("timeout").Usage = "how long to wait for the cluster; with --wait, also for it to start"
	out.Register(cmd)
	cmd.Flags().BoolVarP(&wait, "wait", "w", false, "wait until the cluster is healthy, for up to --timeout")
	cmd.Flags().BoolVar(&all, "all", false, "on a terminal, also list the rules that pass; piped output always does")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		report, err := checkHealth(cmd.Context(), conn, wait)
		if err != nil {
			return err
		}
		brief := !all && output.OnTerminal(cmd.OutOrStdout())
		if err := out.Show(cmd.OutOrStdout(), report, func(w io.Writer) error { return printHealth(w, report, brief) }); err != nil {
			return err
		}
		if !report.Healthy {
			return cli.Exit(cli.ExitFailure, nil)
		}
		return nil
	}
	return cmd
}

// checkHealth returns the cluster's current health. With wait it returns the first healthy report, or
// the last report on timeout.
func checkHealth(ctx context.Context, c *kafka.Connection, wait bool) (health.Report, error) {
	client, err := c.NewClient()
	if err != nil {
		return health.Report{}, err
	}
	defer client.Close()
	interrupted := ctx
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	report := look(ctx, c, client)
	for rechecks := 0; wait && (!report.Healthy || report.MissesAnswers() && rechecks < maxRechecks) && ctx.Err() == nil; {
		if report.Healthy {
			rechecks++
		}
		sleep.For(ctx, healthPause)
		if next := look(ctx, c, client); next.Healthy || ctx.Err() == nil {
			report = next // otherwise the timeout cut it short, and the previous report is more useful
		}
	}
	return report, cli.Quietly(interrupted, interrupted.Err())
}

// look polls the cluster once.
func look(ctx context.Context, c *kafka.Connection, client *kgo.Client) health.Report {
	if err := c.PingOnce(ctx, client); err != nil {
		return health.Unreachable(c.Unreachable(err))
	}
	report, err := health.Check(ctx, client, nil)
	if err != nil {
		return health.Unreachable(clienterror.Explain(err, ""))
	}
	return report
}

// printHealth writes the verdict, the causes and the rules. With brief, it leaves out the rules that pass. One that could
// not be checked in full stays, unless another has failed.
func printHealth(w io.Writer, r health.Report, brief bool) error {
	if _, err := fmt.Fprintln(w, r.Verdict()); err != nil {
		return err
	}
	if err := printCauses(w, diagnosis.Folded(r.Causes)); err != nil {
		return err
	}
	if err := printRules(w, healthRows(r, brief)); err != nil {
		return err
	}
	if r.Log == nil || len(r.Log.Observers) == 0 {
		return nil
	}
	_, err := fmt.Fprintf(w, "\n%s\n", switchstatus.DescribeObservers(r.Log.Observers))
	return err
}

// printRules begins with an empty line, unless there is no row.
func printRules(w io.Writer, rows [][]any) error {
	if len(rows) == 0 {
		return nil
	}
	if _, err := fmt.Fprintln(w); err != nil {
		return err
	}
	return output.Table(w, []string{"rule", "state", "problems"}, rows)
}

// printCauses begins with an empty line, unless there is no cause.
func printCauses(w io.Writer, all []diagnosis.Cause) error {
	var text strings.Builder
	for n, c := range all {
		if n == shownProblems && len(all) > n+1 {
			fmt.Fprintf(&text, "and %d other causes; -o json lists all\n", len(all)-n)
			break
		}
		fmt.Fprintf(&text, "cause: %s\n  what to do: %s\n", cli.Printable(c.Text), cli.Printable(c.Advice))
	}
	if len(all) == 0 {
		return nil
	}
	_, err := fmt.Fprintf(w, "\n%s", &text)
	return err
}

// healthRows gives each problem a line of its own, so that the table fits a terminal.
func healthRows(r health.Report, brief bool) (rows [][]any) {
	for _, f := range r.Findings {
		lines := f.Lines()
		if brief && f.State == health.OK && (len(lines) == 0 || !r.Healthy) { // a node that is down leaves many rules unchecked
			continue
		}
		if f.Rule == health.NodesRule && len(lines) > 0 && !f.OnlyUnchecked() {
			lines = []string{"see above"}
		}
		if more := len(lines) - shownProblems; more > 1 {
			lines = append(lines[:shownProblems:shownProblems], fmt.Sprintf("and %d others; -o json lists all", more))
		}
		rows = append(rows, []any{f.Rule, f.State, ""})
		for i, line := range lines {
			if i > 0 {
				rows = append(rows, []any{"", "", ""})
			}
			rows[len(rows)-1][2] = line
		}
	}
	return rows
}
