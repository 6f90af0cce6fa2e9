package controller

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensustest"
	"github.com/quorate/quorate/core/cluster/grayfailure"
)

const testProbation = 5 * time.Second

// overseer stands in for the vitals and the plugins of a cluster of three.
type overseer struct {
	log       *consensustest.FakeCluster
	transfers bool
	ill       atomic.Int32 // the broker that every verdict blames, or 0
	restarts  atomic.Int32
}

func (o *overseer) verdict() *grayfailure.Verdict {
	v := &grayfailure.Verdict{Well: map[int32]bool{1: true, 2: true, 3: true}}
	v.Recovered = v.Well
	if id := o.ill.Load(); id != 0 {
		delete(v.Well, id)
		v.Findings = []grayfailure.Finding{{Broker: id, Kind: grayfailure.KindStalled, Cause: "its disk hangs"}}
	}
	return v
}

func (o *overseer) elect(replica uint64) {
	lead, _ := o.log.Replica(replica).LeaderFor(consensus.Metadata)
	o.log.Elect(replica, lead.Term+1)
}

// oversee gives a broker's configuration an Oversight, and returns the broker's backend.
func (o *overseer) oversee(cfg *Config, backend consensus.Client) consensus.Client {
	self := uint64(cfg.BrokerID)
	cfg.Oversight = &Oversight{
		Verdict: o.verdict, Seat: overseenBackend{backend, o}, Probation: testProbation,
		Voters: func() []consensus.Member {
			return []consensus.Member{{ReplicaID: 1, BrokerID: 1}, {ReplicaID: 2, BrokerID: 2}, {ReplicaID: 3, BrokerID: 3}}
		},
		Restart: func(error) bool {
			o.restarts.Add(1)
			o.elect(self%3 + 1)
			return true
		},
	}
	return overseenBackend{backend, o}
}

type overseenBackend struct {
	consensus.Client
	o *overseer
}

func (b overseenBackend) TransferLeadership(_ context.Context, _ consensus.GroupID, to uint64) error {
	if !b.o.transfers {
		return consensus.ErrUnsupported
	}
	b.o.elect(to)
	return nil
}

func inOverseenCluster(t *testing.T, transfers bool, f func(*testing.T, *cluster, *overseer)) {
	synctest.Test(t, func(t *testing.T) {
		o := &overseer{transfers: transfers}
		c := newOverseenCluster(t, 3, o)
		c.log.Elect(1, 1)
		c.awaitUnfenced()
		f(t, c, o)
	})
}

func (c *cluster) leadership() consensus.Leadership {
	lead, _ := c.node[2].fake.LeaderFor(consensus.Metadata)
	return lead
}

func TestIllControllerStepsDown(t *testing.T) {
	for _, transfers := range []bool{true, false} {
		inOverseenCluster(t, transfers, func(t *testing.T, c *cluster, o *overseer) {
			o.ill.Store(1)
			for range 5 { // however often it wins again; from the third time on, it first waits for a session
				c.eventually("another broker leads", 3*time.Second, func() bool { return c.leadership().Leader != 1 })
				c.eventually("broker 1 is sidelined", time.Second, func() bool { return isOut(c.node[2].images.Current(), 1) })
				time.Sleep(time.Second)
				o.elect(1)
			}
			if restarted := o.restarts.Load() > 0; restarted == transfers {
				t.Errorf("transfers = %v, but restarted = %v", transfers, restarted)
			}
		})
	}
}

func TestUnreachableControllerFencesNoBroker(t *testing.T) {
	for _, transfers := range []bool{true, false} {
		inOverseenCluster(t, transfers, func(t *testing.T, c *cluster, _ *overseer) {
			c.node[2].mustCreate("orders", 3, 3)
			before := c.node[2].images.Current()
			c.set(c.hung, 1, true)
			time.Sleep(time.Minute)
			if lead := c.leadership(); lead.Leader == 1 || lead.Term != 2 {
				t.Errorf("got leadership %+v, want one change", lead)
			}
			topic, _ := before.Topic("orders")
			for n, p := range topic.Partitions {
				if now := c.node[2].partition("orders", n); now.PartitionEpoch != p.PartitionEpoch {
					t.Errorf("partition %d changed to %+v", n, now)
				}
			}
		})
	}
}

// The voters of a new leader may still be waiting for a name server.
func TestNewLeaderIsNotRestartedForSilentVoters(t *testing.T) {
	inOverseenCluster(t, false, func(t *testing.T, c *cluster, o *overseer) {
		c.set(c.hung, 2, true)
		o.elect(2)
		time.Sleep(10 * time.Second)
		c.set(c.hung, 2, false)
		time.Sleep(time.Minute)
		if lead := c.leadership(); lead.Leader != 2 || o.restarts.Load() > 0 {
			t.Fatalf("got %d restarts and the leadership %+v, want broker 2 to stay", o.restarts.Load(), lead)
		}
		c.set(c.hung, 2, true)
		c.eventually("the settled leader is restarted", 5*time.Second, func() bool { return o.restarts.Load() > 0 })
	})
}

// Restarted brokers send no heartbeats until their old sessions have expired, but they are not out of reach.
func TestControllerStaysAfterAFullRestart(t *testing.T) {
	inOverseenCluster(t, true, func(t *testing.T, c *cluster, _ *overseer) {
		c.log.Depose()
		for id := range int32(3) {
			c.kill(id + 1)
			c.start(id + 1)
		}
		c.log.Elect(1, 2)
		c.awaitUnfenced()
		if lead := c.leadership(); lead.Term != 2 {
			t.Errorf("got leadership %+v, want term 2", lead)
		}
	})
}

func TestOneControllerStaysIfNoneIsReachable(t *testing.T) {
	inOverseenCluster(t, true, func(t *testing.T, c *cluster, _ *overseer) {
		for id := range c.node {
			c.set(c.hung, id, true)
		}
		time.Sleep(time.Minute)
		settled := c.leadership()
		time.Sleep(10 * time.Minute)
		if now := c.leadership(); now.Term != settled.Term {
			t.Errorf("leadership moved on from %+v to %+v", settled, now)
		}
	})
}

func TestNoLeadershipEndsIfAStalledVoterIsNeeded(t *testing.T) {
	inOverseenCluster(t, true, func(t *testing.T, c *cluster, o *overseer) {
		guarded := c.node[1].controller.GuardTransfers(overseenBackend{c.node[1].fake, o})
		c.kill(3)
		c.eventually("broker 3 is fenced", time.Minute, func() bool { return isOut(c.node[1].images.Current(), 3) })
		for _, stalled := range []int32{1, 2} {
			o.ill.Store(stalled)
			time.Sleep(time.Minute)
			err := guarded.TransferLeadership(t.Context(), consensus.Metadata, 2)
			if lead := c.leadership(); !errors.Is(err, consensus.ErrNoQuorum) || lead.Leader != 1 {
				t.Errorf("with broker %d stalled: got %v, and the leadership %+v", stalled, err, lead)
			}
		}
		o.ill.Store(0)
		if err := guarded.TransferLeadership(t.Context(), consensus.Metadata, 2); err != nil {
			t.Errorf("without a stall: got %v", err)
		}
	})
}

func TestStepDownDecision(t *testing.T) {
	well, unproven, silent := voter{well: true}, voter{}, voter{silent: true}
	for _, c := range []struct {
		name         string
		input        stepDownInput
		leave, force bool
	}{
		{"no fault", stepDownInput{suspicious: true, others: []voter{well, well}}, false, false},
		{"ill", stepDownInput{ill: "x", replaceable: true, others: []voter{well, unproven}}, true, true},
		{"ill, and needed for the quorum", stepDownInput{ill: "x", others: []voter{well, silent}}, false, false},
		{"ill, but no other is well", stepDownInput{ill: "x", replaceable: true, others: []voter{unproven, unproven}}, false, false},
		{"ill, and the only voter", stepDownInput{ill: "x", suspicious: true}, false, false},
		{"all are silent", stepDownInput{suspicious: true, others: []voter{silent, silent}}, true, true},
		{"all are silent, but stepping down has not helped", stepDownInput{others: []voter{silent, silent}}, false, false},
		{"one is silent and one dead", stepDownInput{suspicious: true, others: []voter{silent, unproven}}, false, false},
		{"two of five are silent", stepDownInput{suspicious: true, others: []voter{silent, silent, well, well}}, false, false},
	} {
		if d, leave := c.input.decide(); leave != c.leave || d.force != c.force {
			t.Errorf("%s: got leave = %v and force = %v", c.name, leave, d.force)
		}
	}
}
