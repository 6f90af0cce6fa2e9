package controller

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensustest"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

func createRequest(name string) *kmsg.CreateTopicsRequest {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.SetVersion(7)
	req.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: name, NumPartitions: 1, ReplicationFactor: 1}}
	return req
}

// try calls the controller of node 1 directly, without Client's retries.
func (c *cluster) try(ctx context.Context, name string) error {
	resp, index, err := c.node[1].controller.Handle(ctx, createRequest(name))
	if err != nil {
		return err
	}
	out := resp.(*kmsg.CreateTopicsResponse).Topics[0]
	if out.ErrorCode != 0 {
		return protocol.Errorf(protocol.ErrorCode(out.ErrorCode), "%s", *out.ErrorMessage)
	}
	if c.node[1].images.Current().Index < index {
		return errors.New("answered before it was visible")
	}
	return nil
}

func (c *cluster) topics() (n int) {
	for range c.node[1].images.Current().Topics() {
		n++
	}
	return n
}

func TestUnknownOutcomes(t *testing.T) {
	tests := []struct {
		name   string
		fault  consensustest.Fault
		within time.Duration // until the response; 0: only after a new term
		want   protocol.ErrorCode
		topics int
	}{
		{name: "unknown but committed", fault: consensustest.UnknownCommitted, within: time.Second, topics: 1},
		{name: "unknown and lost", fault: consensustest.UnknownLost, want: protocol.NotController},
		{name: "overloaded, then committed", fault: consensustest.RejectedOverloaded, within: time.Second, topics: 1},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t, 1)
				c.log.Elect(1, 1)
				c.awaitUnfenced()
				c.log.NextOutcome(tt.fault)
				got := make(chan error, 1)
				go func() { got <- c.try(t.Context(), "orders") }()
				if tt.within == 0 {
					time.Sleep(time.Minute)
					synctest.Wait()
					select {
					case err := <-got:
						t.Fatalf("answered %v before the outcome was known", err)
					default:
					}
					c.log.Elect(1, 2)
				}
				if err := <-got; protocol.CodeOf(err) != tt.want {
					t.Errorf("got %v, want %v", err, tt.want)
				}
				if n := c.topics(); n != tt.topics {
					t.Errorf("got %d topics, want %d", n, tt.topics)
				}
				c.node[1].mustCreate("after", 1, 1) // the controller still works
			})
		})
	}
}

func TestNothingIsDecidedOnAnUnknownOutcome(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1)
		c.log.Elect(1, 1)
		c.awaitUnfenced()
		c.log.NextOutcome(consensustest.UnknownLost)
		first, second := make(chan error, 1), make(chan error, 1)
		go func() { first <- c.try(t.Context(), "orders") }()
		synctest.Wait()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		go func() { second <- c.try(ctx, "orders") }()
		if err := <-second; protocol.CodeOf(err) != protocol.RequestTimedOut {
			t.Errorf("second request: got %v, want REQUEST_TIMED_OUT", err)
		}
		if c.node[1].registration.Fenced() {
			t.Error("the broker was fenced: heartbeats must not wait for the proposal")
		}
		c.log.Depose()
		synctest.Wait()
		if err := c.try(t.Context(), "x"); protocol.CodeOf(err) != protocol.NotController {
			t.Errorf("deposed with an unresolved proposal: got %v, want NOT_CONTROLLER", err)
		}
		c.log.Elect(1, 2)
		if err := <-first; protocol.CodeOf(err) != protocol.NotController {
			t.Errorf("first request: got %v, want NOT_CONTROLLER", err)
		}
	})
}

func TestDeposedDuringAProposal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.log.Elect(1, 1)
		c.awaitUnfenced()
		c.log.Hold()
		results := make(chan error, 20)
		for n := range 20 {
			go func() { results <- c.try(t.Context(), fmt.Sprint("t", n)) }()
		}
		synctest.Wait() // the first requests are in a proposal, the rest are queued
		c.log.Elect(2, 2)
		c.log.Release()
		for range 20 {
			if err := <-results; protocol.CodeOf(err) != protocol.NotController {
				t.Errorf("got %v, want NOT_CONTROLLER", err)
			}
		}
		c.eventually("the new controller is active", time.Second, func() bool {
			out, err := c.node[1].create(t.Context(), "t0", 1, 3)
			return err == nil && (out.ErrorCode == 0 || protocol.ErrorCode(out.ErrorCode) == protocol.TopicAlreadyExists)
		})
		if n := c.topics(); n != 1 {
			t.Errorf("got %d topics, want 1", n)
		}
	})
}

func TestManyCreatesTakeFewProposals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.log.Elect(2, 1)
		c.awaitUnfenced()
		before := len(c.log.Entries())
		c.log.Hold()
		var wg sync.WaitGroup
		for n := range 100 {
			wg.Go(func() {
				if out, err := c.node[int32(n%3+1)].create(t.Context(), fmt.Sprint("t", n), 3, 3); err != nil || out.ErrorCode != 0 {
					t.Errorf("topic %d: %v, %v", n, protocol.ErrorCode(out.ErrorCode), err)
				}
			})
		}
		synctest.Wait()
		c.log.Release()
		wg.Wait()
		if n := len(c.log.Entries()) - before; n > 3 {
			t.Errorf("got %d proposals, want at most 3", n)
		}
		if n := c.topics(); n != 100 {
			t.Errorf("got %d topics, want 100", n)
		}
	})
}

func TestLostAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		c.log.Elect(1, 1)
		c.awaitUnfenced()
		c.mu.Lock()
		c.lost = 1
		c.mu.Unlock()
		// The dropped response may belong to a heartbeat, so repeat until it hits a creation.
		for n := 0; ; n++ {
			c.mu.Lock()
			c.lost = 1
			c.mu.Unlock()
			_, err := c.node[2].create(t.Context(), fmt.Sprint("t", n), 1, 1)
			if err == nil {
				continue
			}
			if protocol.CodeOf(err) != protocol.RequestTimedOut {
				t.Errorf("lost response: got %v, want REQUEST_TIMED_OUT", err)
			}
			synctest.Wait()
			if got := c.topics(); got != n+1 {
				t.Errorf("%d topics after %d requests: a creation was repeated or undone", got, n+1)
			}
			break
		}
		c.mu.Lock()
		c.lost = 3
		c.mu.Unlock()
		ids := kmsg.NewPtrAllocateProducerIDsRequest()
		ids.BrokerID, ids.BrokerEpoch = 2, c.node[2].registration.Epoch()
		resp, err := c.node[2].client.Do(t.Context(), ids)
		if err != nil || resp.(*kmsg.AllocateProducerIDsResponse).ProducerIDLen != producerIDBlock {
			t.Errorf("got %+v, %v; want a block of producer ids", resp, err)
		}
	})
}

func TestNoControllerAtAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := c.node[1].create(ctx, "orders", 1, 1); protocol.CodeOf(err) != protocol.RequestTimedOut {
			t.Errorf("got %v, want REQUEST_TIMED_OUT", err)
		}
		if err := c.try(t.Context(), "orders"); protocol.CodeOf(err) != protocol.NotController {
			t.Errorf("got %v, want NOT_CONTROLLER", err)
		}
	})
}

func TestEnvelopeRefusesLongString(t *testing.T) {
	req := &kmsg.DeleteTopicsRequest{TopicNames: []string{string(make([]byte, 1<<15))}}
	if _, err := seal(req); protocol.CodeOf(err) != protocol.InvalidRequest {
		t.Errorf("got %v, want INVALID_REQUEST", err)
	}
}

func TestEnvelopeAcceptsOnlyClientRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1)
		c.log.Elect(1, 1)
		c.awaitUnfenced()
		alter := kmsg.NewPtrAlterPartitionRequest()
		alter.SetVersion(3)
		sealed, err := seal(alter)
		if err != nil {
			t.Fatal(err)
		}
		bad := []*kmsg.EnvelopeRequest{sealed, {RequestData: []byte("rubbish")}, {}}
		for _, e := range bad {
			if got := c.node[1].client.HandleForwarded(t.Context(), e); protocol.ErrorCode(got.ErrorCode) != protocol.InvalidRequest {
				t.Errorf("got %v, want INVALID_REQUEST", protocol.ErrorCode(got.ErrorCode))
			}
		}
	})
}

//test:omit race:gate
func TestFailoverOfManyPartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.log.Elect(1, 1)
		c.awaitUnfenced()
		for n := range 8 { // more changes than a proposal holds
			c.node[1].mustCreate(fmt.Sprint("t", n), 2000, 3)
		}
		c.kill(2)
		c.eventually("broker 2 is in no isr", 2*time.Second, func() bool {
			for topic := range c.node[1].images.Current().Topics() {
				for _, p := range topic.Partitions {
					if p.Leader == 2 || len(p.ISR) != 2 {
						return false
					}
				}
			}
			return true
		})
		for _, e := range c.log.Entries() {
			if len(e.Data) > 512<<10 {
				t.Errorf("got a proposal of %d bytes, want at most 512 KiB", len(e.Data))
			}
		}
		if b, _ := c.node[1].images.Current().Broker(3); b.Fenced {
			t.Error("broker 3 was fenced during the failover")
		}
	})
}

// forgetful is a backend that never receives the first proposal.
type forgetful struct {
	consensus.Client
	dropped bool
}

func (f *forgetful) Propose(ctx context.Context, p consensus.Proposal) consensus.Result {
	if !f.dropped {
		f.dropped = true
		return consensus.Result{Outcome: consensus.Unknown, Err: consensus.ErrTimeout}
	}
	return f.Client.Propose(ctx, p)
}

// The dropped proposal holds the cluster id, which a new controller writes without a request.
func TestProposalThatNeverArrivedIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake, log := consensustest.NewFake(), slog.New(slog.DiscardHandler)
		images := metadata.NewLoader(fake, consensus.Metadata, metadata.DefaultLoaderConfig(), log)
		go images.Run(t.Context())
		go New(testConfig(1), &forgetful{Client: fake}, images, nil, log).Run(t.Context())
		fake.Elect(1)
		time.Sleep(2 * resolvePause)
		if got := images.Current().ClusterID; got != "test" {
			t.Errorf("the cluster id is %q, want test", got)
		}
	})
}
