package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/cmd/quorate/bench"
	node "github.com/quorate/quorate/cmd/quorate/server"
	"github.com/quorate/quorate/core/wal/disk"
	"github.com/quorate/quorate/protocol/record"
)

// minimal is the variant that does only what no durable broker can avoid: it reads requests, validates them,
// writes the batches once, syncs them and responds. It has no partitions, indexes, page cache or replicas,
// so its figures are the limit for the client and the machine.
const minimal = "minimal"

// writeTwice is the minimal broker that also copies the batches into a segment, as Quorate's formats require.
const writeTwice = "twice"

func isMinimal(variant string) bool { return variant == minimal || variant == writeTwice }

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
	if err := node.RelaxTimers(); err != nil {
		fmt.Fprintln(os.Stderr, "the minimal broker needs more CPU without the timer slack:", err)
	}
	f, err := disk.OS{}.OpenFile(filepath.Join(dir, "batches"), os.O_RDWR|os.O_CREATE|disk.Direct)
	if err != nil {
		return err
	}
	defer f.Close()
	commits, err := newGroupCommit(f, wrapBytes)
	if err != nil {
		return err
	}
	second, err := disk.OS{}.OpenFile(filepath.Join(dir, "segment"), os.O_RDWR|os.O_CREATE|disk.Direct)
	if err != nil {
		return err
	}
	defer second.Close()
	segment := newSegment(second, wrapBytes)
	sink, err := bench.NewSink("127.0.0.1:0")
	if err != nil {
		return err
	}
	g, ctx := errgroup.WithContext(ctx)
	sink.Send = commits.respond
	sink.Store = func(batches []byte) error {
		if err := validate(batches); err != nil {
			return err
		}
		commits.store(batches)
		if variant == writeTwice {
			return segment.append(ctx, batches)
		}
		return nil
	}
	fmt.Fprintln(stdout, sink.Addr())
	g.Go(func() error { return commits.run(ctx) })
	g.Go(func() error { return segment.run(ctx) })
	g.Go(func() error { return sink.Run(ctx) })
	return g.Wait()
}

// validate makes the checks that Kafka's protocol demands of a broker.
func validate(batch []byte) error {
	if err := record.Validate(batch, record.Limits{SingleBatch: true}); err != nil {
		return err
	}
	_, err := record.Batch(batch).CheckRecords(record.DefaultRules())
	return err
}

// wrapBytes is the size of the minimal broker's files, which it fills again and again.
const wrapBytes = 256 << 20
