package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"sync"

	"github.com/quorate/quorate/cmd/quorate/bench"
	"github.com/quorate/quorate/protocol/record"
)

// minimal is the variant that does only what no broker can avoid: it reads requests, checks CRCs, copies
// the batches into one file and responds. It has no partitions, indexes or replicas, and never syncs, so
// its figures are the limit for the client and the machine.
const minimal = "minimal"

// minimalFile is the minimal broker's only file.
const minimalFile = "batches"

// startMinimal runs the minimal broker in its own process, so that its CPU time can be measured.
func (r *runner) startMinimal(ctx context.Context) (*server, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	dir, err := r.directory()
	if err != nil {
		return nil, err
	}
	s, err := r.startSink(exec.CommandContext(context.WithoutCancel(ctx), self, "-serve-minimal", dir))
	if err != nil {
		return nil, err
	}
	s.dir = dir
	return s, nil
}

// serveMinimal prints its address and serves until ctx ends.
func serveMinimal(ctx context.Context, dir string, stdout io.Writer) error {
	f, err := os.OpenFile(filepath.Join(dir, minimalFile), os.O_WRONLY|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	defer f.Close()
	sink, err := bench.NewSink("127.0.0.1:0")
	if err != nil {
		return err
	}
	var mu sync.Mutex
	out := bufio.NewWriterSize(&wrappingFile{file: f}, floorPiece)
	sink.Store = func(batches []byte) error {
		for b, err := range record.Split(batches) {
			if err != nil || !b.CheckCRC() {
				return errors.New("corrupt record batch")
			}
		}
		mu.Lock()
		defer mu.Unlock()
		_, err := out.Write(batches)
		return err
	}
	fmt.Fprintln(stdout, sink.Addr())
	return sink.Run(ctx)
}

// wrapBytes gives the minimal broker as much page cache as Quorate uses for a burst.
const wrapBytes = 256 << 20

// wrappingFile overwrites its file from the start after every wrapBytes.
type wrappingFile struct {
	file    *os.File
	written int64
}

func (w *wrappingFile) Write(p []byte) (int, error) {
	n, err := w.file.WriteAt(p, w.written%wrapBytes)
	w.written += int64(n)
	return n, err
}
