package backup

import (
	"cmp"
	"errors"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/cmd/internal/login"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/ops/backup/restore"
	"github.com/quorate/quorate/core/parse"
)

// restoreFlags are the flags of `quorate backup restore`.
type restoreFlags struct {
	restore.Options
	all                         bool
	until                       string
	config, exclude, skipGroups []string
	throttle                    cli.Rate
	out                         output.Flag
	rollback                    login.RollbackFlags
}

func newRestore(f *flags) *cobra.Command {
	var r restoreFlags
	cmd := &cobra.Command{
		Use:   "restore LOCATION [TOPIC...]",
		Short: "Bring topics or a whole cluster back, into a running cluster",
		Long: `Bring topics back with their offsets and settings, and those of their groups, into a running cluster
of any size and backend. Topics that are restored together agree on every transaction.

Nothing is overwritten: a name that is taken is refused, and existing users, ACLs, quotas and
settings stay. The topics are read-only until they are complete. Stop their clients first, and
start them afterwards. To continue an interrupted restore, repeat the command.

Into the cluster that the point comes from, --all restores no user and no grant, so that removed
access stays removed. It lists them, and --restore-user or --accept-old-access brings them back.

Without --point, the command refuses a topic that was deleted and created again, and a named
topic that has shrunk to less than half. It names the earlier point that has the records.

A topic keeps its denials under any name. The command names every user who gains access regardless,
and every setting that differs from the original's. Settings that describe the original's machines
are left out. --dry-run prints the same.

Exit codes: 0 done; 1 failed, or something could not be restored; 2 wrong usage.`,
		Example: `  quorate backup restore /mnt/safe/prod --all --dry-run
  quorate backup restore /mnt/safe/prod orders
  quorate backup restore /mnt/safe/prod orders --as orders-old --until 2027-01-01T09:00:00Z`,
		Args: cli.Arguments(1, -1),
	}
	r.register(cmd)
	cmd.RunE = explained(func(cmd *cobra.Command, args []string) error {
		if err := r.read(args[1:]); err != nil {
			return err
		}
		at, err := f.open(cmd, args[0], false)
		if err != nil {
			return err
		}
		cluster, err := f.connect(cmd, r.throttle)
		if err != nil {
			return err
		}
		defer cluster.Conn.Close()
		r.Planned = func(plan restore.Result) { printWarnings(cmd, plan) }
		stop := showProgress(cmd, cluster.Meter, "restored")
		result, err := restore.Run(cmd.Context(), cluster, at, r.Options)
		stop()
		if err == nil {
			err = r.out.Show(cmd.OutOrStdout(), result, func(w io.Writer) error { return printRestored(w, result) })
		}
		return errors.Join(err, listed("the cluster refuses these; set them by hand", result.Refused))
	})
	return cmd
}

func (r *restoreFlags) register(cmd *cobra.Command) {
	r.out.Register(cmd)
	r.rollback.Register(cmd)
	set := cmd.Flags()
	set.BoolVar(&r.all, "all", false, "restore all topics, and users, ACLs, quotas and settings")
	set.StringArrayVar(&r.exclude, "exclude", nil, "`pattern` of topics that --all leaves out")
	set.StringVar(&r.As, "as", "", "another `name` for the topic, which then gets no groups' offsets")
	set.StringVar(&r.Point, "point", "", "`id` of the point, or newest to accept a loss that earlier points show (default: the newest with the topics, or the first after --until)")
	set.StringVar(&r.until, "until", "", "end each partition before its first record after this `time`, and take groups back to the last point before it; may divide transactions")
	set.StringArrayVarP(&r.config, "config", "c", nil, "a setting for the restored topics, `key=value`; may be repeated")
	set.StringArrayVar(&r.skipGroups, "skip-groups", nil, "`pattern` of groups whose offsets are not restored, so that they may skip records")
	set.BoolVar(&r.AcceptExpiry, "accept-expiry", false, "restore even records that retention then deletes")
	set.Var(&r.throttle, "throttle", "`bytes` per second to restore, such as 50MB; 0: no limit")
	set.BoolVar(&r.DryRun, "dry-run", false, "only check and show what would be restored")
}

// read completes the options.
func (r *restoreFlags) read(topics []string) (err error) {
	switch r.Topics = cli.Unique(topics); {
	case r.all == (len(topics) > 0):
		return cli.Usagef("either name the topics to restore, or pass --all")
	case !r.all && len(r.exclude) > 0:
		return cli.Usagef("--exclude needs --all")
	case r.As != "" && len(r.Topics) != 1:
		return cli.Usagef("--as renames one topic; to restore several from the same moment, give each command the same --point")
	}
	if r.Rollback, err = r.rollback.Read("all", r.all); err != nil {
		return err
	}
	if r.until != "" {
		if r.Until, err = parse.Time(r.until, time.Now()); err != nil {
			return cli.Usagef("--until: %w", err)
		}
	}
	values, err := kafka.ParseSettings("--config ", r.config)
	if err != nil {
		return err
	}
	r.Settings = map[string]string{}
	for name, value := range values {
		r.Settings[name] = *value
	}
	if r.Exclude, err = patterns("exclude", r.exclude); err != nil {
		return err
	}
	r.SkipGroups, err = patterns("skip-groups", r.skipGroups)
	return err
}

func printWarnings(cmd *cobra.Command, plan restore.Result) {
	for _, warning := range plan.Warnings {
		cli.Warnf(cmd, "%s", warning)
	}
	for _, t := range plan.Topics {
		for _, change := range t.Changes {
			cli.Warnf(cmd, "topic %s: %s", t.Name, change)
		}
	}
}

func printRestored(w io.Writer, r restore.Result) (err error) {
	added, restored := "added", "restored"
	if r.DryRun {
		added, restored = "would add", "would restore"
	}
	line := func(format string, args ...any) { err = cmp.Or(err, output.Line(w, format, args...)) }
	for _, name := range r.Added {
		line("%s %s", added, withValues(name, r.Values[name]))
	}
	for _, name := range r.Kept {
		line("kept the existing %s", name)
	}
	for _, name := range r.LeftOut {
		line("left out the removed %s", name)
	}
	var rows [][]any
	for _, t := range r.Topics {
		if t.Finished {
			line("topic %s was already restored from this point, and keeps all changes since; --as makes a fresh copy", t.Name)
		} else {
			rows = append(rows, []any{t.Name, t.Partitions, t.Replicas, t.Offsets, humanize.Bytes(t.Bytes)})
		}
	}
	if len(rows) > 0 {
		err = cmp.Or(err, output.Table(w, []string{"topic", "partitions", "replicas", "offsets", "size"}, rows))
	}
	for _, t := range r.Topics {
		if t.Undo != "" {
			line("for the original's settings, run later: %s", t.Undo)
		}
	}
	line("%s %s and the offsets of %s from point %s", restored, humanize.Plural(len(rows), "topic"), humanize.Plural(len(r.Groups), "group"), r.Point)
	return err
}

// withValues adds the values of its settings to an entry of restore.Result.Added.
func withValues(entry string, values map[string]string) string {
	switch {
	case len(values) == 0:
		return entry
	case strings.HasPrefix(entry, "setting "): // which names it already
		return "setting " + humanize.Settings(values)
	}
	return entry + ": " + humanize.Settings(values)
}
