package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/cmd/quorate/bench"
	"github.com/quorate/quorate/core/wal/disk"
	"github.com/quorate/quorate/protocol/record"
)

// minimal is the variant that does only what no durable broker can avoid: it reads requests, checks CRCs,
// writes the batches once, syncs them and responds. It has no partitions, indexes, page cache or replicas,
// so its figures are the limit for the client and the machine.
const minimal = "minimal"

// twice is the minimal broker that also copies the batches into a segment, as Quorate's formats require.
const twice = "twice"

func isMinimal(variant string) bool { return variant == minimal || variant == twice }

// startMinimal runs the minimal broker in its own process, so that its CPU time can be measured.
func (r *runner) startMinimal(ctx context.Context, variant string) (*server, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	dir, err := r.directory()
	if err != nil {
		return nil, err
	}
	return r.startSink(exec.CommandContext(context.WithoutCancel(ctx), self, "-serve-minimal", variant, "-dir", dir))
}

// serveMinimal prints its address and serves until ctx ends.
func serveMinimal(ctx context.Context, variant, dir string, stdout io.Writer) error {
	f, err := disk.OS{}.OpenFile(filepath.Join(dir, "batches"), os.O_RDWR|os.O_CREATE|disk.Direct)
	if err != nil {
		return err
	}
	defer f.Close()
	commits, err := newGroupCommit(f, wrapBytes)
	if err != nil {
		return err
	}
	segment, err := newSegment(filepath.Join(dir, "segment"), segmentBytes)
	if err != nil {
		return err
	}
	defer segment.file.Close()
	sink, err := bench.NewSink("127.0.0.1:0")
	if err != nil {
		return err
	}
	sink.Send = commits.respond
	sink.Store = func(batches []byte) error {
		for b, err := range record.Split(batches) {
			if err != nil || !b.CheckCRC() {
				return errors.New("corrupt record batch")
			}
		}
		commits.store(batches)
		if variant == twice {
			return segment.append(batches)
		}
		return nil
	}
	fmt.Fprintln(stdout, sink.Addr())
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return commits.run(ctx) })
	g.Go(func() error { return sink.Run(ctx) })
	return g.Wait()
}

// wrapBytes is the size of the minimal broker's file, which it overwrites again and again.
const wrapBytes = 256 << 20

// segmentBytes is small, so that the pages of the segment are reused before the kernel writes them back.
const segmentBytes = 64 << 20
