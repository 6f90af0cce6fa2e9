package restoreplan

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/quota"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/replication/partitiondirs"
	"github.com/quorate/quorate/test/must"
)

var (
	ordersID, otherID = metadata.UUID{1}, metadata.UUID{2}
	clock             = time.Date(2026, time.March, 1, 0, 0, 0, 0, time.UTC)
)

// imageOf returns a cluster of brokers 1 to 3 after the records.
func imageOf(t *testing.T, records ...metadata.Record) *metadata.Image {
	t.Helper()
	d := metadata.NewDelta(metadata.Empty())
	must.NoError(t, d.Replay(metadata.ClusterRecord{ID: "c"}))
	for id := range int32(3) {
		must.NoError(t, d.Replay(metadata.RegisterBrokerRecord{ID: id + 1, Epoch: int64(id + 1), Replica: uint64(id + 1)}))
	}
	must.NoError(t, d.ReplayAll(records))
	return d.Image(1, 1, consensus.Gate{})
}

// oneTopic returns the records of a topic with one partition.
func oneTopic(name string, id metadata.UUID, epoch int32, replicas, isr []int32) []metadata.Record {
	return []metadata.Record{
		metadata.TopicRecord{Name: name, ID: id},
		metadata.PartitionRecord{TopicID: id, Replicas: replicas, ISR: isr, Leader: isr[0], LeaderEpoch: epoch},
	}
}

func orders(epoch int32, replicas []int32, isr ...int32) []metadata.Record {
	return oneTopic("orders", ordersID, epoch, replicas, isr)
}

// own returns a node's replica of orders-0.
func own(node, epoch int32, end int64, changes ...func(*partitiondirs.Copy)) nodeCopy {
	c := partitiondirs.Copy{Dir: "orders-0", Topic: "orders", TopicID: ordersID, Own: true, End: end, LastEpoch: epoch, MaxEpoch: epoch}
	for _, change := range changes {
		change(&c)
	}
	return nodeCopy{node: node, Copy: c}
}

func aside(c *partitiondirs.Copy)     { c.Dir, c.Aside, c.Own = c.Name()+".x-stray", true, false }
func byHand(c *partitiondirs.Copy)    { c.Own = false }
func recreated(c *partitiondirs.Copy) { c.TopicID = otherID }

// surveysOf gives the first node the present metadata, if there is any.
func surveysOf(t *testing.T, nodes []int32, present *metadata.Image, copies ...nodeCopy) (surveys []Survey) {
	t.Helper()
	for _, node := range nodes {
		s := Survey{Node: node, Replica: uint64(node), Clock: clock}
		for _, c := range copies {
			if c.node == node {
				s.Copies = append(s.Copies, c.Copy)
			}
		}
		surveys = append(surveys, s)
	}
	if present != nil {
		var b bytes.Buffer
		must.NoError(t, present.WriteSnapshot(&b))
		surveys[0].Log, surveys[0].Metadata = &Position{}, b.Bytes()
	}
	return withSamples(surveys)
}

func TestPlacement(t *testing.T) {
	all, one := []int32{1, 2, 3}, []int32{1}
	tests := []struct {
		name          string
		file, present []metadata.Record // present is nil if every log is lost
		nodes         []int32
		copies        []nodeCopy
		want          string
	}{
		{"the file's leader is behind", orders(0, all, 1), nil, all, []nodeCopy{own(1, 0, 5), own(2, 1, 9), own(3, 1, 9)}, "[1 2 3] [2 3]"},
		{"a longer log of an earlier epoch", orders(0, all, 1), nil, all, []nodeCopy{own(1, 0, 20), own(2, 1, 9), own(3, 1, 8)}, "[1 2 3] [2]"},
		{"a deposed leader of a later epoch", orders(0, all, 1), orders(3, all, 1), all, []nodeCopy{own(1, 1, 9), own(2, 2, 9), own(3, 1, 8)}, "[1 2 3] [1]"},
		{"the present metadata is stale", orders(0, all, 1), orders(1, all, 1), all, []nodeCopy{own(1, 1, 9), own(2, 2, 12), own(3, 1, 9)}, "[1 2 3] [2]"},
		{"retention emptied the best replica", orders(0, all, 1), nil, all, []nodeCopy{own(1, 0, 5), own(2, -1, 9, func(c *partitiondirs.Copy) { c.Start = 9 })}, "[1 2 3] [2]"},
		{"an offloaded replica of a later epoch", orders(0, all, 1), nil, all, []nodeCopy{own(1, 0, 15), own(2, -1, 12, func(c *partitiondirs.Copy) { c.Start, c.MaxEpoch = 12, 1 })}, "[1 2 3] [2]"},
		{"an offloaded replica that is behind", orders(0, all, 1), nil, all, []nodeCopy{own(1, 1, 15), own(2, -1, 12, func(c *partitiondirs.Copy) { c.Start, c.MaxEpoch = 12, 1 })}, "[1 2 3] [1]"},
		{"the disk of the ISR is lost", orders(0, all, 1), orders(0, all, 1), all, []nodeCopy{own(2, 0, 5), own(3, 0, 4)}, "[1 2 3] [2] behind"},
		{"a replica is lost, and another was in sync", orders(0, all, 1), orders(0, all, 1, 2), all, []nodeCopy{own(2, 0, 5), own(3, 0, 4)}, "[1 2 3] [2]"},
		{"the ISR was a lost disk and a lost node", orders(0, all, 1), orders(0, all, 1, 3), []int32{1, 2}, []nodeCopy{own(2, 0, 5)}, "[1 2 3] [2] behind"},
		{"moved", orders(0, one, 1), orders(1, []int32{3}, 3), all, []nodeCopy{own(3, 1, 9)}, "[3] [3] moved"},
		{"moved, without the present metadata", orders(0, []int32{1, 2}, 1), nil, all, []nodeCopy{own(2, 1, 9), own(3, 1, 9)}, "[3 2] [2 3] moved"},
		{"moved while the old replica was down", orders(0, one, 1), orders(1, []int32{3}, 3), all, []nodeCopy{own(1, 0, 9), own(3, 0, 9)}, "[3] [3] moved, aside on 1"},
		{"moved to a new node", orders(0, one, 1), nil, []int32{1, 2, 3, 4}, []nodeCopy{own(4, 1, 9)}, "[4] [4] moved"},
		{"an operator's copy on another node", orders(0, one, 1), nil, all, []nodeCopy{own(1, 0, 5), own(2, 7, 9, byHand)}, "[1] [1], aside on 2"},
		{"deleted", orders(0, all, 1), []metadata.Record{}, all, nil, "[1 2 3] [1 2 3] empty"},
		{"deleted, and its broker removed", orders(0, []int32{3}, 3), []metadata.Record{metadata.UnregisterBrokerRecord{ID: 3, Epoch: 3}}, []int32{1, 2}, nil, "[1] [1] moved empty"},
		{"deleted, and unpacked from a backup", orders(0, one, 1), []metadata.Record{}, all, []nodeCopy{own(2, 0, 5, byHand)}, "[2] [2] moved"},
		{"recreated", orders(0, one, 1), oneTopic("orders", otherID, 0, one, one), all, []nodeCopy{own(1, 0, 5, recreated)}, "[1] [1] empty, aside on 1"},
		{"set aside earlier", orders(0, all, 1), []metadata.Record{}, all, []nodeCopy{own(1, 0, 4, aside), own(2, 0, 5, aside)}, "[1 2 3] [2], back on 1, back on 2"},
		{"only a lost node had it", orders(0, []int32{3}, 3), nil, []int32{1, 2}, nil, "[3] [3] offline"},
		{"a lost node was the ISR", orders(0, all, 1), orders(1, all, 3), []int32{1, 2}, []nodeCopy{own(1, 0, 5), own(2, 0, 4)}, "[1 2 3] [1] behind"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			var present *metadata.Image
			if tt.present != nil {
				present = imageOf(t, tt.present...)
			}
			plan, err := NewPlan(Input{File: imageOf(t, tt.file...), Surveys: surveysOf(t, tt.nodes, present, tt.copies...)})
			must.NoError(t, err)
			p, r := plan.Image.Partition(ordersID, 0), plan.Report(1)
			got := fmt.Sprint(p.Replicas, p.ISR) + strings.Repeat(" moved", len(r.Moved)) + strings.Repeat(" empty", len(r.Empty)) +
				strings.Repeat(" offline", len(r.Offline)) + strings.Repeat(" behind", len(r.Behind))
			for _, node := range tt.nodes {
				r := plan.Report(node)
				got += strings.Repeat(fmt.Sprint(", aside on ", node), len(r.SetAside)) + strings.Repeat(fmt.Sprint(", back on ", node), len(r.BroughtBack))
			}
			if got != tt.want || p.Leader != metadata.NoLeader {
				t.Errorf("got %s with leader %d, want %s with none", got, p.Leader, tt.want)
			}
		})
	}
}

// An earlier restore had a clock that was a day ahead, and its metadata log is lost.
func TestCountersOutrunAnEarlierRestore(t *testing.T) {
	file := imageOf(t, orders(0, []int32{1}, 1)...)
	earlier, err := file.AheadOfLogs(clock.Add(24 * time.Hour))
	must.NoError(t, err)
	epoch := earlier.Partition(ordersID, 0).LeaderEpoch + 1
	plan, err := NewPlan(Input{File: file, Surveys: surveysOf(t, []int32{1, 2, 3}, nil, own(1, epoch, 5))})
	must.NoError(t, err)
	if img := plan.Image; img.Partition(ordersID, 0).LeaderEpoch <= epoch || img.NextProducerID <= earlier.NextProducerID+1000 || img.NextBrokerEpoch <= earlier.NextBrokerEpoch+1000 {
		t.Errorf("got leader epoch %d, producer id %d and broker epoch %d, not above the earlier restore's", img.Partition(ordersID, 0).LeaderEpoch, img.NextProducerID, img.NextBrokerEpoch)
	}
}

func TestMembershipIsNotRolledBackAndOldDataIsMigrated(t *testing.T) {
	present := imageOf(t, metadata.FeatureLevelRecord{Level: 3}, metadata.UnregisterBrokerRecord{ID: 2, Epoch: 2},
		metadata.RegisterBrokerRecord{ID: 3, Epoch: 4, Replica: 7}, metadata.RegisterBrokerRecord{ID: 4, Epoch: 5, Replica: 8}, metadata.ReplicaIDRecord{Next: 20})
	surveys := surveysOf(t, []int32{1, 3, 4}, present)
	surveys[1].Replica, surveys[2].Replica = 7, 0 // node 4 has a new disk
	plan, err := NewPlan(Input{File: imageOf(t), Surveys: surveys})
	must.NoError(t, err)
	var got []string
	for _, m := range plan.Members {
		b, _ := plan.Image.Broker(m.BrokerID)
		got = append(got, fmt.Sprintf("%d:%d:%d:%t", m.BrokerID, m.ReplicaID, b.Replica, b.Fenced))
	}
	if want := []string{"1:1:1:true", "3:7:7:true", "4:8:8:true"}; !slices.Equal(got, want) || len(plan.Report(1).Absent) > 0 {
		t.Errorf("got members %v and absent nodes %v, want %v and none", got, plan.Report(1).Absent, want)
	}
	if plan.Image.FeatureLevel != metadata.LowestServedLevel || plan.Image.NextReplicaID != 20 {
		t.Errorf("got feature level %d and next replica id %d, want the served level and 20", plan.Image.FeatureLevel, plan.Image.NextReplicaID)
	}
}

func TestKeep(t *testing.T) {
	partition := func(n int32) func(*partitiondirs.Copy) {
		return func(c *partitiondirs.Copy) { c.Partition = n; c.Dir = c.Name() }
	}
	named := func(name string) func(*partitiondirs.Copy) {
		return func(c *partitiondirs.Copy) { c.Topic, c.TopicID = name, otherID; c.Dir = c.Name() }
	}
	tests := []struct {
		name, keep string
		copies     []nodeCopy
		topic      string
		want       string
	}{
		{"added partitions go", "", []nodeCopy{own(1, 0, 1), own(2, 0, 1, partition(1))}, "orders", "01 1 map[]"},
		{"added partitions", "orders", []nodeCopy{own(1, 0, 1), own(2, 0, 1, partition(1)), own(2, 0, 1, partition(20261228), byHand)}, "orders", "01 2 map[]"},
		{"a topic that was set aside", "late", []nodeCopy{own(1, 0, 1, named("late"), aside)}, "late", "02 1 map[cleanup.policy:delete retention.bytes:-1 retention.ms:-1]"},
		{"a partition in between is lost", "late", []nodeCopy{own(1, 0, 1, named("late")), own(3, 0, 1, named("late"), partition(2))}, "late", "02 3 "},
		{"a partition of the offsets is lost", "", []nodeCopy{own(2, 0, 1, named("__consumer_offsets"), partition(1))}, "__consumer_offsets", "02 2 "},
		{"an ambiguous name", "orders", []nodeCopy{own(1, 0, 1), own(1, 0, 1, recreated, aside)}, "orders", "give one of their ids"},
		{"by id", otherID.String(), []nodeCopy{own(1, 0, 1), own(1, 0, 1, recreated, aside)}, "orders", "02 1 "},
		{"committed offsets always stay", "", []nodeCopy{own(1, 0, 1, named("__consumer_offsets"))}, "__consumer_offsets", "02 1 map[cleanup.policy:compact]"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			plan, err := NewPlan(Input{File: imageOf(t, orders(0, []int32{1}, 1)...), Surveys: surveysOf(t, []int32{1, 2, 3}, nil, tt.copies...), Keep: strings.Fields(tt.keep)})
			got := fmt.Sprint(err)
			if err == nil {
				if found, ok := plan.Image.Topic(tt.topic); ok {
					got = fmt.Sprintf("%02x %d %v", found.ID[0], len(found.Partitions), topicOf(plan.Image, found).config)
				}
			}
			if !strings.Contains(got, tt.want) {
				t.Errorf("got %s, want %s", got, tt.want)
			}
		})
	}
}

func TestChanges(t *testing.T) {
	user := func(name string, key byte) metadata.Record {
		keys := bytes.Repeat([]byte{key}, 32)
		return metadata.ScramCredentialRecord{User: name, Mechanism: metadata.ScramSHA256, Credential: &metadata.ScramCredential{Salt: keys, StoredKey: keys, ServerKey: keys, Iterations: 4096}}
	}
	rule := func(p acl.Permission) metadata.Record {
		return metadata.ACLRecord{Binding: acl.Binding{Pattern: acl.Pattern{Type: acl.Cluster, Kind: acl.Literal, Name: acl.TheCluster.Name}, Principal: "User:bob", Host: acl.Wildcard, Operation: acl.Alter, Permission: p}}
	}
	level := metadata.FeatureLevelRecord{Level: metadata.LowestServedLevel}
	file := imageOf(t, level, user("bob", 1), user("eve", 1), rule(acl.Allow), metadata.ClientQuotaRecord{Entity: quota.Entity{User: quota.Named("bob")}, Kind: quota.Produce, Rate: 5})
	present := imageOf(t, level, user("bob", 2), user("new", 1), rule(acl.Deny))
	plan, err := NewPlan(Input{File: file, Surveys: surveysOf(t, []int32{1, 2, 3}, present)})
	must.NoError(t, err)
	var got []string
	for _, c := range plan.Report(1).Changes {
		got = append(got, fmt.Sprint(c.Kind, " ", strings.ToLower(strings.Fields(c.Name)[0]), " ", c.Change))
	}
	want := []string{"user bob changes", "user eve comes back", "user new goes", "acl allow comes back", "acl deny goes", "quota user comes back"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestSettingsOfMachinesAreNotRolledBack(t *testing.T) {
	allBrokers := metadata.ConfigResource{Type: metadata.BrokerResource}
	withLimit := func(limit string) *metadata.Image {
		return imageOf(t, metadata.ConfigRecord{Resource: allBrokers, Name: settings.DiskLimit, Value: &limit})
	}
	for name, tt := range map[string]struct {
		surveys []Survey
		want    string
	}{
		"the cluster has larger disks now": {surveysOf(t, []int32{1}, withLimit("2000")), "2000"},
		"only the metadata is lost":        {surveysOf(t, []int32{1}, nil), "1000"},
		"the machines are new":             {[]Survey{{Node: 1, Clock: clock}}, ""},
	} {
		plan, err := NewPlan(Input{File: withLimit("1000"), Surveys: tt.surveys})
		must.NoError(t, err)
		if got := plan.Image.Config(allBrokers)[settings.DiskLimit]; got != tt.want {
			t.Errorf("%s: the limit is %q, want %q", name, got, tt.want)
		}
	}
}

func TestChangesNameTheSettingsThatAGroupLoses(t *testing.T) {
	level := metadata.FeatureLevelRecord{Level: metadata.LatestFeatureLevel}
	workers := metadata.ConfigResource{Type: metadata.GroupResource, Name: "workers"}
	present := imageOf(t, level, metadata.ConfigRecord{Resource: workers, Name: settings.DeadLetterTopic, Value: new("dlq.jobs")})
	plan, err := NewPlan(Input{File: imageOf(t, level), Surveys: surveysOf(t, []int32{1}, present)})
	must.NoError(t, err)
	want := []Change{{Kind: "config", Name: "group workers", Change: "goes", Detail: settings.DeadLetterTopic + " dlq.jobs"}}
	if got := plan.Report(1).Changes; !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestNewest(t *testing.T) {
	logs := []*Position{nil, {"old", 4, 9, 900, 5}, {"new", 0, 1, 3, 1001}, {"new", 0, 2, 2, 1000}}
	if got := newest(logs, func(p *Position) *Position { return p }); got != 3 {
		t.Errorf("got log %d, want the one with the latest term of the latest incarnation", got)
	}
}

func TestOnlyAnEmptiedPartitionGetsANewBirth(t *testing.T) {
	file := imageOf(t, orders(0, []int32{1}, 1)...)
	for _, copies := range [][]nodeCopy{nil, {own(1, 0, 1)}} {
		plan, err := NewPlan(Input{File: file, Surveys: surveysOf(t, []int32{1, 2, 3}, file, copies...)})
		must.NoError(t, err)
		birth := plan.Image.Partition(ordersID, 0).Birth
		if renewed := copies == nil; (birth > file.NextBrokerEpoch) != renewed || birth > plan.Image.NextBrokerEpoch {
			t.Errorf("%d copies: got birth %d", len(copies), birth)
		}
	}
}

func TestRecreatedInternalTopicStays(t *testing.T) {
	with := func(id metadata.UUID) *metadata.Image {
		return imageOf(t, oneTopic("__consumer_offsets", id, 0, []int32{1}, []int32{1})...)
	}
	plan, err := NewPlan(Input{File: with(ordersID), Surveys: surveysOf(t, []int32{1, 2, 3}, with(otherID))})
	must.NoError(t, err)
	if _, ok := plan.Image.TopicByID(otherID); !ok {
		t.Error("the topic with the committed offsets was replaced by its deleted predecessor")
	}
}
