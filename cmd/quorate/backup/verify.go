package backup

import (
	"cmp"
	"errors"
	"io"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/ops/backup/clusterclient"
)

func newVerify(f *flags) *cobra.Command {
	var out output.Flag
	cmd := &cobra.Command{
		Use:   "verify LOCATION",
		Short: "Read every point and chunk as a restore would",
		Long: `Read every point and chunk as a restore would, and show which points can be restored.

Exit codes: 0 intact; 1 an object is damaged, missing or archived; 2 wrong usage.`,
		Example: "  quorate backup verify /mnt/safe/prod",
		Args:    cli.Arguments(1, 1),
	}
	out.Register(cmd)
	cmd.RunE = explained(func(cmd *cobra.Command, args []string) error {
		at, err := f.open(cmd, args[0], false)
		if err != nil {
			return err
		}
		meter := &clusterclient.Meter{}
		stop := showProgress(cmd, meter, "read")
		report, err := at.Verify(cmd.Context(), func(size int) { meter.Count(cmd.Context(), size, 0) })
		stop()
		if err != nil {
			return err
		}
		warnOfStrays(cmd, report)
		return errors.Join(verdict(report), out.Show(cmd.OutOrStdout(), report, func(w io.Writer) error {
			return cmp.Or(printPoints(w, report.Points), output.Line(w, "read %s, and found %s", humanize.Bytes(meter.Report().Bytes), humanize.Plural(len(report.Faults), "fault")))
		}))
	})
	return cmd
}
