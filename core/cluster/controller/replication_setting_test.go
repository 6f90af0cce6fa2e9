package controller

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/protocol"
)

// offeringBrokers registers n brokers in three racks, whose backend raft carries topics in up to maxGroups groups.
func offeringBrokers(n int, maxGroups int32) []metadata.Record {
	records := []metadata.Record{metadata.ClusterRecord{ID: "test"}}
	for id := int32(1); id <= int32(n); id++ {
		records = append(records, offeringBroker(id, maxGroups)...)
	}
	return records
}

func offeringBroker(id, maxGroups int32) []metadata.Record {
	return []metadata.Record{
		metadata.RegisterBrokerRecord{ID: id, Epoch: int64(id), Incarnation: metadata.UUID{byte(id)}, Replica: uint64(id), Rack: fmt.Sprint(id % 3)},
		metadata.OffersRecord{Broker: id, Offers: []metadata.Offer{
			{Backend: "raft", Address: fmt.Sprint("h:", id), MaxGroups: maxGroups}, {Backend: "tiny", Unable: "it runs only one group"},
		}},
	}
}

// An attempt is one request. It returns the outcome as "CODE: message", or "" for success.
type attempt func(r *trial, validateOnly bool) string

func outcomeOf(errorCode int16, message *string) string {
	if errorCode == 0 {
		return ""
	}
	return fmt.Sprintf("%s: %s", code(errorCode), *message)
}

func creating(name string, partitions int32, factor int16, pairs ...string) attempt {
	return func(r *trial, validateOnly bool) string {
		topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: partitions, ReplicationFactor: factor}
		for _, pair := range pairs {
			key, value, _ := strings.Cut(pair, "=")
			topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
		}
		out := r.topics.createTopics(&kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{topic}, ValidateOnly: validateOnly}).Topics[0]
		return outcomeOf(out.ErrorCode, out.ErrorMessage)
	}
}

// altering sets key=value, and deletes a key that stands alone.
func altering(kind kmsg.ConfigResourceType, name string, pairs ...string) attempt {
	return func(r *trial, validateOnly bool) string {
		resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kind, ResourceName: name}
		for _, pair := range pairs {
			c := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: pair, Op: kmsg.IncrementalAlterConfigOpDelete}
			if key, value, ok := strings.Cut(pair, "="); ok {
				c = kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Value: &value}
			}
			resource.Configs = append(resource.Configs, c)
		}
		req := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource}, ValidateOnly: validateOnly}
		out := r.settings.incrementalAlterConfigs(req).Resources[0]
		return outcomeOf(out.ErrorCode, out.ErrorMessage)
	}
}

// replacing uses the older API, which resets every other setting of t.
func replacing(key, value string) attempt {
	return func(r *trial, validateOnly bool) string {
		out := r.settings.alterConfigs(&kmsg.AlterConfigsRequest{ValidateOnly: validateOnly, Resources: []kmsg.AlterConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "t", Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: key, Value: &value}},
		}}}).Resources[0]
		return outcomeOf(out.ErrorCode, out.ErrorMessage)
	}
}

// growing adds a second partition to t.
func growing(replicas ...int32) attempt {
	return func(r *trial, validateOnly bool) string {
		out := r.topics.createPartitions(&kmsg.CreatePartitionsRequest{ValidateOnly: validateOnly, Topics: []kmsg.CreatePartitionsRequestTopic{{
			Topic: "t", Count: 2, Assignment: []kmsg.CreatePartitionsRequestTopicAssignment{{Replicas: replicas}},
		}}}).Topics[0]
		return outcomeOf(out.ErrorCode, out.ErrorMessage)
	}
}

// moving reassigns the first partition of t.
func moving(replicas ...int32) attempt {
	return func(r *trial, validateOnly bool) string {
		if validateOnly {
			r = testRound(r.delta.Snapshot())
		}
		return outcomeOf(result(r.reassigner.reassign("t", kmsg.AlterPartitionAssignmentsRequestTopicPartition{Replicas: replicas}, true)))
	}
}

func TestReplicationSetting(t *testing.T) {
	const (
		topic, broker = kmsg.ConfigResourceTypeTopic, kmsg.ConfigResourceTypeBroker
		raft          = "quorate.replication=raft"
		even          = "INVALID_CONFIG: Cannot use quorate.replication=raft: a consensus backend needs 1, 3, 5 or 7 replicas, not 2; choose such a replication factor, or set quorate.replication=isr."
		tooMany       = "min.insync.replicas is 3, but a consensus backend acknowledges with 2 of 3 replicas; set the topic's min.insync.replicas to 2 or less"
		unknown       = "INVALID_CONFIG: Cannot use quorate.replication=paxos: no broker has a backend of that name; use one of: isr, raft."
		unable        = "INVALID_CONFIG: Cannot use quorate.replication=tiny: tiny cannot carry topics on broker 1: it runs only one group; use one of: isr, raft."
		lacking       = "broker 5 does not have the backend raft"
	)
	withoutRaft := func(r *trial, _ bool) string {
		r.must(metadata.OffersRecord{Broker: 5, Offers: []metadata.Offer{{Backend: "tiny", Unable: "no"}}})
		return ""
	}
	for name, tt := range map[string]struct {
		attempts []attempt // all but the last succeed
		want     string
	}{
		"create":                        {[]attempt{creating("t", 1, 3, raft, "min.insync.replicas=2")}, ""},
		"one replica":                   {[]attempt{creating("t", 1, 1, raft, "min.insync.replicas=2")}, ""},
		"empty":                         {[]attempt{creating("t", 1, 3, "quorate.replication= ")}, "use isr, or the name of a backend"},
		"unknown":                       {[]attempt{creating("t", 1, 3, "quorate.replication=Paxos")}, unknown},
		"unable":                        {[]attempt{creating("t", 1, 3, "quorate.replication=tiny")}, unable},
		"even":                          {[]attempt{creating("t", 1, 2, raft)}, even},
		"above the majority":            {[]attempt{creating("t", 1, 3, raft, "min.insync.replicas=3")}, tooMany},
		"inherited above the majority":  {[]attempt{altering(broker, "", "min.insync.replicas=3"), creating("t", 1, 3, raft)}, tooMany},
		"a replica lacks the backend":   {[]attempt{withoutRaft, creating("t", 1, 5, raft)}, lacking},
		"placed where the backend is":   {[]attempt{withoutRaft, creating("t", 20, 3, raft)}, ""},
		"grown where it is not":         {[]attempt{withoutRaft, creating("t", 1, 3, raft), growing(3, 4, 5)}, lacking},
		"grown":                         {[]attempt{creating("t", 1, 3, raft), growing(3, 4, 5)}, ""},
		"set later":                     {[]attempt{creating("t", 1, 3), altering(topic, "t", raft)}, ""},
		"set later, unknown":            {[]attempt{creating("t", 1, 3), replacing(settings.Replication, "paxos")}, unknown},
		"set later, even":               {[]attempt{creating("t", 1, 2), altering(topic, "t", raft)}, even},
		"set later, above the majority": {[]attempt{creating("t", 1, 3, "min.insync.replicas=3"), altering(topic, "t", raft)}, tooMany},
		"both changed at once":          {[]attempt{creating("t", 1, 3, "min.insync.replicas=3"), altering(topic, "t", raft, "min.insync.replicas=2")}, ""},
		"the older API resets the rest": {[]attempt{creating("t", 1, 3, "min.insync.replicas=3"), replacing(settings.Replication, "raft")}, ""},
		"raised later":                  {[]attempt{creating("t", 1, 3, raft), altering(topic, "t", "min.insync.replicas=3")}, tooMany},
		"raised while leaving":          {[]attempt{creating("t", 1, 3, raft), altering(topic, "t", "min.insync.replicas=3", "quorate.replication=ISR")}, ""},
		"raised for all brokers":        {[]attempt{creating("t", 1, 3, raft), altering(broker, "", "min.insync.replicas=3")}, "Topic t has quorate.replication=raft and would inherit this value: " + tooMany},
		"raised for one broker":         {[]attempt{creating("t", 1, 3, raft), altering(broker, "2", "min.insync.replicas=3")}, tooMany},
		"raised by a deletion": {[]attempt{
			creating("t", 1, 3, raft, "min.insync.replicas=2"), altering(broker, "", "min.insync.replicas=3"), altering(topic, "t", "min.insync.replicas"),
		}, tooMany},
		"reassigned":                   {[]attempt{creating("t", 1, 3, raft), moving(1, 2, 3, 4, 5)}, ""},
		"reassigned to an even number": {[]attempt{creating("t", 1, 3, raft), moving(1, 2, 3, 4)}, "INVALID_REPLICATION_FACTOR: Cannot use quorate.replication=raft"},
		"reassigned to fewer":          {[]attempt{creating("t", 1, 5, raft, "min.insync.replicas=3"), moving(1, 2, 3)}, tooMany},
		"set during a reassignment":    {[]attempt{creating("t", 1, 2), moving(1, 2, 3), altering(topic, "t", raft)}, ""},
		"an unknown default":           {[]attempt{altering(broker, "", "quorate.replication=paxos")}, unknown},
		"a default for one broker":     {[]attempt{altering(broker, "1", raft)}, "for one broker; set it for all"},
		"the default is written back":  {[]attempt{altering(broker, "", raft), altering(broker, "1", raft)}, ""},
		"a default that does not fit":  {[]attempt{creating("t", 1, 2), altering(broker, "", raft)}, ""},
		"an heir is never refused": {[]attempt{
			altering(broker, "", raft), creating("even", 1, 2), creating("t", 1, 3), altering(topic, "t", "min.insync.replicas=3"),
			altering(broker, "", "min.insync.replicas=3"), moving(1, 2, 3, 4),
		}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			r, last := testRound(image(t, offeringBrokers(5, 8)...)), len(tt.attempts)-1
			for n, a := range tt.attempts[:last] {
				if got := a(r, false); got != "" {
					t.Fatalf("attempt %d: %s", n, got)
				}
			}
			for _, validateOnly := range []bool{true, false} {
				before := len(r.steps)
				got := tt.attempts[last](r, validateOnly)
				if !strings.Contains(got, tt.want) || (got == "") != (tt.want == "") {
					t.Errorf("validate only %v: got %q, want %q", validateOnly, got, tt.want)
				}
				if (validateOnly || got != "") && len(r.steps) != before {
					t.Errorf("validate only %v: staged %v", validateOnly, r.steps[before:])
				}
			}
			if own := r.delta.Config(metadata.ResourceOfBroker(1)); own[settings.Replication] != "" {
				t.Errorf("broker 1 has a default of its own: %v", own)
			}
		})
	}
}

func TestReplicationIsStoredInLowerCase(t *testing.T) {
	r := testRound(image(t, offeringBrokers(3, 8)...))
	if got := creating("t", 1, 3, "quorate.replication= RaFt ")(r, false); got != "" {
		t.Fatal(got)
	}
	if value, _, _ := r.topicConfig("t").Value(settings.Replication); value != "raft" {
		t.Errorf("stored %q", value)
	}
}

// The controller knows its own backends before any broker's are recorded.
func TestUnrecordedOffers(t *testing.T) {
	img := image(t, brokerRecords(3)...)
	r := testRound(img, func(c *Config) {
		c.Offers = func() []metadata.Offer { return []metadata.Offer{{Backend: "raft", MaxGroups: 8}} }
	})
	if got := creating("t", 3, 3, "quorate.replication=raft")(r, false); got != "" {
		t.Error(got)
	}
	if got := creating("u", 3, 3, "quorate.replication=paxos")(r, false); !strings.HasPrefix(got, protocol.InvalidConfig.String()) {
		t.Errorf("got %q", got)
	}
}

// placeTopic creates a consensus topic, checks that every partition has a loglet to join, and returns how many loglets and
// how many of the topic's replicas each broker has.
func placeTopic(t *testing.T, r *trial, name string, partitions int32) (groups, replicas map[int32]int) {
	t.Helper()
	if got := creating(name, partitions, 3, "quorate.replication=raft")(r, false); got != "" {
		t.Fatal(got)
	}
	r.repairer.repairAll()
	groups, replicas = map[int32]int{}, map[int32]int{}
	topic, _ := r.delta.Topic(name)
	for n, p := range topic.Partitions {
		if p.Slot == nil {
			_, why := r.delta.Snapshot().Replication(r.topicConfig(name), p)
			t.Fatalf("%s-%d on %v has no loglet: %s", name, n, p.Replicas, why)
		}
		for _, id := range p.Replicas {
			replicas[id]++
		}
	}
	for l := range r.delta.Loglets() {
		for _, id := range l.Brokers() {
			groups[id]++
		}
	}
	return groups, replicas
}

func TestConsensusTopicsUseFewGroups(t *testing.T) {
	r := testRound(image(t, offeringBrokers(30, 64)...))
	for n := range 10 {
		placeTopic(t, r, fmt.Sprint("small-", n), 1)
	}
	groups, replicas := placeTopic(t, r, "large", 3000)
	for id := int32(1); id <= 30; id++ {
		if groups[id] != 3 || replicas[id] != 300 {
			t.Errorf("broker %d has %d groups and %d replicas, want 3 and 300", id, groups[id], replicas[id])
		}
	}
	for l := range r.delta.Loglets() {
		if ids := l.Brokers(); len(slices.Compact(slices.Sorted(slices.Values([]int32{ids[0] % 3, ids[1] % 3, ids[2] % 3})))) != 3 {
			t.Errorf("brokers %v share a rack", ids)
		}
	}
}

// Every broker that comes or goes changes the best sets, but a new partition never waits for room.
func TestPlacementKeepsWithinMaxGroups(t *testing.T) {
	r := testRound(image(t, offeringBrokers(6, 4)...))
	placeTopic(t, r, "first", 12)
	for id := int32(7); id <= 12; id++ {
		for _, rec := range offeringBroker(id, 4) {
			r.must(rec)
		}
		placeTopic(t, r, fmt.Sprint("after-", id), 24)
	}
}
