// Package reassignment runs `quorate cluster rebalance`, `quorate broker drain` and `quorate topic alter --replicas`: it reads a
// cluster, has package balance plan the moves, carries them out a few at a time, and reports on them.
//
// A run keeps no state of its own. The reassignments, the cordons and the throttle are all in the cluster's metadata,
// so a run can be interrupted at any point, and the next one continues from what it finds.
package reassignment

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/cluster/balance"
	"github.com/quorate/quorate/core/humanize"
)

const (
	// maxPlans bounds how often a run plans again because the cluster changed while partitions moved.
	maxPlans = 8
	// tidyLimit bounds the requests that follow a failure or an interruption.
	tidyLimit = 5 * time.Second
)

// Help ends the help of the commands.
const Help = `Clients keep writing and reading. The command shows its progress, elects the preferred leaders,
and returns when all is done; --timeout limits only the wait for a cluster or a broker that is
down, and for moves that make no progress. If you interrupt it, the moves under way continue.
Run it again to finish.`

// Flags holds the flags that the commands share.
type Flags struct {
	dryRun   bool
	throttle cli.Rate
	parallel int
	out      output.Flag
}

// Register adds the flags to cmd.
func (f *Flags) Register(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&f.dryRun, "dry-run", false, "only show the plan")
	cmd.Flags().Var(&f.throttle, "throttle", "`bytes` per second that each broker sends and fetches for the moves, such as 50MB; 0: no limit")
	cmd.Flags().IntVar(&f.parallel, "parallel", 32, "`number` of partitions that are copied at a time")
	f.out.Register(cmd)
}

// Given returns the name of one of the flags that is set and only concerns moves, or "".
func (f *Flags) Given(cmd *cobra.Command) string {
	for _, name := range []string{"dry-run", "throttle", "parallel"} {
		if cmd.Flags().Changed(name) {
			return name
		}
	}
	return ""
}

// Output returns the flag that chooses the format, for a command that has other results too.
func (f *Flags) Output() *output.Flag { return &f.out }

// A goal is what a command wants of the cluster.
type goal interface {
	// plan returns the moves that remain. It assumes that the reassignments under way will finish.
	plan(s *snapshot) ([]balance.Move, error)
	// begin is called once the first plan is known to be possible. In a dry run it changes nothing.
	begin(ctx context.Context, r *run, s *snapshot, moves []balance.Move) error
	// covers reports whether the command may touch a partition.
	covers(k key) bool
	// awaits reports whether the goal depends on a reassignment of such a partition that is under way.
	awaits(r reassignment) bool
	// check returns an error if the goal no longer applies.
	check(s *status) error
	// emptied lists the brokers that are to keep no replica.
	emptied() drain
	// verdict sums up the report, or an error if the goal is out of reach.
	verdict(s *snapshot) (string, error)
}

// run is one execution of a command.
type run struct {
	*Flags
	cmd      *cobra.Command
	cluster  *cluster
	goal     goal
	limit    throttle
	progress *progress
	report   report
	// recent holds the topics that changed last. A broker that shows those changes has seen all.
	recent []string
	// refusal is why the controller last refused a move.
	refusal error
}

// connect calls do with a run whose cluster answers.
func (f *Flags) connect(cmd *cobra.Command, conn *kafka.Connection, do func(ctx context.Context, r *run) error) error {
	if f.parallel < 1 {
		return cli.Usagef("--parallel is %d; it must be at least 1", f.parallel)
	}
	c, err := dial(cmd.Context(), conn)
	if err != nil && cmd.Context().Err() != nil {
		return notBegun(cmd.Context(), err)
	}
	if err != nil {
		return err
	}
	defer c.client.Close()
	r := &run{Flags: f, cmd: cmd, cluster: c, progress: newProgress(cmd.ErrOrStderr()), report: report{DryRun: f.dryRun, Moves: []move{}}}
	r.limit = throttle{cluster: c}
	return do(cmd.Context(), r)
}

// pursue shows the plan for a goal, or reaches it.
func (r *run) pursue(ctx context.Context, g goal) error {
	r.goal = g
	before, err := r.cluster.afterElections(ctx, g.emptied())
	if err != nil {
		return notBegun(ctx, err)
	}
	moves, err := g.plan(before)
	if err != nil {
		return err
	}
	if err := g.begin(ctx, r, before, moves); err != nil {
		return notBegun(ctx, err)
	}
	if r.dryRun {
		r.report.add(r.sized(ctx, before, moves)...)
		r.report.compare(before, before.after(r.report.Moves))
		return r.out.Show(r.cmd.OutOrStdout(), r.report, r.report.printPlan)
	}
	if err := r.applyThrottle(ctx, before); err != nil {
		return notBegun(ctx, err)
	}
	after, err := r.converge(ctx, before, moves)
	r.progress.clear()
	if err != nil {
		return r.stopped(ctx, err)
	}
	r.report.compare(before, after)
	if r.report.verdict, err = g.verdict(after); err == nil && len(g.emptied()) > 0 {
		err = r.verifyDrain(ctx, g.emptied())
	}
	return errors.Join(r.out.Show(r.cmd.OutOrStdout(), r.report, r.report.printResult), err)
}

// verifyDrain finds out whether the disks of brokers without replicas may be erased, and adds that to the report.
func (r *run) verifyDrain(ctx context.Context, emptied drain) (err error) {
	if r.report.Drained, err = r.cluster.verifyDrain(ctx, r.cmd, emptied); err != nil {
		r.report.verdict = ""
		return r.stopped(ctx, err)
	}
	r.report.Next = r.report.Drained.nextStep()
	return nil
}

// notBegun adds the next step to an error that has come before the first move. A refusal names its own.
func notBegun(ctx context.Context, err error) error {
	switch {
	case ctx.Err() != nil:
		return cli.Exit(cli.ExitInterrupted, errors.New("interrupted before it began a move; run the command again"))
	case isRefusal(err):
		return err
	}
	return fmt.Errorf("%w; see quorate cluster health, and run the command again", err)
}

// converge carries out plans until one is empty, and returns the cluster as it then is.
func (r *run) converge(ctx context.Context, s *snapshot, planned []balance.Move) (*snapshot, error) {
	for plans := 0; ; plans++ {
		moves := r.sized(ctx, s, planned)
		if len(moves) == 0 {
			return r.finish(ctx, s)
		}
		if plans == maxPlans {
			return nil, errors.Join(r.refusal, fmt.Errorf("the cluster keeps changing: %s still to move after %d plans", humanize.Plural(len(moves), "partition"), plans))
		}
		err := newExecution(r, moves).execute(ctx)
		if err != nil {
			return nil, err
		}
		if s, err = r.cluster.afterElections(ctx, r.goal.emptied()); err != nil {
			return nil, err
		}
		if planned, err = r.goal.plan(s); err != nil {
			return nil, err
		}
	}
}

// applyThrottle sets the rate of --throttle. Without the flag, the rate of an interrupted run stays.
func (r *run) applyThrottle(ctx context.Context, s *snapshot) error {
	if r.throttle.Given {
		return r.limit.set(ctx, &s.status, r.throttle.Bytes)
	}
	if s.rate > 0 {
		r.warnf("the throttle of an earlier run, %s/s, applies until this run ends; --throttle changes it", humanize.Bytes(s.rate))
	}
	return nil
}

// finish elects the preferred leaders, removes the throttle, and waits until every broker shows the result.
func (r *run) finish(ctx context.Context, s *snapshot) (*snapshot, error) {
	r.progress.clear()
	if err := r.electPreferred(ctx, s); err != nil {
		return nil, err
	}
	if err := r.limit.set(ctx, &s.status, 0); err != nil {
		return nil, err
	}
	s, err := r.cluster.snapshot(ctx)
	if err != nil {
		return nil, err
	}
	return s, r.cluster.seenEverywhere(ctx, r.cmd.ErrOrStderr(), s, r.recent)
}

// stopped removes the throttle if nothing is moving, and adds to err how to continue.
func (r *run) stopped(ctx context.Context, err error) error {
	code := cli.ExitFailure
	if ctx.Err() != nil {
		code, err = cli.ExitInterrupted, errors.New("interrupted")
	}
	if emptied := r.goal.emptied(); len(emptied) > 0 {
		r.warnf(doNotErase, emptied)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), tidyLimit)
	defer cancel()
	s, failed := r.cluster.status(ctx)
	if failed == nil && len(s.moving) == 0 {
		failed = r.limit.set(ctx, s, 0)
	}
	if failed == nil && errors.Is(err, kerr.InvalidReplicationFactor) { // another run would be refused too
		return cli.Exit(code, err)
	}
	switch {
	case failed != nil:
		err = fmt.Errorf("%w\nthe moves and the throttle, if any, stay in place", err)
	case len(s.moving) > 0 && s.rate > 0:
		err = fmt.Errorf("%w\n%s %s still moving, throttled to %s/s", err, humanize.Plural(len(s.moving), "partition"), humanize.IsOrAre(len(s.moving)), humanize.Bytes(s.rate))
	case len(s.moving) > 0:
		err = fmt.Errorf("%w\n%s %s still moving", err, humanize.Plural(len(s.moving), "partition"), humanize.IsOrAre(len(s.moving)))
	}
	return cli.Exit(code, fmt.Errorf("%w; run the command again to finish", err))
}

func (r *run) warnf(format string, args ...any) {
	r.progress.clear()
	cli.Warnf(r.cmd, format, args...)
}
