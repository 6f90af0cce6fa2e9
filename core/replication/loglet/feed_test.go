package loglet

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"testing"
	"testing/iotest"
	"testing/synctest"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/checkquorum"
	"github.com/quorate/quorate/core/cluster/metadata"
)

func (b *broker) opened() (spec consensus.GroupSpec) {
	b.locked(func() { spec = b.spec })
	return spec
}

// addLoglet records a second loglet with the same members, which is not formed.
func (b *broker) addLoglet() {
	b.record(metadata.LogletRecord{ID: theLoglet + 1, Backend: "raft", Leader: metadata.NoLeader, Members: b.loglet().Members})
}

func TestOnlyANewLogletIsBootstrapped(t *testing.T) {
	ledBy(t, 2, func(b *broker) {
		equal(b, "formed", b.opened().Mode, consensus.OpenRecover)
		b.addLoglet()
		equal(b, "new", b.opened().Mode, consensus.OpenBootstrap)
		b.want("process") // the loglets share it
		equal(b, "backends", len(b.set.Backends()), 1)
	})
}

func TestBackendWithoutALeaderGetsNewAddresses(t *testing.T) {
	ledBy(t, 2, func(b *broker) {
		b.commit(appendOf(1, "a"))
		for _, address := range []string{"moved", "moved again"} {
			b.record(metadata.OffersRecord{Broker: 3, Offers: []metadata.Offer{{Backend: "raft", Address: address}}})
			b.pass(4 * interval)
			b.want("process")
			b.cluster.Depose()
			b.pass(6 * interval)
			b.want("process", "stop", "launch")
			members := b.opened().Members
			equal(b, "addresses", []string{members[0].Address, members[2].Address}, []string{"host2", address})
			b.elect(2)
		}
		b.want("slot 1", "commit a", "cut 1", "cut 1")
	})
}

func TestFeedRetriesAndLogsOnce(t *testing.T) {
	for operation, err := range map[string]error{"open": consensus.ErrUnavailable, "subscribe": consensus.ErrCompacted} {
		onBroker(t, func(b *broker) {
			b.fail(operation, err)
			b.start()
			b.elect(2)
			b.pass(2 * reopenPause)
			b.want("group", "open", "open", "open")
			b.wantLogged("retrying", 1)
			b.fail(operation, nil)
			b.pass(reopenPause)
			equal(b, "leader", b.view(1).Leader, 2)
		})
	}
}

// lendingStore is a store that can deliver without copying.
type lendingStore struct{ storedLog }

var errLent = errors.New("subscribed without copying")

func (*lendingStore) SubscribeSharing(context.Context, consensus.GroupID, uint64, func(consensus.Batch) error) error {
	return errLent
}

func TestGuardedStoreIsReadWithoutCopying(t *testing.T) {
	var backend Backend = &lendingStore{storedLog{follows: true, entries: make([]consensus.Entry, 2), readErr: io.EOF}}
	f := feed{
		guard:  checkquorum.NewWitness(checkquorum.Config{}, slog.New(slog.DiscardHandler)).Guard(theLoglet, nil),
		loglet: func() (*metadata.Image, *metadata.Loglet) { return nil, &metadata.Loglet{ID: theLoglet} },
		out:    make(chan delivery, 2),
		next:   1,
	}
	if err := f.follow(t.Context(), &backend); !errors.Is(err, errLent) {
		t.Errorf("got %v, want %v", err, errLent)
	}
}

func TestSnapshotFromTheLeaderReplacesEntries(t *testing.T) {
	ledBy(t, 2, func(b *broker) {
		b.replica().SetPaused(true)
		index := b.commit(appendOf(1, "abc"), op{kind: opCheckpoint})
		b.commit(appendOf(1, "d"))
		snap := snapshot{position{index: index, gate: consensus.Gate{Term: 10, Sequence: 1}, terms: 1}, 3, []slotState{{number: 1, end: 3}}}
		is(b, b.replica().SaveSnapshot(b.Context(), consensus.Metadata, consensus.SnapshotMeta{Index: index, Format: snapshotFormat}, bytes.NewReader(snap.encode())), nil)
		is(b, b.replica().Compact(index), nil)
		b.replica().SetPaused(false)
		synctest.Wait()
		b.want("slot 1") // the snapshot knows a slot that the image lacks
		b.join()
		b.want("slot 1", "restore 3", "cut 3", "commit d")
	})
}

func TestOnlyADamagedSnapshotIsFinal(t *testing.T) {
	valid, meta := snapshot{index: 5}.encode(), consensus.SnapshotMeta{Index: 5, Format: snapshotFormat}
	for name, tt := range map[string]struct {
		meta    consensus.SnapshotMeta
		content io.Reader
		final   bool
	}{
		"interrupted":    {meta, iotest.ErrReader(consensus.ErrUnavailable), false},
		"wrong checksum": {meta, iotest.ErrReader(consensus.ErrSnapshotInvalid), true},
		"truncated":      {meta, bytes.NewReader(valid[1:]), true},
		"another index":  {consensus.SnapshotMeta{Index: 6, Format: snapshotFormat}, bytes.NewReader(valid), true},
		"another format": {consensus.SnapshotMeta{Index: 5}, bytes.NewReader(valid), true},
	} {
		_, err := readSnapshot(tt.meta, io.NopCloser(tt.content), nil)
		if _, final := errors.AsType[damaged](err); err == nil || final != tt.final {
			t.Errorf("%s: got %v, final %t", name, err, final)
		}
	}
}
