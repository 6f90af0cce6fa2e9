package broker_test

import (
	"context"
	"fmt"
	"net"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/broker"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/slow"
)

// stallingFS wraps the real file system and can stall the commit log.
type stallingFS struct {
	disk.OS
	gate *gate
}

type gate struct {
	mu   sync.Mutex
	shut chan struct{} // nil: open
}

func (g *gate) close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.shut = make(chan struct{})
}

func (g *gate) open() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.shut != nil {
		close(g.shut)
		g.shut = nil
	}
}

func (g *gate) pass() {
	g.mu.Lock()
	shut := g.shut
	g.mu.Unlock()
	if shut != nil {
		<-shut
	}
}

func (s stallingFS) OpenFile(name string, flag int) (disk.File, error) {
	f, err := s.OS.OpenFile(name, flag)
	if err != nil || !strings.HasSuffix(filepath.Dir(name), "/wal") {
		return f, err
	}
	return stallingFile{f, s.gate}, nil
}

type stallingFile struct {
	disk.File
	gate *gate
}

func (f stallingFile) Sync() error {
	f.gate.pass()
	return f.File.Sync()
}

func (f stallingFile) WritevAt(pieces [][]byte, at int64) (int64, error) {
	f.gate.pass()
	return f.File.WritevAt(pieces, at)
}

// TestStalledDiskPushesBack stops the disk under many producers of wide requests. The broker may
// use its budget and no more: the rest stays in the sockets. When the disk resumes, everything is
// acknowledged.
func TestStalledDiskPushesBack(t *testing.T) {
	slow.Test(t)
	// The request budget plus the commit log's budget.
	stallDisk(t, stall{clients: 20, requests: 60, recordSize: 1000, maxMiB: 64 + 64, pushesBack: true})
}

// TestStalledDiskPushesBackPartitions does the same with one-byte records. Memory then goes to the broker's
// per-partition state rather than to the records. That state is charged to the budget, so the total stays within it.
//
//test:omit race
func TestStalledDiskPushesBackPartitions(t *testing.T) {
	slow.Test(t)
	stallDisk(t, stall{clients: 40, requests: 16, recordSize: 1, maxMiB: 64})
}

// stall describes the load on a stalled disk: a number of requests per client, each with a record for each of a
// thousand partitions.
type stall struct {
	clients, requests, recordSize int
	maxMiB                        int  // allowed heap growth
	pushesBack                    bool // the load exceeds the socket buffers
}

func stallDisk(t *testing.T, s stall) {
	t.Helper()
	const partitions = 1000
	g := &gate{}
	t.Cleanup(g.open)
	b := startBroker(t, func(c *broker.Config) { c.Replica.FS = stallingFS{gate: g} })
	ctx := within(t, 5*time.Minute)
	_, err := kadm.NewClient(b.client(t)).CreateTopics(ctx, partitions, 1, nil, "wide")
	must.NoError(t, err)
	req := produce("wide", 0, -1, nil)
	req.TimeoutMillis = 240_000
	req.Topics[0].Partitions = nil
	for p := range int32(partitions) {
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, kmsg.ProduceRequestTopicPartition{Partition: p, Records: batch(strings.Repeat("x", s.recordSize))})
	}
	raw(t, b.addr, req) // opens every partition
	frame := frameOf(req)
	runtime.GC()
	before := heap()
	g.close()

	var sent, acked atomic.Int64
	full := make(chan struct{})
	var writers, readers sync.WaitGroup
	for range s.clients {
		conn, err := net.Dial("tcp", b.addr)
		must.NoError(t, err)
		t.Cleanup(func() { _ = conn.Close() })
		deadline, _ := ctx.Deadline()
		must.NoError(t, conn.SetDeadline(deadline))
		must.NoError(t, conn.(*net.TCPConn).SetWriteBuffer(64<<10))
		written := make(chan struct{}, s.requests)
		writers.Go(func() {
			defer close(written)
			for range s.requests {
				select {
				case <-full:
					return
				default:
				}
				if _, err := conn.Write(frame); err != nil {
					t.Errorf("send: %v", err)
					return
				}
				sent.Add(1)
				written <- struct{}{}
			}
		})
		readers.Go(func() {
			for range written {
				if err := acknowledged(conn, partitions); err != nil {
					t.Error(err)
					return
				}
				acked.Add(1)
			}
		})
	}
	largest := awaitStandstill(ctx, &sent)
	if n := sent.Load(); s.pushesBack && n >= int64(s.clients*s.requests) {
		t.Errorf("all %d requests were accepted by a broker whose disk is stalled", n)
	}
	if n := acked.Load(); n > 0 {
		t.Errorf("%d requests were acknowledged while the disk was stalled", n)
	}
	t.Logf("%d of %d MB were accepted; memory: %d MiB before, at most %d", sent.Load()*int64(len(frame))/1e6, int64(s.clients*s.requests*len(frame))/1e6, before, largest)
	if largest > before+s.maxMiB {
		t.Errorf("%d MiB were in use, want at most %d", largest, before+s.maxMiB)
	}
	close(full)
	g.open()
	writers.Wait()
	readers.Wait()
	if acked.Load() != sent.Load() {
		t.Errorf("%d of %d requests were acknowledged", acked.Load(), sent.Load())
	}
}

// awaitStandstill waits until nothing more is sent, and returns the peak heap size in MiB.
func awaitStandstill(ctx context.Context, sent *atomic.Int64) (largest int) {
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	last, still := int64(-1), 0
	for still < 100 && ctx.Err() == nil {
		<-tick.C
		largest = max(largest, heap())
		if n := sent.Load(); n != last {
			last, still = n, 0
		} else {
			still++
		}
	}
	return largest
}

// acknowledged reads a response and checks each of its partitions.
func acknowledged(conn net.Conn, partitions int) error {
	frame, err := protocol.ReadResponseFrame(conn, 1<<20)
	if err != nil {
		return err
	}
	resp := kmsg.NewPtrProduceResponse()
	resp.Version = 10
	if err := resp.ReadFrom(frame[5:]); err != nil {
		return err
	}
	return allStored(resp, partitions)
}

func allStored(resp *kmsg.ProduceResponse, partitions int) error {
	n := 0
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode != 0 {
				return fmt.Errorf("partition %d: %w", p.Partition, kerr.ErrorForCode(p.ErrorCode))
			}
			n++
		}
	}
	if n != partitions {
		return fmt.Errorf("the response has %d partitions, want %d", n, partitions)
	}
	return nil
}
