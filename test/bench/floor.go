package main

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"golang.org/x/sys/unix"
)

// floor measures the least that a durable broker must do on this machine: copy bytes from a socket
// into a file, and sync it once.
func floor(ctx context.Context, r *runner) ([]figure, error) {
	t := table{}
	for range choose(r, 3, 5) {
		if err := r.fillMemory(); err != nil {
			return nil, err
		}
		took, cpu, err := storeOneGB(ctx, filepath.Join(r.scratch, "floor"))
		if err != nil {
			return nil, err
		}
		t.add("floor", "MB/s", 1e3/took.Seconds())
		t.add("floor", "CPU-s/GB", cpu.Seconds())
	}
	return []figure{shown("floor: from a socket into one file, synced once", t.line("floor"), t)}, nil
}

// floorPiece is the size of each read and write, in bytes.
const floorPiece = 256 << 10

// storeOneGB returns the elapsed time and the receiver's CPU time.
func storeOneGB(ctx context.Context, path string) (took, cpu time.Duration, err error) {
	in, err := endlessStream(ctx)
	if err != nil {
		return 0, 0, err
	}
	defer in.Close()
	out, err := os.Create(path)
	if err != nil {
		return 0, 0, err
	}
	defer func() { err = errors.Join(err, out.Close(), os.Remove(path)) }()
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var before, after unix.Timespec
	began, piece := time.Now(), make([]byte, floorPiece)
	err = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &before)
	for at := int64(0); at < 1e9 && err == nil; at += floorPiece {
		_, readErr := io.ReadFull(in, piece)
		_, writeErr := out.Write(piece)
		err = errors.Join(readErr, writeErr, unix.SyncFileRange(int(out.Fd()), at, floorPiece, unix.SYNC_FILE_RANGE_WRITE))
	}
	err = errors.Join(err, out.Sync(), unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &after))
	return time.Since(began), time.Duration(after.Nano() - before.Nano()), err
}

// endlessStream returns a loopback connection whose peer sends until it is closed.
func endlessStream(ctx context.Context) (net.Conn, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	defer l.Close()
	peer, err := (&net.Dialer{}).DialContext(ctx, "tcp", l.Addr().String())
	if err != nil {
		return nil, err
	}
	go func() {
		defer peer.Close()
		piece := bytes.Repeat([]byte{1}, floorPiece) // some disks skip zeros
		for ctx.Err() == nil {
			if _, err := peer.Write(piece); err != nil {
				return
			}
		}
	}()
	return l.Accept()
}
