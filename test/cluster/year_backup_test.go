//go:build integration && linux

package cluster

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"golang.org/x/sync/errgroup"
)

// The steps in this file follow repair.md.

func (y *year) backupFile() string { return filepath.Join(y.c.Dir, "metadata.qa") }

func (y *year) backUp(ctx context.Context) {
	y.quorate(ctx, "consensus snapshot save %s", y.backupFile())
	y.quorate(ctx, "consensus snapshot inspect %s", y.backupFile())
}

// restoreMetadata undoes two mistakes with the last backup, which may predate any number of steps.
func (y *year) restoreMetadata(ctx context.Context) {
	const mistake = "mistake"
	y.quorate(ctx, "acl add --user %s --operation read --topic *", strangerUser)
	y.quorate(ctx, "topic create %s --partitions 1", mistake)
	y.quorate(ctx, "produce %s oops", mistake)
	y.stop(ctx, y.c.Nodes()...)
	y.restore(ctx, "--accept-old-access", "--dry-run")
	y.restore(ctx, "--accept-old-access")
	y.must(y.c.Start(ctx))
	y.removeOldLogs(ctx, mistake)
}

// restoreAll replaces every data directory with its backup. The cluster stays stopped in between, because records
// written after the backup would rightly be lost.
func (y *year) restoreAll(ctx context.Context) {
	y.backUp(ctx)
	y.stop(ctx, y.c.Nodes()...)
	archive := filepath.Join(y.c.Dir, "node.tar")
	for _, n := range y.c.Nodes() {
		runProgram(y.t, "tar", "-C", n.Dir, "-cf", archive, "data")
		y.must(os.RemoveAll(n.DataDir()))
		runProgram(y.t, "tar", "-C", n.Dir, "-xf", archive)
	}
	y.restore(ctx)
	y.must(y.c.Start(ctx))
	y.removeOldLogs(ctx)
}

// restore runs the command on all hosts at the same time.
func (y *year) restore(ctx context.Context, flags ...string) {
	y.restores++
	y.note("quorate consensus snapshot restore %s", strings.Join(flags, " "))
	g, ctx := errgroup.WithContext(ctx) // the others would wait for the one that failed
	for _, n := range y.c.Nodes() {
		var out bytes.Buffer
		cmd := exec.CommandContext(ctx, binary, "consensus", "snapshot", "restore", "--config", n.ConfigFile(), "--file", y.backupFile())
		cmd.Args, cmd.Dir, cmd.Stdout, cmd.Stderr = append(cmd.Args, flags...), n.Dir, &out, &out
		y.must(y.launch(n, cmd.Start))
		g.Go(func() error {
			if err := cmd.Wait(); err != nil {
				return fmt.Errorf("restore node %d: %w\n%s", n.ID, err, &out)
			}
			return nil
		})
	}
	y.must(g.Wait())
}
