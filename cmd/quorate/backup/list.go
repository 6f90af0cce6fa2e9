package backup

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/ops/backup/repository"
)

func newList(f *flags) *cobra.Command {
	var (
		out    output.Flag
		maxAge time.Duration
		point  string
	)
	cmd := &cobra.Command{
		Use:   "list LOCATION [TOPIC]",
		Short: "List the points of a backup, or what one of them holds",
		Long: `List the points of a backup, or what each has of a topic. The command checks that their chunks
exist, but only verify reads them. With --point, it shows that point's topics, settings and groups.

--max-age makes it an alert, which fails if the newest point is older than that or damaged, if a
point within that time has a gap, or if any point is archived. It only warns of other damage.

Exit codes: 0 done; 1 an object is damaged, missing or archived, or the alert has failed;
2 wrong usage.`,
		Example: `  quorate backup list /mnt/safe/prod --max-age 2h
  quorate backup list /mnt/safe/prod orders
  quorate backup list /mnt/safe/prod --point newest`,
		Args: cli.Arguments(1, 2),
	}
	out.Register(cmd)
	cli.DurationVar(cmd.Flags(), &maxAge, "max-age", 0, "fail unless a complete and intact point is this recent")
	cmd.Flags().StringVar(&point, "point", "", "show what the point with this `id` holds, or the newest")
	cmd.RunE = explained(func(cmd *cobra.Command, args []string) error {
		switch alerts := cmd.Flags().Changed("max-age"); {
		case alerts && maxAge <= 0:
			return cli.Usagef("--max-age is %v; it must be positive", maxAge)
		case alerts && point != "":
			return cli.Usagef("--max-age judges the whole backup, so it does not go with --point")
		}
		at, err := f.open(cmd, args[0], false)
		if err != nil {
			return err
		}
		topic := cmp.Or(args[1:]...)
		if point == "" {
			return listPoints(cmd, out, at, topic, maxAge)
		}
		contents, err := at.Contents(cmd.Context(), point, topic)
		if err != nil {
			return err
		}
		return out.Show(cmd.OutOrStdout(), contents, func(w io.Writer) error { return printContents(w, contents) })
	})
	return cmd
}

func listPoints(cmd *cobra.Command, out output.Flag, at *repository.Location, topic string, maxAge time.Duration) error {
	report, err := at.List(cmd.Context(), topic)
	if err != nil {
		return err
	}
	warnOfStrays(cmd, report)
	if hazard := at.Hazard(cmd.Context()); hazard != "" {
		cli.Warnf(cmd, "%s", wording.Replace(hazard))
	}
	faults, hasPoint := verdict(report), report.Newest() != nil
	report.Points = slices.DeleteFunc(report.Points, func(p *repository.Summary) bool { return topic != "" && p.Topics == 0 && !p.Damaged })
	if err := out.Show(cmd.OutOrStdout(), report, func(w io.Writer) error { return printPoints(w, report.Points) }); err != nil || !hasPoint {
		return errors.Join(err, faults)
	}
	if report.Newest() == nil {
		return errors.Join(fmt.Errorf("no complete point has topic %s", topic), faults)
	}
	if maxAge == 0 {
		return faults
	}
	if err := alert(report, maxAge, time.Now()); err != nil {
		return errors.Join(err, faults)
	}
	for _, fault := range report.Faults {
		cli.Warnf(cmd, "%s; the newest point is intact, and 'quorate backup drop' deletes damaged ones", fault)
	}
	return nil
}

// alert fails if the backup does not protect the cluster as it is now. Damage to an earlier point does not count, because the
// alert would then stay on, and hide that backups have stopped. Archiving does, because it continues.
func alert(r repository.Report, maxAge time.Duration, now time.Time) error {
	var problems []error
	var gaps []string
	var newestReadable *repository.Summary
	for _, p := range r.Points {
		if !p.Complete || p.Time.IsZero() {
			continue
		}
		if newestReadable = p; now.Sub(p.Time) <= maxAge {
			for _, g := range p.Gaps {
				gaps = append(gaps, fmt.Sprintf("%v, before point %s", g, p.ID))
			}
		}
	}
	if p := newestReadable; p != nil && now.Sub(p.Time).Abs() > maxAge {
		problems = append(problems, fmt.Errorf("the newest complete point is from %s, not within --max-age %v; check the job that runs 'quorate backup create'", p.Time.Format(time.RFC3339), maxAge))
	}
	if newest := r.Newest(); newest.Damaged {
		problems = append(problems, fmt.Errorf("the newest point, %s, cannot be restored", newest.ID))
	}
	if slices.ContainsFunc(r.Points, func(p *repository.Summary) bool { return p.Complete && p.Archived }) {
		problems = append(problems, errors.New("the service has archived objects of the backup; exclude the location from its lifecycle rule"))
	}
	return errors.Join(append(problems, listed("the backup has gaps, whose records were deleted before a point had them; back up more often, or raise the retention", gaps))...)
}
