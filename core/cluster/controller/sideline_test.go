package controller

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/grayfailure"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

func TestOffloadChange(t *testing.T) {
	for _, c := range []struct {
		name           string
		leader         int32
		isr, sidelined []int32
		minISR         int
		want           string
	}{
		{"a leader", 1, []int32{1, 3, 2}, []int32{1}, 2, "2 [3 2]"},
		{"a follower", 3, []int32{1, 2, 3}, []int32{1}, 2, "3 [2 3]"},
		{"a leader that the ISR needs", 1, []int32{1, 3}, []int32{1}, 2, "3 [1 3]"},
		{"a follower that the ISR needs", 1, []int32{1, 2, 3}, []int32{2}, 3, "1 [1 2 3]"},
		{"the second copy", 1, []int32{1, 2}, []int32{2}, 1, "1 [1 2]"},
		{"the only member", 1, []int32{1}, []int32{1}, 1, "1 [1]"},
		{"all members", 2, []int32{1, 2}, []int32{1, 2}, 1, "2 [1 2]"},
		{"no leader", metadata.NoLeader, []int32{1, 2}, []int32{1}, 1, "-1 [1 2]"},
	} {
		set, ill := map[int32]bool{}, map[int32]illness{}
		for _, id := range c.sidelined {
			set[id], ill[id] = true, illSlow
		}
		rec, _ := offloadChange(&metadata.Partition{Replicas: []int32{1, 2, 3}, Leader: c.leader, ISR: c.isr}, set, ill, c.minISR)
		if rec.Leader == nil {
			rec.Leader = &c.leader
		}
		if rec.ISR == nil {
			rec.ISR = c.isr
		}
		if got := fmt.Sprint(*rec.Leader, rec.ISR); got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

func TestRule(t *testing.T) {
	const probation = 5 * time.Second
	out := metadata.Broker{Sidelined: "ill", Sidelinings: 3}
	finding := func(id int32, kind grayfailure.Kind) []grayfailure.Finding {
		return []grayfailure.Finding{{Broker: id, Kind: kind, Cause: "ill"}}
	}
	for _, c := range []struct {
		name       string
		first      metadata.Broker
		findings   []grayfailure.Finding
		calm, well time.Duration // of broker 1; 0: not well
		want       string
	}{
		{name: "the first time", findings: finding(1, grayfailure.KindLossy), want: "1 ill 1"},
		{name: "a relapse", first: metadata.Broker{Sidelinings: 3}, findings: finding(1, grayfailure.KindStalled), want: "1 ill 4"},
		{name: "after two calm minutes", first: metadata.Broker{Sidelinings: 3}, findings: finding(1, grayfailure.KindStalled), calm: 2 * time.Minute, want: "1 ill 2"},
		{name: "the longest probation", first: metadata.Broker{Sidelinings: 8}, findings: finding(1, grayfailure.KindStalled), want: "1 ill 8"},
		{name: "fenced since the verdict", first: metadata.Broker{Fenced: true}, findings: finding(1, grayfailure.KindStalled)},
		{name: "its followers are catching up", findings: []grayfailure.Finding{{Broker: 1, HandingOver: true}}},
		{name: "still ill", first: out, findings: finding(1, grayfailure.KindStalled)},
		{name: "on probation", first: out, well: 19 * time.Second},
		{name: "after the probation", first: out, well: 20 * time.Second, want: "1  0"},
		{name: "another fails", first: out, findings: finding(2, grayfailure.KindStalled), well: 1, want: "2 ill 1, 1  0"},
		{name: "lost packets follow the load", first: out, findings: finding(2, grayfailure.KindLossy), well: 1},
	} {
		c.first.ID = 1
		wellFor := map[int32]time.Duration{}
		if c.well > 0 {
			wellFor[1] = c.well
		}
		verdict := &grayfailure.Verdict{Findings: c.findings, CalmFor: map[int32]time.Duration{1: c.calm}}
		var got []string
		for _, rec := range rule([]*metadata.Broker{&c.first, {ID: 2}, {ID: 3}}, verdict, wellFor, probation) {
			got = append(got, fmt.Sprintf("%d %s %d", rec.ID, *rec.Sidelined, rec.Sidelinings))
		}
		if strings.Join(got, ", ") != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestSidelinedBrokerKeepsOnlyWhatOthersCannotDo(t *testing.T) {
	inOverseenCluster(t, true, func(t *testing.T, c *cluster, o *overseer) {
		n := c.node[3]
		n.mustCreate("shared", 3, 3)
		n.mustCreate("alone", 3, 1)
		isSidelined := func() bool { return isOut(n.images.Current(), 2) }
		o.ill.Store(2)
		c.eventually("broker 2 is sidelined", time.Second, isSidelined)
		n.mustCreate("later", 3, 2)
		c.log.Elect(3, 2)
		time.Sleep(time.Minute)
		for p := range 3 {
			if shared := n.partition("shared", p); shared.Leader == 2 || len(shared.ISR) != 2 || slices.Contains(shared.ISR, 2) {
				t.Errorf("shared-%d has leader %d and ISR %v", p, shared.Leader, shared.ISR)
			}
			if alone := n.partition("alone", p); alone.Leader != alone.Replicas[0] {
				t.Errorf("alone-%d on %v has leader %d", p, alone.Replicas, alone.Leader)
			}
			if later := n.partition("later", p); slices.Contains(later.Replicas, 2) {
				t.Errorf("later-%d was placed on %v", p, later.Replicas)
			}
		}
		if code := askForFullISR(t, c, "shared"); code != protocol.IneligibleReplica {
			t.Errorf("rejoining while sidelined: got %v", code)
		}
		o.ill.Store(0)
		time.Sleep(testProbation - time.Second)
		if !isSidelined() {
			t.Error("broker 2 was reinstated before the end of its probation")
		}
		if code := askForFullISR(t, c, "shared"); code != protocol.None {
			t.Errorf("rejoining on probation: got %v", code)
		}
		c.eventually("broker 2 is reinstated", 2*time.Second, func() bool { return !isSidelined() })
		if p := n.partition("shared", 0); len(p.ISR) != 3 {
			t.Errorf("the probation has left the ISR %v", p.ISR)
		}
	})
}

// askForFullISR has the leader of a topic's first partition ask for all replicas.
func askForFullISR(t *testing.T, c *cluster, name string) protocol.ErrorCode {
	topic, _ := c.node[3].images.Current().Topic(name)
	p := topic.Partitions[0]
	part := kmsg.NewAlterPartitionRequestTopicPartition()
	part.LeaderEpoch, part.PartitionEpoch = p.LeaderEpoch, p.PartitionEpoch
	for _, id := range p.Replicas {
		part.NewEpochISR = append(part.NewEpochISR, kmsg.AlterPartitionRequestTopicPartitionNewEpochISR{BrokerID: id, BrokerEpoch: c.node[id].registration.Epoch()})
	}
	req := kmsg.NewPtrAlterPartitionRequest()
	req.Version, req.BrokerID, req.BrokerEpoch = 3, p.Leader, c.node[p.Leader].registration.Epoch()
	req.Topics = []kmsg.AlterPartitionRequestTopic{{TopicID: topic.ID, Partitions: []kmsg.AlterPartitionRequestTopicPartition{part}}}
	resp, err := c.node[p.Leader].client.Do(t.Context(), req)
	if err != nil {
		t.Fatal(err)
	}
	return protocol.ErrorCode(resp.(*kmsg.AlterPartitionResponse).Topics[0].Partitions[0].ErrorCode)
}
