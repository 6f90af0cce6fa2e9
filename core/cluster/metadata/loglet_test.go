package metadata

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/consensus"
)

var pair = Loglet{
	ID: 7, Backend: "a", Terms: 3, Leader: 2, InSync: []int32{1, 2}, Formed: true, Ending: "why", Returning: true,
	Members: []consensus.Member{{ReplicaID: 11, BrokerID: 1, Address: "h:1", Role: consensus.Voter}, {ReplicaID: 12, BrokerID: 2, Address: "h:2", Role: consensus.Voter}},
}

func slotChange(stage Stage, number uint32) PartitionChangeRecord {
	return PartitionChangeRecord{TopicID: orders, Slot: &Slot{Loglet: pair.ID, Stage: stage, Number: number, Offset: 9}}
}

func changedPair(change func(*Loglet)) Record {
	l := pair
	change(&l)
	return LogletRecord{l}
}

// carriedImage has the first partition of orders on the loglet pair.
func carriedImage(t *testing.T) *Image {
	offers := OffersRecord{Broker: 1, Offers: []Offer{{"a", "h:1", 8, 5, "unable", "trouble", "plugin"}}}
	return mustImage(t, Empty(), append(baseRecords(), offers, LogletRecord{pair}, slotChange(Carried, 1))...)
}

func TestPartitionsFollowTheirLoglet(t *testing.T) {
	before := carriedImage(t)
	after := mustImage(t, before, changedPair(func(l *Loglet) { l.Terms, l.Leader, l.InSync = 5, 1, []int32{1} }))
	if p := before.Partition(orders, 0); p.Leader != 2 || p.LeaderEpoch != 1 {
		t.Errorf("after the join: %+v", p)
	}
	if p := after.Partition(orders, 0); p.Leader != 1 || p.LeaderEpoch != 3 || !slices.Equal(p.ISR, []int32{1}) {
		t.Errorf("after two more terms: %+v", p)
	}
	if after.Partition(orders, 1) != before.Partition(orders, 1) {
		t.Error("a partition on in-sync replicas has changed")
	}
}

func TestLogletsSurviveSnapshots(t *testing.T) {
	img := carriedImage(t)
	for _, rec := range []Record{
		RegisterBrokerRecord{ID: 1, Epoch: 9},
		slotChange(Leaving, 1),
		PartitionChangeRecord{TopicID: orders, Slot: &Slot{}, MinLeaderEpoch: 2},
		slotChange(Carried, 2),
		RemoveTopicRecord{ID: orders},
		RemoveLogletRecord{ID: pair.ID},
	} {
		data, err := EncodeRecords(append(img.Records(), rec))
		if err != nil {
			t.Fatal(err)
		}
		records, err := DecodeRecords(data)
		if err != nil {
			t.Fatal(err)
		}
		img = mustImage(t, img, rec)
		if decoded := mustImage(t, Empty(), records...); !decoded.SameRecords(img) || !roundTrip(t, img).SameRecords(img) {
			t.Errorf("after %+v: got %+v, want %+v", rec, decoded.Records(), img.Records())
		}
	}
	if again := roundTrip(t, img); again.NextLoglet() != pair.ID+1 || len(again.Offers(1)) != 1 {
		t.Errorf("the next loglet is %d, and broker 1 offers %v", again.NextLoglet(), again.Offers(1))
	}
}

func TestOneMechanismDecides(t *testing.T) {
	for want, rec := range map[string]Record{
		"its loglet decides its leader": PartitionChangeRecord{TopicID: orders, Leader: new(int32(1))},
		"without a new leader epoch":    PartitionChangeRecord{TopicID: orders, Slot: &Slot{}},
		"cannot change its slot":        slotChange(Carried, 2),
		"not its next one":              PartitionChangeRecord{TopicID: orders, Partition: 1, Slot: slotChange(Carried, 1).Slot},
		"subset of replicas":            PartitionChangeRecord{TopicID: orders, Replicas: []int32{2, 3}},
		"not empty":                     RemoveLogletRecord{ID: pair.ID},
		"used before":                   changedPair(func(l *Loglet) { l.ID-- }),
		"back in time":                  changedPair(func(l *Loglet) { l.Terms-- }),
		"members cannot change":         changedPair(func(l *Loglet) { l.Members = l.Members[1:] }),
		"lack the leader":               changedPair(func(l *Loglet) { l.InSync = []int32{1} }),
	} {
		if err := NewDelta(carriedImage(t)).Replay(rec); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v, want %q", rec, err, want)
		}
	}
}
