package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/ops/backup/repository"
	"github.com/quorate/quorate/core/parse"
)

// keepFlag is the value of --keep.
type keepFlag struct{ cli.Duration }

// Set implements pflag.Value. It refuses 1m, which other backup tools read as a month.
func (k *keepFlag) Set(text string) error {
	if err := parse.CheckMinutes(text); err != nil {
		return err
	}
	return k.Duration.Set(text)
}

func newPrune(f *flags) *cobra.Command {
	var (
		out    output.Flag
		keep   keepFlag
		dryRun bool
	)
	cmd := &cobra.Command{
		Use:   "prune LOCATION",
		Short: "Delete old points, and the chunks that no point needs",
		Long: `Delete the points that are not needed to go back by --keep from the newest point. The last point before
that period stays, because it has the state at its beginning. Then delete the chunks that no point
needs. Records that the cluster deleted before the oldest remaining point are then permanently gone.

Nothing is deleted if a chunk of the newest complete point is missing. Foreign objects stay, and so do
the chunks that an unreadable point may need, until you drop it. The command works on a full disk.

Exit codes: 0 done; 1 failed, or an object is damaged, missing or archived; 2 wrong usage.`,
		Example: "  quorate backup prune /mnt/safe/prod --keep 30d",
		Args:    cli.Arguments(1, 1),
	}
	out.Register(cmd)
	cmd.Flags().Var(&keep, "keep", "how far back a restore must be able to go, such as 30d (required)")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "only show what would be deleted")
	cmd.RunE = explained(func(cmd *cobra.Command, args []string) error {
		if !cmd.Flags().Changed("keep") || keep.Duration < 0 {
			return cli.Usagef("say how long points stay, such as with --keep 30d")
		}
		at, err := f.open(cmd, args[0], false)
		if err != nil {
			return err
		}
		var result repository.Pruned
		err = deleting(cmd, at, dryRun, func(ctx context.Context, lock *repository.Lock) (err error) {
			result, err = at.Prune(ctx, lock, time.Now(), time.Duration(keep.Duration))
			return err
		})
		if err != nil {
			return err
		}
		warnOfStrays(cmd, result.Report)
		if result.Spared > 0 {
			cli.Warnf(cmd, "%s stay because an unreadable point may need them; 'quorate backup drop' deletes such a point", humanize.Bytes(result.Spared))
		}
		return errors.Join(verdict(result.Report), out.Show(cmd.OutOrStdout(), result, func(w io.Writer) error {
			verb := "deleted"
			if dryRun {
				verb = "would delete"
			}
			for _, topic := range result.Topics {
				fmt.Fprintln(w, verb, "the last point with the deleted or excluded topic", topic)
			}
			return output.Line(w, "%s %s and %s (%s), leaving %s", verb, humanize.Plural(len(result.Deleted), "point"),
				humanize.Plural(result.Chunks, "chunk"), humanize.Bytes(result.Bytes), humanize.Plural(len(result.Points), "point"))
		}))
	})
	return cmd
}

// deleting runs f with the location's lock, or with none for a dry run.
func deleting(cmd *cobra.Command, at *repository.Location, dryRun bool, f func(context.Context, *repository.Lock) error) error {
	if dryRun {
		return f(cmd.Context(), nil)
	}
	var once sync.Once
	waiting := func(why error) { once.Do(func() { fmt.Fprintln(cmd.ErrOrStderr(), "waiting:", why) }) }
	return at.LockedToDelete(cmd.Context(), waiting, f)
}
