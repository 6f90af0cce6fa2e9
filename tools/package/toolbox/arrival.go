package main

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"syscall"
	"time"
)

// copyPatience is how long after its last write a file may still be on its way into the container.
const copyPatience = 5 * time.Second

// onArrival calls use once a file has arrived. Testcontainers runs its start script as soon as the name exists, when the
// engine has yet to write it, close it and set its mode. A file that is older gets one attempt, without delay.
func onArrival(ctx context.Context, path string, use func() error) error {
	for begun := time.Now(); ; {
		info, err := os.Stat(path)
		if err != nil || !info.Mode().IsRegular() || max(time.Since(info.ModTime()), time.Since(begun)) > copyPatience {
			return use()
		}
		if info.Size() > 0 {
			if err := use(); !errors.Is(err, fs.ErrPermission) && !errors.Is(err, syscall.ETXTBSY) {
				return err
			}
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(20 * time.Millisecond):
		}
	}
}
