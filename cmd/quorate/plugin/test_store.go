package plugin

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/plugincatalog"
	"github.com/quorate/quorate/consensus/consensustest/storetest"
	"github.com/quorate/quorate/consensus/jsonlines"
)

func newTestStore() *cobra.Command {
	var flags plugincatalog.Flags
	cmd := &cobra.Command{
		Use:   "test-store PATH",
		Short: "Check the four methods of a store's driver that speaks lines of JSON",
		Long: `Check the four methods of a store's driver that speaks lines of JSON.

It needs the real store, in which it writes and deletes keys that begin with "storetest-".
Three checks need the store's TCP address in the options. It cannot see whether a write is
durable. A driver in Go is checked by its go test.`,
		Example: `  quorate plugin test-store ./store.py --options '{"path": "logs.db"}'`,
		Args:    flags.Arguments(1),
	}
	flags.RegisterSettings(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return withProgram(cmd, args, &flags, jsonlines.KindStore, func(ctx context.Context, p tested) error {
			return testStore(ctx, p, cmd.OutOrStdout())
		})
	}
	return cmd
}

func testStore(ctx context.Context, p tested, out io.Writer) error {
	broken := false
	err := storetest.Check(ctx, p.Driver(), cmp.Or(string(p.options), "{}"), func(r storetest.Result) {
		switch {
		case r.Err == nil:
			fmt.Fprintf(out, "ok       %s\n", r.Promise)
		case r.Skipped:
			fmt.Fprintf(out, "skipped  %s: %s\n", r.Promise, p.redact(r.Err.Error()))
		default:
			broken = true
			fmt.Fprintf(out, "FAILED   %s: %s\n", r.Promise, p.redact(r.Err.Error()))
		}
		for _, note := range r.Notes {
			fmt.Fprintf(out, "         %s\n", p.redact(note))
		}
	})
	if err == nil && broken {
		return cli.Exit(cli.ExitFailure, nil)
	}
	return err
}
