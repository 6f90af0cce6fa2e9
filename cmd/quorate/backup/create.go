package backup

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/ops/backup/create"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
)

func newCreate(f *flags) *cobra.Command {
	var (
		out      output.Flag
		opts     create.Options
		exclude  []string
		throttle cli.Rate
	)
	cmd := &cobra.Command{
		Use:   "create LOCATION",
		Short: "Copy what is new, and add a point to restore from",
		Long: `Copy what is new, and add a point to restore from. Clients keep running.

A point has the committed records with their offsets, groups' offsets, settings, users, ACLs and
quotas. Each transaction is wholly in it or absent. For that, commits wait for a moment, and never
for more than two seconds. The command then waits for the open transactions to end.

A location has one writer, so a copy of the cluster is refused. So is a cluster whose nodes all have
new addresses or disks, until you pass --moved-after.

Exit codes: 0 done; 1 failed, or earlier points are damaged; 2 wrong usage.`,
		Example: `  quorate backup create /mnt/safe/prod
  quorate backup create /mnt/safe/prod --exclude 'tmp-*' --throttle 50MB`,
		Args: cli.Arguments(1, 1),
	}
	out.Register(cmd)
	cmd.Flags().StringArrayVar(&exclude, "exclude", nil, "`pattern` of topics to leave out: a name, a wildcard or a regular expression")
	cmd.Flags().Var(&throttle, "throttle", "`bytes` per second to copy, such as 50MB; 0: no limit")
	cmd.Flags().BoolVar(&opts.Full, "full", false, "copy everything again, so that the point needs no earlier object; a run without it continues an interrupted one")
	cmd.Flags().StringVar(&opts.MovedAfter, "moved-after", "", "take the location over from the cluster that wrote its newest point, which must have this `id`")
	cmd.RunE = explained(func(cmd *cobra.Command, args []string) (err error) {
		if opts.Exclude, err = patterns("exclude", exclude); err != nil {
			return err
		}
		defer syscall.Umask(syscall.Umask(0o077)) // a point has the users' keys
		at, err := f.open(cmd, args[0], true)
		if err != nil {
			return err
		}
		cluster, err := f.connect(cmd, throttle)
		if err != nil {
			return err
		}
		defer cluster.Conn.Close()
		stop := showProgress(cmd, cluster.Meter, "copied")
		result, err := create.Run(cmd.Context(), cluster, at, opts)
		stop()
		if err != nil {
			return err
		}
		return showCreated(cmd, out, result)
	})
	return cmd
}

func patterns(name string, values []string) (mirrors.Patterns, error) {
	if err := kafka.ReadPatterns(name, &values); err != nil {
		return nil, err
	}
	return mirrors.ParsePatterns(values)
}

func showCreated(cmd *cobra.Command, out output.Flag, r create.Result) error {
	for _, warning := range r.Warnings {
		cli.Warnf(cmd, "%s", wording.Replace(warning))
	}
	for _, gap := range r.Gaps {
		cli.Warnf(cmd, "gap in %v were deleted before they were backed up; back up more often, or raise the retention", gap)
	}
	err := out.Show(cmd.OutOrStdout(), r, func(w io.Writer) error {
		if r.First {
			fmt.Fprintln(w, "began a new backup; if there should be one already, check the location and its mount")
		}
		if len(r.Excluded) > 0 {
			fmt.Fprintln(w, "excluded", strings.Join(r.Excluded, ", "))
		}
		return output.Line(w, "created point %s with %s (%s) and %s; copied %s",
			r.ID, humanize.Plural(r.Topics, "topic"), humanize.Bytes(r.Bytes), humanize.Plural(r.Groups, "group"), humanize.Bytes(r.Copied))
	})
	return errors.Join(err, listed("the new point is complete, but earlier ones have faults; run 'quorate backup verify'", r.Faults))
}
