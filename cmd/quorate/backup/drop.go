package backup

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/ops/backup/clusterclient"
	"github.com/quorate/quorate/core/ops/backup/repository"
)

func newDrop(f *flags) *cobra.Command {
	var (
		out             output.Flag
		damaged, dryRun bool
	)
	cmd := &cobra.Command{
		Use:   "drop LOCATION [POINT...]",
		Short: "Delete points that cannot be restored",
		Long: `Delete points that cannot be restored. The next prune deletes the chunks that only they needed.

The command first reads the points as verify does. It refuses an intact one, and keeps the last
readable one. A point with a damaged chunk may still restore its other topics, so drop it only
once you no longer need those.

Exit codes: 0 done; 1 failed; 2 wrong usage.`,
		Example: `  quorate backup drop /mnt/safe/prod $POINT
  quorate backup drop /mnt/safe/prod --damaged --dry-run`,
		Args: cli.Arguments(1, -1),
	}
	out.Register(cmd)
	cmd.Flags().BoolVar(&damaged, "damaged", false, "verify the whole backup, and delete every damaged point")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "only show what would be deleted")
	cmd.RunE = explained(func(cmd *cobra.Command, args []string) error {
		if damaged == (len(args) > 1) {
			return cli.Usagef("either name the points to drop, or pass --damaged")
		}
		at, err := f.open(cmd, args[0], false)
		if err != nil {
			return err
		}
		ids, err := drop(cmd, at, args[1:], dryRun)
		if err != nil {
			return fmt.Errorf("drop points: %w", err)
		}
		return out.Show(cmd.OutOrStdout(), map[string]any{"dropped_points": ids, "dry_run": dryRun}, func(w io.Writer) error {
			verb := "dropped"
			if dryRun {
				verb = "would drop"
			}
			for _, id := range ids {
				fmt.Fprintln(w, verb, "point", id)
			}
			return output.Line(w, "%s %s", verb, humanize.Plural(len(ids), "point"))
		})
	})
	return cmd
}

func drop(cmd *cobra.Command, at *repository.Location, named []string, dryRun bool) ([]string, error) {
	meter := &clusterclient.Meter{}
	stop := showProgress(cmd, meter, "read")
	points, err := at.FindDamaged(cmd.Context(), named, func(size int) { meter.Count(cmd.Context(), size, 0) })
	stop()
	if err != nil {
		return nil, err
	}
	ids := []string{}
	for _, e := range points {
		ids = append(ids, e.ID)
	}
	return ids, deleting(cmd, at, dryRun, func(ctx context.Context, lock *repository.Lock) error { return at.Drop(ctx, lock, points) })
}
