package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/ops/backup/clusterclient"
	"github.com/quorate/quorate/core/ops/backup/repository"
	"github.com/quorate/quorate/core/sleep"
)

// wording adapts the messages of the code that backups share with tiered storage and mirrors.
var wording = strings.NewReplacer(
	"tiering/url", "LOCATION", "tiering/endpoint", "--s3-endpoint", "tiering/region", "--s3-region", "tiering/ca", "--s3-ca",
	"tiering/credentials_file", "--s3-credentials-file", "tiering/instance_credentials", "--s3-instance-credentials",
	"tiering/virtual_hosted", "--s3-virtual-hosted", "keys of their own", "flags of their own", " at the source", "", "the source ", "the cluster ",
)

// explained turns f into a command's RunE.
func explained(f func(cmd *cobra.Command, args []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		switch err := f(cmd, args); {
		case err == nil:
			return nil
		case cmd.Context().Err() != nil:
			return cli.Exit(cli.ExitInterrupted, errors.New("interrupted; repeat the command to continue"))
		case errors.Is(err, kerr.ClusterAuthorizationFailed):
			return clienterror.New("not authorized: backups are for administrators, and require the Alter permission on the cluster", err)
		default:
			return clienterror.New(wording.Replace(err.Error()), err)
		}
	}
}

// showProgress prints a line to standard error whenever there is news, until stop is called.
func showProgress(cmd *cobra.Command, meter *clusterclient.Meter, verb string) (stop func()) {
	ctx, cancel := context.WithCancel(cmd.Context())
	var printer sync.WaitGroup
	printer.Go(func() {
		began, last := time.Now(), progressLine(clusterclient.Progress{}, verb)
		for sleep.For(ctx, min(2*time.Second+time.Since(began)/20, time.Minute)) {
			if line := progressLine(meter.Report(), verb); line != last {
				fmt.Fprintln(cmd.ErrOrStderr(), line)
				last = line
			}
		}
	})
	return func() {
		cancel()
		printer.Wait()
	}
}

func progressLine(p clusterclient.Progress, verb string) string {
	line := verb + " " + humanize.Bytes(p.Bytes)
	if p.Total > 0 {
		line += fmt.Sprintf(", %d%% of the offsets", min(100, int(100*float64(p.Done)/float64(p.Total))))
	}
	if p.Waiting != nil {
		line += "; waiting: " + cli.Printable(wording.Replace(p.Waiting.Error()))
	}
	return line
}

func printPoints(w io.Writer, points []*repository.Summary) error {
	var rows [][]any
	for _, p := range points {
		state := "complete"
		switch {
		case p.Archived:
			state = "archived"
		case p.Damaged:
			state = "damaged"
		case !p.Complete:
			state = "incomplete"
		}
		rows = append(rows, []any{p.ID, output.If(!p.Time.IsZero(), p.Time.Format(time.RFC3339)), state, p.Topics, p.Groups, p.Offsets, humanize.Bytes(p.Bytes), len(p.Gaps)})
	}
	return output.Table(w, []string{"point", "time", "state", "topics", "groups", "offsets", "size", "gaps"}, rows)
}

// listed returns an error with a line for each item, or nil if there is none.
func listed(heading string, items []string) error {
	if len(items) == 0 {
		return nil
	}
	lines := []string{heading + ":"}
	for _, item := range items {
		lines = append(lines, cli.Printable(item))
	}
	return errors.New(strings.Join(lines, "\n\t"))
}

// verdict returns an error unless the location has a complete point and no fault.
func verdict(r repository.Report) error {
	newest, remedy := r.Newest(), "'quorate backup create --full' makes a point that needs none of these objects, and 'quorate backup drop' deletes damaged points"
	switch {
	case newest == nil:
		return errors.Join(repository.ErrNoPoint, listed("the backup has faults", r.Faults))
	case !slices.ContainsFunc(r.Points, func(p *repository.Summary) bool { return p.Damaged }):
		remedy = "the next 'quorate backup create' repairs them"
	case !newest.Damaged:
		remedy = "the newest point needs none of these objects, and 'quorate backup drop' deletes the damaged points"
	}
	return listed("the backup has faults; "+remedy, r.Faults)
}

func warnOfStrays(cmd *cobra.Command, r repository.Report) {
	const limit = 10
	for _, name := range r.Strays[:min(len(r.Strays), limit)] {
		cli.Warnf(cmd, "%s does not belong to this backup, and is ignored", name)
	}
	if more := len(r.Strays) - limit; more > 0 {
		cli.Warnf(cmd, "so are %d more objects; '-o json' lists them", more)
	}
}
