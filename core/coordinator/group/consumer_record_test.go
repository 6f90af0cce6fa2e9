package group

import (
	"reflect"
	"testing"
	"time"

	"github.com/quorate/quorate/core/coordinator"
)

// Records survive a round trip, and use Kafka's encoding.
func TestConsumerRecords(t *testing.T) {
	sub := subscription{
		instance: new("i"), rack: new("r"), clientID: "c", clientHost: "h", topics: []string{"a", "b"}, regex: "x.*",
		rebalanceTimeout: time.Minute, assignor: "range",
		classic: &classicJoin{sessionTimeout: time.Second, protocols: []protocolMetadata{{name: "range", metadata: []byte("md")}}},
	}
	current := currentAssignment{epoch: 7, previous: 6, state: revoking, assigned: parts(1, 0, 2).with(parts(2, 1)), revoked: parts(1, 1)}
	m := newMachine(DefaultConfig(), &images{}, &coordinator.Timers{}, discard)
	for _, r := range []struct{ key, value []byte }{
		{consumerKey(consumerMemberKey, "g", "m"), subscriptionValue(sub)},
		{consumerKey(targetKey, "g", "m"), targetValue(parts(1, 5))},
		{consumerKey(consumerCurrentKey, "g", "m"), currentAssignmentValue(current)},
		{consumerKey(targetEpochKey, "g"), targetEpochValue(8)},
		{consumerKey(consumerEpochKey, "g"), epochValue(9, -3)},
	} {
		if err := m.Replay(r.key, r.value); err != nil {
			t.Fatal(err)
		}
	}
	c := m.consumer("g")
	mem := c.members["m"]
	if !reflect.DeepEqual(mem.subscription, sub) || !mem.same(current) || c.epoch != 9 || c.topicsHash != -3 || c.targetEpoch != 8 || !reflect.DeepEqual(c.targets["m"], parts(1, 5)) {
		t.Errorf("replayed member %+v and group %+v do not match the records", mem, c)
	}
	if len(mem.since) != 4 {
		t.Errorf("assignment epochs are %v, want one for each of 4 partitions", mem.since)
	}
	want := []byte{
		0, 0, // version
		0, 0, 0, 7, 0, 0, 0, 6, 1, // epochs, state
		2, 9, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 2, 0, 0, 0, 3, // one topic with one partition
		1, 0, 5, 2, 0, 0, 0, 7, // its assignment epoch
		1, 0, // nothing revoked, no tags
	}
	if got := currentAssignmentValue(currentAssignment{epoch: 7, previous: 6, state: revoking, assigned: parts(9, 3)}); !reflect.DeepEqual(got, want) {
		t.Errorf("got\n%v, want\n%v", got, want)
	}
	c.erase(func(key []byte) {
		if err := m.Replay(key, nil); err != nil {
			t.Error(err)
		}
	})
	if len(m.groups.byID) != 0 {
		t.Errorf("got group %+v after its tombstones, want none", m.consumer("g"))
	}
}
