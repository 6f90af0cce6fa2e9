package broker

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// catchUpImage returns three brokers, whose epochs and replica ids are their ids, after some further records.
func catchUpImage(t *testing.T, records ...metadata.Record) *metadata.Image {
	t.Helper()
	var all []metadata.Record
	for id := range int32(3) {
		all = append(all, metadata.RegisterBrokerRecord{ID: id + 1, Epoch: int64(id + 1), Replica: uint64(id + 1)})
	}
	all = append(all, metadata.TopicRecord{Name: "t", ID: metadata.UUID{1}})
	d := metadata.NewDelta(metadata.Empty())
	if err := d.ReplayAll(append(all, records...)); err != nil {
		t.Fatal(err)
	}
	return d.Image(1, 1, consensus.Gate{})
}

func TestWhatARolloutWaitsFor(t *testing.T) {
	const stale, copying, electing = "this broker has not caught up", "this broker is still copying 1", "a backend is electing"
	topic, all, none := metadata.UUID{1}, []int32{1, 2, 3}, metadata.NoLeader
	partition := func(index, leader int32, isr ...int32) metadata.PartitionRecord {
		return metadata.PartitionRecord{TopicID: topic, Partition: index, Replicas: all, ISR: isr, Leader: leader}
	}
	plain := func(leader int32, isr ...int32) *metadata.Image { return catchUpImage(t, partition(0, leader, isr...)) }
	carried := func(leader int32, inSync []int32, then ...metadata.Record) *metadata.Image {
		l := metadata.Loglet{ID: metadata.FirstLoglet, Backend: "raft", Formed: true, Leader: leader, InSync: inSync}
		for _, id := range all {
			l.Members = append(l.Members, consensus.Member{BrokerID: id, ReplicaID: uint64(id), Role: consensus.Voter})
		}
		join := metadata.PartitionChangeRecord{TopicID: topic, Slot: &metadata.Slot{Loglet: l.ID, Stage: metadata.Carried, Number: 1}}
		return catchUpImage(t, append([]metadata.Record{partition(0, 1, all...), metadata.LogletRecord{Loglet: l}, join}, then...)...)
	}
	fence := func(id int32) metadata.Record {
		return metadata.BrokerChangeRecord{ID: id, Epoch: int64(id), Fenced: new(true)}
	}
	elsewhere, adding := partition(0, 1, 1, 2), partition(0, 1, 1, 2)
	elsewhere.Replicas, adding.Adding = []int32{1, 2}, []int32{3}
	others := []int32{1, 2}

	type check struct {
		img   *metadata.Image
		after time.Duration // since the first check
		want  string
	}
	for name, checks := range map[string][]check{ // of broker 3
		"it stays caught up": {{img: plain(1, 1, 2), want: copying}, {img: plain(1, all...)}, {img: plain(1, 1, 2)}},
		"it is fenced":       {{img: catchUpImage(t, fence(3)), want: stale}},
		"another registration": {{
			img: catchUpImage(t, metadata.RegisterBrokerRecord{ID: 3, Epoch: 4, Replica: 3}, partition(0, 1, all...)), want: stale,
		}},
		"a partition elsewhere":   {{img: catchUpImage(t, elsewhere)}},
		"a partition moving here": {{img: catchUpImage(t, adding)}},
		"a partition counts once it has a leader": {
			{img: plain(none, 1)}, {img: plain(1, 1), want: copying}, {img: plain(1, all...)}, {img: plain(1, 1)},
		},
		"a partition without a leader does not make the others count again": {
			{img: catchUpImage(t, partition(0, none, 1), partition(1, 1, all...))},
			{img: catchUpImage(t, partition(0, none, 1), partition(1, 1, 1))},
		},
		"a loglet elects a leader": {
			{img: carried(none, others), want: electing}, {img: carried(1, others), want: copying}, {img: carried(1, all)},
		},
		"a loglet without a leader lists it from before": {{img: carried(none, all), want: electing}},
		"a loglet never elects a leader": {
			{img: carried(none, others), want: electing},
			{img: carried(none, others), after: electionPatience},
			{img: carried(1, others), after: time.Hour, want: copying},
		},
		"a loglet has no majority": {{img: carried(none, others, fence(1), fence(2))}},
		"a loglet's majority has lost its disks": {{
			img: carried(none, others, fence(1), metadata.RegisterBrokerRecord{ID: 2, Epoch: 4, Replica: 4}),
		}},
	} {
		var c catchUp
		for n, step := range checks {
			got := ""
			if err := c.check(step.img, 3, 3, time.Unix(1e9, 0).Add(step.after)); err != nil {
				got = err.Error()
			}
			if !strings.HasPrefix(got, step.want) || (got == "") != (step.want == "") {
				t.Errorf("%s, check %d: got %q, want %q", name, n+1, got, step.want)
			}
		}
	}
}
