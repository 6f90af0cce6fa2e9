package corruptioncheck

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/cluster/logchecksum"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/disk"
)

const theLoglet = metadata.FirstLoglet

// cluster has the members 1 to 3 of the metadata log and of a loglet, and the observer 4.
type cluster struct {
	*testing.T
	brokers [5]atomic.Pointer[broker]
	calls   atomic.Int32
}

type broker struct {
	*Watch
	image            atomic.Pointer[metadata.Image]
	metadata, loglet logchecksum.Trail
	calls            interbroker.Calls
	halted, away     atomic.Bool
	stop             func()
}

func (b *broker) Current() *metadata.Image     { return b.image.Load() }
func (b *broker) Lineage() logchecksum.Lineage { return b.Current().Lineage }
func (b *broker) Trail() *logchecksum.Trail    { return &b.metadata }

// link is a broker's connection to the others.
type link struct {
	*cluster
	from *broker
}

func (l link) Call(ctx context.Context, id int32, _, name string, args, result any) ([]byte, error) {
	l.calls.Add(1)
	to := l.brokers[id].Load()
	if to == nil || to.away.Load() || l.from.away.Load() {
		return nil, errors.New("unreachable")
	}
	req, err := interbroker.SealCall(name, args)
	if err != nil {
		return nil, err
	}
	return interbroker.OpenCall(to.calls.Answer(ctx, req), result)
}

var members = []consensus.Member{{ReplicaID: 1, BrokerID: 1}, {ReplicaID: 2, BrokerID: 2}, {ReplicaID: 3, BrokerID: 3}}

func (c *cluster) image(lineage logchecksum.Lineage, more ...metadata.Record) *metadata.Image {
	var records []metadata.Record
	for id := int32(1); id <= 4; id++ {
		records = append(records, metadata.RegisterBrokerRecord{ID: id, Epoch: int64(id)})
	}
	records = append(records, metadata.LogletRecord{ID: theLoglet, Backend: "for-topics", Members: members, Leader: metadata.NoLeader})
	d := metadata.NewDelta(metadata.Empty())
	if err := d.ReplayAll(append(records, more...)); err != nil {
		c.Fatal(err)
	}
	img := d.Snapshot()
	img.Lineage = lineage
	return img
}

func (c *cluster) start(id int32, dir string) *broker {
	b, file := &broker{calls: interbroker.Calls{}}, File{disk.OS{}, dir}
	b.image.Store(c.image(1))
	findings, err := file.Load()
	if err != nil {
		c.Fatal(err)
	}
	b.Watch = New(Config{
		BrokerID: id, Findings: findings, File: file, Metadata: b, Peers: link{c, b},
		Backend: func() string { return "for-metadata" },
		Members: func() consensus.Membership { return consensus.Membership{Members: members} },
		Loglets: func() map[consensus.GroupID]*logchecksum.Trail {
			if id == 4 {
				return nil
			}
			return map[consensus.GroupID]*logchecksum.Trail{theLoglet: &b.loglet}
		},
		Halt: func() { b.halted.Store(true) },
	}, b.calls, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	ctx, cancel := context.WithCancel(c.Context())
	go b.Run(ctx)
	b.stop = func() {
		cancel()
		synctest.Wait()
	}
	c.brokers[id].Store(b)
	return b
}

func inCluster(t *testing.T, test func(c *cluster, b []*broker)) {
	synctest.Test(t, func(t *testing.T) {
		c, all := &cluster{T: t}, []*broker{nil}
		for id := int32(1); id <= 4; id++ {
			all = append(all, c.start(id, t.TempDir()))
		}
		test(c, all)
	})
}

// apply extends trails up to an index, with entries of the given history.
func apply(history logchecksum.Sum, upTo uint64, trails ...*logchecksum.Trail) {
	for _, trail := range trails {
		for index := trail.Last() + 1; index <= upTo; index++ {
			trail.Add(logchecksum.At(index, history, index))
		}
	}
}

func (c *cluster) settle() {
	time.Sleep(3 * interval)
	synctest.Wait()
}

// want checks the backend and index of each stop.
func (c *cluster) want(stops string, brokers ...*broker) {
	c.Helper()
	c.settle()
	for _, b := range brokers {
		var got []string
		for _, s := range b.Stopped() {
			got = append(got, fmt.Sprint(s.Backend, " ", s.Index))
		}
		if strings.Join(got, ", ") != stops || b.halted.Load() != strings.Contains(stops, "for-metadata") {
			c.Errorf("broker %d has the stops %q, want %q; halted: %t", b.cfg.BrokerID, got, stops, b.halted.Load())
		}
	}
}

func TestReplicasThatAgreeFallSilent(t *testing.T) {
	inCluster(t, func(c *cluster, b []*broker) {
		apply(1, 10_000, &b[1].metadata, &b[2].loglet)
		apply(1, 20, &b[2].metadata, &b[1].loglet)
		c.want("", b[1:]...)
		apply(1, 10_000, &b[2].metadata, &b[3].metadata, &b[1].loglet, &b[3].loglet)
		c.want("", b[1:]...)
		c.calls.Store(0)
		c.settle()
		if c.calls.Load() != 0 {
			c.Errorf("an idle cluster has made %d calls", c.calls.Load())
		}
	})
}

func TestTwoLeadersStopEveryBroker(t *testing.T) {
	inCluster(t, func(c *cluster, b []*broker) {
		apply(1, 40, &b[1].metadata, &b[2].metadata, &b[3].metadata)
		b[3].away.Store(true)
		apply(1, 60, &b[1].metadata, &b[2].metadata)
		apply(2, 45, &b[3].metadata)
		c.want("", b[1:]...)
		b[3].away.Store(false)
		c.want("for-metadata 41", b[1:]...)
		for n, want := range map[int]uint64{1: 60, 3: 45, 4: 45} {
			if got := b[n].stops()[0].Limit; got > want || n != 4 && got != want || got < 40 {
				c.Errorf("broker %d may apply up to %d, want %d", n, got, want)
			}
		}
	})
}

func TestSnapshotDoesNotHideASplit(t *testing.T) {
	inCluster(t, func(c *cluster, b []*broker) {
		apply(1, 40, &b[3].metadata)
		apply(2, 45, &b[3].metadata)
		apply(1, 200, &b[1].metadata, &b[2].metadata)
		b[3].metadata.Add(b[1].metadata.Heads()[0])
		c.want("for-metadata 41", b[1:]...)
	})
}

func TestObserverStopsOnlyItself(t *testing.T) {
	inCluster(t, func(c *cluster, b []*broker) {
		b[4].cfg.Findings.Add(logchecksum.Stop{Lineage: 1, Group: consensus.Metadata, Backend: "for-metadata", Broker: 4, Index: 9})
		c.want("for-metadata 9", b[4])
		c.want("", b[1:4]...)

		b[4].stop()
		file := b[4].cfg.File
		restarted := c.start(4, file.DataDir)
		c.want("for-metadata 9", restarted)
		restarted.stop()
		if err := os.Remove(file.path()); err != nil { // the remedy in repair.md
			c.Fatal(err)
		}
		c.want("", c.start(4, file.DataDir), b[1], b[2], b[3])
	})
}

// The other replica reaches the index only later, and then nothing more happens.
func TestLastEntryBeforeSilence(t *testing.T) {
	inCluster(t, func(c *cluster, b []*broker) {
		apply(1, 7, &b[1].loglet)
		apply(1, 6, &b[2].loglet)
		c.want("", b[1:]...)
		apply(2, 7, &b[2].loglet)
		c.want("for-topics 7", b[1:]...)

		for _, one := range b[1:] {
			one.image.Store(c.image(1, metadata.RemoveLogletRecord{ID: theLoglet}))
		}
		c.want("", b[1:]...)
		if _, err := os.Stat(b[1].cfg.File.path()); !errors.Is(err, os.ErrNotExist) {
			c.Errorf("the file outlives the loglet: %v", err)
		}
	})
}

func TestStopSurvivesARestartButNotARestore(t *testing.T) {
	inCluster(t, func(c *cluster, b []*broker) {
		b[3].away.Store(true)
		b[1].cfg.Findings.Add(logchecksum.Stop{Lineage: 1, Group: consensus.Metadata, Backend: "for-metadata", Index: 9})
		c.want("for-metadata 9", b[1], b[2], b[4])
		for _, one := range b[1:] {
			one.away.Store(true)
		}
		b[2].stop()
		restarted := c.start(2, b[2].cfg.File.DataDir)
		c.want("for-metadata 9", restarted)
		b[3].away.Store(false)
		c.want("for-metadata 9", b[3])

		restored := c.start(1, c.TempDir())
		restored.image.Store(c.image(2))
		apply(1, 5, &restarted.metadata)
		apply(2, 5, &restored.metadata)
		c.want("", restored)
		restored.away.Store(true)
		restarted.image.Store(c.image(2))
		c.settle()
		if len(restarted.cfg.Findings.Current().Stops) != 0 {
			c.Error("the stop of an earlier lineage is kept")
		}
	})
}

func TestUnreadableFileIsRefused(t *testing.T) {
	for _, text := range []string{"{", `{"version": 2}`} {
		file := File{disk.OS{}, t.TempDir()}
		if err := os.WriteFile(file.path(), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := file.Load(); err == nil || !strings.Contains(err.Error(), "move it aside") {
			t.Errorf("%s: got %v, want a refusal with advice", text, err)
		}
	}
}
