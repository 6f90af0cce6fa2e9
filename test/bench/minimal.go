package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/cmd/quorate/bench"
	"github.com/quorate/quorate/core/wal/disk"
	"github.com/quorate/quorate/protocol/record"
)

// minimal is the variant that does only what no durable broker can avoid: it reads requests, validates them,
// writes the batches once, syncs them and responds. In a cluster it also copies them to the other brokers.
// It has no partitions, indexes or page cache, so its figures are the limit for the client and the machine.
const minimal = "minimal"

// writeTwice is the minimal broker that also copies the batches into a segment, as Quorate's formats require.
const writeTwice = "twice"

func isMinimal(variant string) bool { return variant == minimal || variant == writeTwice }

// minimalAddrs are the addresses of one minimal broker.
type minimalAddrs struct{ Client, Broker netip.AddrPort }

// serveMinimal prints its addresses, reads those of the whole cluster, and serves until ctx ends.
func serveMinimal(ctx context.Context, variant, dir string, fileBytes int64, stdin io.Reader, stdout io.Writer) error {
	f, err := disk.OS{}.OpenFile(filepath.Join(dir, "batches"), os.O_RDWR|os.O_CREATE|disk.Direct)
	if err != nil {
		return err
	}
	defer f.Close()
	second, err := disk.OS{}.OpenFile(filepath.Join(dir, segmentFile), os.O_RDWR|os.O_CREATE|disk.Direct)
	if err != nil {
		return err
	}
	defer second.Close()
	b := &minimalBroker{}
	if variant == writeTwice {
		b.segment = newSegment(second, fileBytes)
	}
	if b.commits, err = newGroupCommit(f, fileBytes); err != nil {
		return err
	}
	if b.sink, err = bench.NewSink("127.0.0.1:0"); err != nil {
		return err
	}
	if err := b.join(stdin, stdout); err != nil {
		return fmt.Errorf("join the other minimal brokers: %w", err)
	}
	return b.run(ctx)
}

// minimalBroker holds the parts of one minimal broker.
type minimalBroker struct {
	sink    *bench.Sink
	commits *groupCommit
	segment *segment   // nil unless it writes twice
	leaders []net.Conn // the other brokers
}

// join connects to every other broker twice: as its leader and as its follower.
func (b *minimalBroker) join(stdin io.Reader, stdout io.Writer) error {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	defer l.Close()
	self := minimalAddrs{b.sink.Cluster[0], netip.MustParseAddrPort(l.Addr().String())}
	var cluster []minimalAddrs
	if err := json.NewEncoder(stdout).Encode(self); err != nil {
		return err
	}
	if err := json.NewDecoder(stdin).Decode(&cluster); err != nil {
		return err
	}
	b.sink.Cluster, b.sink.Partitions = nil, turnPartitions
	var conns []net.Conn
	for _, other := range cluster {
		if b.sink.Cluster = append(b.sink.Cluster, other.Client); other == self {
			continue
		}
		conn, err := net.Dial("tcp", other.Broker.String())
		if err != nil {
			return err
		}
		conns = append(conns, conn)
	}
	for range conns {
		conn, err := l.Accept()
		if err != nil {
			return err
		}
		b.leaders = append(b.leaders, conn)
	}
	if len(conns) > 0 {
		b.commits.followers = newFollowers(conns)
	}
	return nil
}

func (b *minimalBroker) run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	b.sink.Send = b.commits.respond
	b.sink.Store = func(batches []byte) error {
		if err := validate(batches); err != nil {
			return err
		}
		b.commits.store(batches)
		return b.storeAgain(ctx, batches)
	}
	for _, leader := range b.leaders {
		g.Go(func() error {
			return follow(ctx, leader, func(batches []byte) error {
				b.commits.storeCopy(leader, batches)
				return b.storeAgain(ctx, batches)
			})
		})
	}
	if b.commits.followers != nil {
		g.Go(func() error { return b.commits.followers.run(ctx) })
	}
	if b.segment != nil {
		g.Go(func() error { return b.segment.run(ctx) })
	}
	g.Go(func() error { return b.commits.run(ctx) })
	g.Go(func() error { return b.sink.Run(ctx) })
	return g.Wait()
}

func (b *minimalBroker) storeAgain(ctx context.Context, batches []byte) error {
	if b.segment == nil {
		return nil
	}
	return b.segment.append(ctx, batches)
}

// validate makes the checks that Kafka's protocol demands of a broker.
func validate(batch []byte) error {
	if err := record.Validate(batch, record.Limits{SingleBatch: true}); err != nil {
		return err
	}
	_, err := record.Batch(batch).CheckRecords(record.DefaultRules())
	return err
}

// segmentFile is the name of the file that the second write goes to.
const segmentFile = "segment"

// wrapBytes is the size of the minimal broker's commit log, which it fills again and again.
const wrapBytes = 256 << 20
