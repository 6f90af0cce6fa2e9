package replica

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/replica/tiering"
	"github.com/quorate/quorate/core/storage/objectstore"
	"github.com/quorate/quorate/core/storage/remotelog"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/adminrpc"
	"github.com/quorate/quorate/protocol/record"
)

// flakyStore counts sweeps, and fails on demand.
type flakyStore struct {
	objectstore.Memory
	down         atomic.Bool
	writeOnly    atomic.Bool
	refusedReads atomic.Int32
	lostAnswers  atomic.Int32 // of the next uploads
	hanging      atomic.Pointer[string]
	sweeps       atomic.Int32
}

var errStoreDown = errors.New("the store is down")

func (s *flakyStore) Put(ctx context.Context, name string, body io.Reader) error {
	if s.down.Load() {
		return errStoreDown
	}
	if err := s.Memory.Put(ctx, name, body); err != nil || !strings.HasSuffix(name, ".chunk") || s.lostAnswers.Add(-1) < 0 {
		return err
	}
	return errStoreDown
}

func (s *flakyStore) ReadAt(ctx context.Context, name string, p []byte, at int64) error {
	if hanging := s.hanging.Load(); hanging != nil && *hanging == name {
		<-ctx.Done()
	}
	if s.down.Load() || s.writeOnly.Load() {
		s.refusedReads.Add(1)
		return errStoreDown
	}
	return s.Memory.ReadAt(ctx, name, p, at)
}

func (s *flakyStore) Delete(ctx context.Context, name string) error {
	if s.lostAnswers.Load() > 0 || s.writeOnly.Load() {
		return errStoreDown
	}
	return s.Memory.Delete(ctx, name)
}

func (s *flakyStore) AbortUploads(context.Context, string, time.Time) error {
	s.sweeps.Add(1)
	return nil
}

// tieredCluster is a cluster with a store. It stands in for the controller's decisions on pointers.
type tieredCluster struct {
	*cluster
	t     *testing.T
	store flakyStore
	eras  int64
}

// tieredSettings make a segment, and so a chunk, of four batches from write.
var tieredSettings = []string{
	"internal.segment.bytes", "400", "durability.sync", "os", "retention.ms", "-1", "local.retention.bytes", "0", "remote.storage.enable", "true",
}

func newTieredCluster(t *testing.T, brokers int32, changes ...func(*Config)) *tieredCluster {
	root := t.TempDir()
	c := &tieredCluster{t: t, cluster: newCluster(t, root, 0, func(cfg *Config) {
		cfg.RetentionInterval, cfg.ReplicaLagTimeMax = 20*time.Millisecond, time.Minute
		cfg.Tiering.Interval, cfg.Tiering.DeleteDelay = 2*time.Millisecond, func() time.Duration { return 0 }
		cfg.Tiering.BlockBytes, cfg.Tiering.MergeBytes, cfg.Tiering.PageChunks = 200, 0, 3
		for _, change := range changes {
			change(cfg)
		}
	})}
	c.listen = func(m *Manager) {
		c.must(os.MkdirAll(m.cfg.DataDir, 0o700))
		m.UseTiering(&c.store, c)
		m.Tiering().OnImage(c.image.Load(), c.image.Load())
	}
	for id := int32(1); id <= brokers; id++ {
		c.nodes[id] = &node{c: c.cluster, id: id, dir: fmt.Sprintf("%s/%d", root, id)}
	}
	for id := range c.nodes {
		c.start(id)
	}
	t.Cleanup(c.close)
	return c
}

func (c *tieredCluster) ChangeTiers(_ context.Context, changes metadata.TierChanges) error {
	c.publishing.Lock()
	defer c.publishing.Unlock()
	if era := changes.ReplaceEra; era != nil && *era == c.image.Load().TierEra() {
		c.drawEra()
	}
	for _, m := range changes.Moves {
		img := c.image.Load()
		old, p := cmp.Or(img.Tier(m.Topic, 0), &metadata.Tier{}), img.Partition(m.Topic, 0)
		if p == nil || p.LeaderEpoch != m.LeaderEpoch || old.Version != m.Base {
			continue
		}
		if img.TierEra() == 0 {
			c.drawEra()
		}
		if m.To.Era = c.eras; !old.Off {
			m.To.Start = max(m.To.Start, old.Start)
		}
		c.commitLocked(metadata.TierRecord{TierKey: m.TierKey, Tier: m.To})
	}
	for _, id := range changes.Purged {
		c.commitLocked(metadata.TierPurgeRecord{Topic: id, Done: true})
	}
	return nil
}

func (c *tieredCluster) drawEra() {
	old := c.image.Load()
	c.eras++
	c.commitLocked(metadata.TierEraRecord{Era: c.eras})
	for _, n := range c.nodes {
		if m := n.manager(); m != nil {
			m.Tiering().OnImage(old, c.image.Load())
		}
	}
}

func (c *tieredCluster) Call(ctx context.Context, broker int32, _, _ string, args, result any) (bulk []byte, err error) {
	if c.nodes[broker].dead.Load() {
		return nil, errors.New("the broker is down")
	}
	var answer any
	s := c.nodes[broker].manager().Tiering()
	switch req := args.(type) {
	case tiering.ProducersRequest:
		answer, bulk, err = s.Producers(ctx, req)
	case tiering.SuspectRequest:
		answer, err = s.Suspect(ctx, req)
	case tiering.UploadRequest:
		answer, err = s.Upload(ctx, req)
	case tiering.StartRequest:
		answer, err = s.LocalStart(ctx, req)
	case int64:
		answer, err = s.Owns(ctx, req)
	}
	reflect.ValueOf(result).Elem().Set(reflect.ValueOf(answer))
	return bulk, err
}

// skipLoss waits until broker 1 reports these offsets as lost, and follows its advice.
func (c *tieredCluster) skipLoss(first, last int64) {
	c.t.Helper()
	s, r := c.nodes[1].m.Tiering(), adminrpc.PartitionRange{Topic: "orders", First: first, Last: last}
	c.await(r.SkipCommand(), func() bool { return len(s.Status()) > 0 && strings.HasSuffix(s.Status()[0].Err, r.SkipCommand()) })
	s.Skip(r)
	c.await("the gap", func() bool { return len(s.Losses("")) == 0 })
}

func (c *tieredCluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *tieredCluster) await(what string, reached func() bool) {
	c.t.Helper()
	for deadline := time.Now().Add(30 * time.Second); !reached(); time.Sleep(200 * time.Microsecond) {
		if time.Now().After(deadline) {
			c.t.Fatalf("still waiting for %s", what)
		}
	}
}

func (c *tieredCluster) set(topic, name, value string) {
	c.commit(metadata.ConfigRecord{Resource: metadata.ConfigResource{Type: metadata.TopicResource, Name: topic}, Name: name, Value: &value})
}

func (c *tieredCluster) pointer(id metadata.UUID) metadata.Tier {
	return *cmp.Or(c.image.Load().Tier(id, 0), &metadata.Tier{})
}

func (c *tieredCluster) objects(id metadata.UUID) []objectstore.Object {
	return c.store.Objects(remotelog.TopicFolder(id))
}

// leader returns the leader's replica once it serves.
func (c *tieredCluster) leader(id metadata.UUID) (p *Partition) {
	c.t.Helper()
	c.await("a leader", func() bool {
		p, _ = c.nodes[c.image.Load().Partition(id, 0).Leader].manager().Partition(id, 0)
		return p != nil && p.State().Leader
	})
	return p
}

func (c *tieredCluster) append(id metadata.UUID, batch []byte) {
	c.t.Helper()
	p := c.leader(id)
	a, err := p.Append(bytes.Clone(batch), AcksAll, AppendOptions{Internal: true})
	c.must(err)
	c.await("the commit", func() bool { return p.State().HighWatermark >= a.End })
}

// write appends batches of 100 bytes and one record.
func (c *tieredCluster) write(id metadata.UUID, batches int) {
	c.t.Helper()
	for range batches {
		b := record.NewBuilder()
		b.Add(time.Now().UnixMilli(), nil, make([]byte, 32))
		c.append(id, b.Bytes())
	}
}

// awaitOffloaded waits until the leader's sealed segments are only in the store.
func (c *tieredCluster) awaitOffloaded(id metadata.UUID) {
	c.t.Helper()
	p := c.leader(id)
	c.await("the upload", func() bool { return p.log.Start() >= p.log.ActiveBase() })
}

// read is Partition.Read for a consumer, but waits for downloads.
func (c *tieredCluster) read(id metadata.UUID, offset int64, isolation Isolation) (batch record.Batch, res ReadResult, err error) {
	c.t.Helper()
	c.await("a download", func() bool {
		res, err = c.leader(id).Read(ReadRequest{Offset: offset, MaxBytes: 1, MinOne: true, CurrentLeaderEpoch: -1, LastFetchedEpoch: -1, Isolation: isolation})
		return !res.Downloading
	})
	if res.Records != nil {
		defer res.Records.Release()
		batch = make([]byte, res.Records.Size())
		_, err = res.Records.ReadAt(batch, 0)
	}
	return batch, res, err
}

// wantOffsets checks that a consumer finds exactly these offsets from write.
func (c *tieredCluster) wantOffsets(id metadata.UUID, start, end int64) {
	c.t.Helper()
	if s := c.leader(id).State(); s.Start != start || s.End != end {
		c.t.Fatalf("got the offsets %d to %d, want %d to %d", s.Start, s.End, start, end)
	}
	for offset := start; offset < end; offset++ {
		if b, _, err := c.read(id, offset, ReadUncommitted); b == nil || b.BaseOffset() != offset {
			c.t.Fatalf("offset %d: got %x, %v", offset, b, err)
		}
	}
}

// answers returns all that a consumer can learn about the first offsets and timestamps.
func (c *tieredCluster) answers(id metadata.UUID, offsets, timestamps int64) (all []string) {
	c.t.Helper()
	p := c.leader(id)
	for offset := range offsets {
		for _, isolation := range []Isolation{ReadUncommitted, ReadCommitted} {
			b, res, err := c.read(id, offset, isolation)
			all = append(all, fmt.Sprintf("read %d at level %d: %x %v %d %d %v", offset, isolation, b, res.Aborted, res.LogStart, res.LastStable, protocol.CodeOf(err)))
		}
	}
	for timestamp := MaxTimestamp; timestamp < timestamps; timestamp++ {
		var answer string
		c.await("a lookup", func() bool {
			offset, found, epoch, err := p.ListOffset(timestamp, -1, ReadUncommitted)
			answer = fmt.Sprintln("time", timestamp, offset, found, epoch, err)
			return !errors.Is(err, ErrDownloading)
		})
		all = append(all, answer)
	}
	for epoch := range p.State().LeaderEpoch {
		_, end, err := p.EpochEnd(-1, epoch)
		all = append(all, fmt.Sprintln("epoch", epoch, end, err))
	}
	return all
}

// restore restarts broker 1 from an older image, as after a restore or a recovery. meanwhile may change its disk.
func (c *tieredCluster) restore(old *metadata.Image, meanwhile func()) {
	c.nodes[1].halt()
	meanwhile()
	img, err := old.AheadOfLogs(time.Now().Add(time.Duration(c.eras) * time.Minute))
	c.must(err)
	c.image.Store(img)
	c.start(1)
}
