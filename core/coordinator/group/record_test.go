package group

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/coordinator"
)

// Records from older brokers are read, and those of unknown group types are skipped.
func TestOldAndUnknownRecords(t *testing.T) {
	older := kmsg.NewOffsetCommitValue()
	older.Version, older.Offset, older.CommitTimestamp = 2, 5, time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli()
	key := kmsg.NewOffsetCommitKey()
	key.Version, key.Group, key.Topic, key.Partition = 0, "g", "orders", 0
	scenario(t, nil, func(t *testing.T, b *broker) {
		b.topic.Depose(0)
		b.log.Write(0, key.AppendTo(nil), older.AppendTo(nil))
		b.log.Write(0, []byte{0, 17, 1, 2, 3}, []byte{0, 0})
		b.log.Write(0, []byte{0, 18}, nil)
		b.topic.Lead(0)
		synctest.Wait()
		got := peek(t, b, func(m *machine) offset { return m.offsets.committed["g"][tp("orders", 0)] })
		if got.offset != 5 || got.leaderEpoch != -1 {
			t.Errorf("got %+v, want offset 5 without a leader epoch", got)
		}
	})
}

func TestReplayRejectsMalformedRecords(t *testing.T) {
	valid := offsetKey("g", tp("t", 0))
	tests := []struct {
		name       string
		key, value []byte
	}{
		{"no key", nil, nil},
		{"short key", []byte{0}, nil},
		{"truncated offset key", valid[:len(valid)-1], []byte{0, 3}},
		{"empty offset value", valid, []byte{}},
		{"truncated group key", []byte{0, 2, 0, 9, 'g'}, nil},
		{"truncated target", consumerKey(targetKey, "g", "m"), targetValue(parts(1, 0))[:9]},
		{"empty group value", classicKey("g"), []byte{}},
	}
	for _, tt := range tests {
		m := newMachine(DefaultConfig(), &images{}, &coordinator.Timers{}, discard)
		if err := m.Replay(tt.key, tt.value); err == nil {
			t.Errorf("%s: got no error, want one", tt.name)
		}
	}
}

// Whatever is in the log, replaying it ends in an error at worst.
func FuzzReplay(f *testing.F) {
	g := newClassicGroup(&env{}, "g")
	g.add(&classicMember{id: "m", instance: new("i"), protocols: []protocolMetadata{{name: "range"}}})
	v := g.record(time.UnixMilli(1), map[string][]byte{"m": []byte("a")})
	f.Add(classicKey("g"), v.AppendTo(nil))
	f.Add(offsetKey("g", tp("t", 1)), offsetValue(offset{offset: 1, metadata: "x", topicID: [16]byte{1}, birth: 7}))
	f.Add(offsetKey("g", tp("t", 1)), expiringValue(9))
	f.Add(consumerKey(consumerMemberKey, "g", "m"), subscriptionValue(subscription{topics: []string{"t"}, classic: &classicJoin{protocols: []protocolMetadata{{name: "range"}}}}))
	f.Add(consumerKey(consumerCurrentKey, "g", "m"), currentAssignmentValue(currentAssignment{epoch: 1, assigned: parts(1, 0, 1)}))
	f.Add(consumerKey(targetKey, "g", "m"), targetValue(parts(1, 0, 1)))
	f.Add(consumerKey(consumerEpochKey, "g"), epochValue(1, 1))
	f.Add(consumerKey(targetEpochKey, "g"), targetEpochValue(1))
	f.Fuzz(func(t *testing.T, key, value []byte) {
		m := newMachine(DefaultConfig(), &images{}, &coordinator.Timers{}, discard)
		if err := m.Replay(key, value); err != nil {
			return
		}
		if err := m.Replay(key, nil); err != nil {
			t.Errorf("the tombstone of a record that was read is refused: %v", err)
		}
		if len(m.groups.byID) != 0 {
			t.Errorf("a tombstone left %v", m.groups.byID)
		}
	})
}

func TestOffsetsHaveLeaderEpochsFromVersion3(t *testing.T) {
	v := kmsg.OffsetCommitValue{Version: 3, LeaderEpoch: 7}
	if got, err := offsetOf(groupPartition{}, v.AppendTo(nil)); err != nil || got.leaderEpoch != 7 {
		t.Errorf("got %+v, %v; want leader epoch 7", got, err)
	}
}

func TestMissingRebalanceTimeoutDefaultsToTheSession(t *testing.T) {
	for millis, want := range map[int32]time.Duration{-1: time.Second, 0: 0} {
		m := memberOf(&kmsg.GroupMetadataValueMember{SessionTimeoutMillis: 1000, RebalanceTimeoutMillis: millis}, "range")
		if m.rebalanceTimeout != want {
			t.Errorf("stored as %d: got %v, want %v", millis, m.rebalanceTimeout, want)
		}
	}
}
