package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

// A virtual machine returns freed page cache to its host in passes two seconds apart, and each pass can
// stall the disk. The disk has settled when no sync has taken stallTime for quietTime.
const (
	stallTime   = 30 * time.Millisecond
	quietTime   = 2500 * time.Millisecond
	settleLimit = 15 * time.Second
)

// settle waits for the effects of the previous turn to end, so that no server pays for another.
func (r *runner) settle(ctx context.Context) error {
	syscall.Sync()
	probe, err := os.Create(filepath.Join(r.scratch, "probe"))
	if err != nil {
		return err
	}
	defer probe.Close()
	every := time.NewTicker(stallTime / 3)
	defer every.Stop()
	for began, quiet := time.Now(), time.Now(); time.Since(quiet) < quietTime; {
		if time.Since(began) > settleLimit {
			fmt.Fprintf(r.log, "the disk has not settled after %v; measuring anyway\n", settleLimit)
			break
		}
		due := <-every.C
		_, err := probe.WriteAt([]byte{1}, 0)
		if err := errors.Join(err, probe.Sync(), ctx.Err()); err != nil {
			return err
		}
		if time.Since(due) >= stallTime {
			quiet = time.Now()
		}
	}
	return nil
}
