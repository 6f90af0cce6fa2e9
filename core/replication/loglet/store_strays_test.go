package loglet

import (
	"errors"
	"log/slog"
	"testing"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/quarantine"
	"github.com/quorate/quorate/protocol/record"
)

// fillable is a disk that is full while its world has the fault "room".
type fillable struct {
	disk.OS
	world *world
}

func (d fillable) Free(string) (int64, error) {
	if errors.Is(d.world.fault("room"), errBroken) {
		return 0, nil
	}
	return 1 << 30, nil
}

// Slot 1 leaves, and slot 2 stays on the loglet.
func TestStraysAreSetAsideBeforeAStoreIsTrimmed(t *testing.T) {
	type step = func(*broker)
	write := func(b *broker) {
		b.commit(op{kind: opAppend, slot: 1, data: record.NewPlaceholder(5, 0, 7)}, op{kind: opAppend, slot: 2, data: record.NewPlaceholder(9, 0, 7)})
	}
	elect, seal := func(b *broker) { b.release(1, true) }, func(b *broker) { b.release(1, false) }
	forget, fill := func(b *broker) { b.groups = nil }, func(b *broker) { b.fail("room", errBroken) }
	stop, start, join := (*broker).stop, (*broker).start, (*broker).join
	for name, tt := range map[string]struct {
		steps []step
		want  string
	}{
		"not applied":        {[]step{elect, write}, "orders[5]"},
		"not synced":         {[]step{write, elect}, "orders[5]"},
		"after a join":       {[]step{elect, join, write}, "orders[5]"},
		"after two restarts": {[]step{write, stop, elect, start, stop, start}, "orders[5]"},
		"without a label":    {[]step{write, stop, elect, forget, start}, "[5]"},
		"on a full disk":     {[]step{fill, elect, write}, "orders[5]"},
		"sealed":             {[]step{write, seal}, ""},
		"and replayed":       {[]step{write, stop, seal, start, stop, start}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			onBroker(t, func(b *broker) {
				dir := b.TempDir()
				b.aside = quarantine.New(fillable{world: b.world}, dir, slog.New(slog.DiscardHandler))
				b.startUnder(2)
				for _, do := range tt.steps {
					do(b)
				}
				for range 2 { // the second checkpoint copies nothing again
					index := b.commit(op{kind: opCheckpoint})
					b.locked(func() { b.stable = index })
					b.pass(2 * savePause)
					if b.fault("room") != nil {
						b.want("snapshots")
						b.fail("room", nil)
						b.pass(2 * savePause)
					}
					equal(b, "snapshots", b.took("snapshots"), []uint64{index})
					equal(b, "set aside", offsetsAside(b.T, b.aside, dir), tt.want)
				}
				b.want("disk") // a copy of the backend's directory would hold no record
			})
		})
	}
}

func TestCutKnowsOfTheStore(t *testing.T) {
	for want, store := range map[string]*quarantine.Store{"on a store: false": nil, "on a store: true": quarantine.New(disk.OS{}, t.TempDir(), slog.New(slog.DiscardHandler))} {
		onBroker(t, func(b *broker) {
			b.aside = store
			b.start()
			b.elect(2)
			b.want("cuts of slot 1", want)
		})
	}
}
