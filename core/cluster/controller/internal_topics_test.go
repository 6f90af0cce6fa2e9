package controller

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/protocol"
)

func cordon(id int32) metadata.Record {
	return metadata.ConfigRecord{Resource: metadata.ResourceOfBroker(id), Name: settings.Cordon, Value: new("*")}
}

func topicSetting(topic, name, value string) metadata.Record {
	return metadata.ConfigRecord{Resource: metadata.ResourceOf(metadata.TopicResource, topic), Name: name, Value: &value}
}

func withFile(static metadata.Static) func(*Config) { return func(c *Config) { c.Static = static } }

func TestDefaultsFollowTheCluster(t *testing.T) {
	type records = []metadata.Record
	const refused = -1
	for name, tt := range map[string]struct {
		brokers  int
		more     records
		members  []int32
		file     metadata.Static
		topic    string
		replicas int16
		minISR   string
	}{
		"one node":                   {brokers: 1, members: []int32{1}, replicas: 1, minISR: "1"},
		"two nodes":                  {brokers: 2, members: []int32{1, 2}, replicas: 2, minISR: "1"},
		"two observers have joined":  {brokers: 3, members: []int32{1}, replicas: 3, minISR: "2"},
		"five nodes":                 {brokers: 5, members: []int32{1, 2, 3, 4, 5}, replicas: 3, minISR: "2"},
		"a broker is down":           {brokers: 3, more: records{fence(3)}, members: []int32{1}, replicas: 3, minISR: "2"},
		"a broker is drained":        {brokers: 3, more: records{cordon(3)}, members: []int32{1, 2, 3}, replicas: 2, minISR: "1"},
		"founders are yet to come":   {brokers: 1, members: []int32{1, 2, 3}, replicas: refused},
		"the members are not known":  {brokers: 1, replicas: refused},
		"a factor in the file":       {brokers: 3, members: []int32{1}, file: metadata.Static{settings.DefaultFactor: "1"}, replicas: 1, minISR: "1"},
		"a factor that does not fit": {brokers: 2, members: []int32{1}, file: metadata.Static{settings.DefaultFactor: "3"}, replicas: refused},
		"a minimum in the file":      {brokers: 3, members: []int32{1}, file: metadata.Static{settings.MinISR: "1"}, replicas: 3, minISR: "1"},
		"an internal topic has its own settings": {
			brokers: 3, members: []int32{1}, file: metadata.Static{settings.DefaultFactor: "1", settings.MinISR: "1"},
			topic: settings.TransactionsTopic, replicas: 3, minISR: "2",
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := testRound(image(t, append(brokerRecords(tt.brokers), tt.more...)...), withFile(tt.file), func(c *Config) {
				c.Members = func() []int32 { return tt.members }
			})
			if tt.topic == "" {
				tt.topic = "orders"
			}
			topics := []kmsg.CreateTopicsRequestTopic{{Topic: tt.topic, NumPartitions: -1, ReplicationFactor: -1}}
			got := r.topics.createTopics(&kmsg.CreateTopicsRequest{Topics: topics}).Topics[0]
			if got.ReplicationFactor != tt.replicas {
				t.Fatalf("got %d replicas and %v, want %d", got.ReplicationFactor, code(got.ErrorCode), tt.replicas)
			}
			if tt.replicas == refused {
				wantCode(t, "the creation", code(got.ErrorCode), protocol.InvalidReplicationFactor)
				return
			}
			answered := got.Configs[slices.IndexFunc(got.Configs, func(c kmsg.CreateTopicsResponseTopicConfig) bool { return c.Name == settings.MinISR })]
			described, _, _ := r.topicConfig(tt.topic).Value(settings.MinISR)
			applied := fmt.Sprint(r.minISR(tt.topic, r.delta.Partition(got.TopicID, 0)))
			if *answered.Value != tt.minISR || described != tt.minISR || applied != tt.minISR {
				t.Errorf("the minimum ISR is answered as %s, described as %s and applied as %s, want %s", *answered.Value, described, applied, tt.minISR)
			}
		})
	}
}

func TestInternalTopicsGrow(t *testing.T) {
	type records = []metadata.Record
	const offsets = settings.OffsetsTopic
	alone := on(1, []int32{1}, 1)
	moving := metadata.PartitionRecord{Replicas: []int32{2, 1}, ISR: []int32{1}, Leader: 1, Adding: []int32{2}, Removing: []int32{1}}
	rack := func(id int32, name string) metadata.Record {
		return metadata.RegisterBrokerRecord{ID: id, Epoch: int64(10 + id), Incarnation: metadata.UUID{byte(id)}, Rack: name}
	}
	for name, tt := range map[string]struct {
		brokers int
		topic   string
		before  metadata.PartitionRecord
		more    records
		file    metadata.Static
		want    string // the replicas, and those being added
	}{
		"one node":                {1, offsets, alone, nil, nil, "[1] []"},
		"two nodes":               {2, offsets, alone, nil, nil, "[1 2] [2]"},
		"the third node":          {3, offsets, on(1, []int32{1, 2}, 1, 2), nil, nil, "[1 2 3] [3]"},
		"no further than three":   {5, settings.TransactionsTopic, alone, nil, nil, "[1 2 3] [2 3]"},
		"a user's topic":          {3, "orders", alone, nil, nil, "[1] []"},
		"a broker is down":        {3, offsets, alone, records{fence(2)}, nil, "[1 3] [3]"},
		"a broker is drained":     {3, offsets, alone, records{cordon(2)}, nil, "[1 3] [3]"},
		"no leader":               {3, offsets, alone, records{fence(1)}, nil, "[1] []"},
		"a reassignment":          {3, offsets, moving, nil, nil, "[2 1] [2]"},
		"racks":                   {4, offsets, alone, records{rack(1, "a"), rack(2, "a"), rack(3, "b"), rack(4, "c")}, nil, "[1 3 4] [3 4]"},
		"one in the file":         {3, offsets, alone, nil, metadata.Static{settings.OffsetsFactor: "1"}, "[1] []"},
		"two in the file":         {3, offsets, alone, nil, metadata.Static{settings.OffsetsFactor: "2"}, "[1 2] [2]"},
		"a backend takes not two": {2, offsets, alone, records{topicSetting(offsets, settings.Replication, "raft")}, nil, "[1] []"},
		"a backend takes three":   {3, offsets, alone, records{topicSetting(offsets, settings.Replication, "raft")}, nil, "[1 2 3] [2 3]"},
	} {
		t.Run(name, func(t *testing.T) {
			r := testRound(image(t, slices.Concat(brokerRecords(tt.brokers), topicRecords(tt.topic, orders, tt.before), tt.more)...), withFile(tt.file))
			r.reconcile()
			p := r.delta.Partition(orders, 0)
			if got := fmt.Sprint(p.Replicas, p.Adding); got != tt.want {
				t.Errorf("got %s, want %s", got, tt.want)
			}
			again := testRound(r.delta.Snapshot(), withFile(tt.file))
			again.reconcile()
			wantRecords(t, again)
		})
	}
}

// Writes must not wait for the new replicas, and must need two copies afterwards.
func TestMinISRRisesWhenGrowthEnds(t *testing.T) {
	const topic = settings.TransactionsTopic
	for set, want := range map[string]int{"": 2, "1": 1} {
		file := metadata.Static{}
		if set != "" {
			file[settings.TransactionsMinISR] = set
		}
		stored := []metadata.Record{topicSetting(topic, settings.MinISR, "1")} // by an earlier release
		r := testRound(image(t, slices.Concat(brokerRecords(3), topicRecords(topic, orders, on(1, []int32{1}, 1)), stored)...), withFile(file))
		r.reconcile()
		if got := r.minISR(topic, r.delta.Partition(orders, 0)); got != 1 {
			t.Errorf("%v: the minimum is %d during the copy, want 1", file, got)
		}
		r.must(metadata.PartitionChangeRecord{TopicID: orders, ISR: []int32{1, 2, 3}})
		r.reconcile()
		if got := r.minISR(topic, r.delta.Partition(orders, 0)); got != want {
			t.Errorf("%v: the minimum is %d afterwards, want %d", file, got, want)
		}
	}
}

func TestInternalTopicShrinksOnlyWithTheCluster(t *testing.T) {
	for name, tt := range map[string]struct {
		more []metadata.Record
		file metadata.Static
		want protocol.ErrorCode
	}{
		"it would grow again":   {want: protocol.InvalidReplicationFactor},
		"the broker is drained": {more: []metadata.Record{cordon(3)}},
		"the broker is down":    {more: []metadata.Record{fence(3)}},
		"the file says so":      {file: metadata.Static{settings.OffsetsFactor: "2"}},
	} {
		all := []int32{1, 2, 3}
		r := testRound(image(t, slices.Concat(brokerRecords(3), topicRecords(settings.OffsetsTopic, orders, on(1, all, all...)), tt.more)...), withFile(tt.file))
		err := r.reassigner.reassign(settings.OffsetsTopic, kmsg.AlterPartitionAssignmentsRequestTopicPartition{Replicas: all[:2]}, true)
		wantCode(t, name, protocol.CodeOf(err), tt.want)
		r.reconcile()
		r.reconcile()
		if p := r.delta.Partition(orders, 0); err == nil && !slices.Equal(p.Replicas, all[:2]) {
			t.Errorf("%s: got the replicas %v, want 1 and 2", name, p.Replicas)
		}
	}
}
