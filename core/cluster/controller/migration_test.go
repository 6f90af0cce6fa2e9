package controller

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensustest"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/test/must"
)

const oldLevel = 3

// oldCluster returns three stopped brokers, whose log an earlier release has written. Broker 1 leads that log.
func oldCluster(t *testing.T) *cluster {
	c := newCluster(t, 0)
	c.log = consensustest.NewFakeCluster(3)
	c.log.Elect(1, 1)
	c.down = map[int32]bool{1: true, 2: true, 3: true}
	c.commitOld(1, append(brokerRecords(3), metadata.FeatureLevelRecord{Level: oldLevel})...)
	return c
}

func (c *cluster) commitOld(sequence uint64, records ...metadata.Record) {
	payload, err := metadata.EncodeRecords(records)
	must.NoError(c.t, err)
	data := consensus.Envelope{ExpectedTerm: 1, Sequence: sequence, Payload: payload}.Append(nil)
	must.NoError(c.t, c.log.Replica(1).Propose(c.t.Context(), consensus.Proposal{Group: consensus.Metadata, Term: 1, Sequence: sequence, Data: data}).Err)
}

func TestMigrationWaitsForAbsentBrokers(t *testing.T) {
	session := DefaultConfig().SessionTimeout
	for name, tt := range map[string]struct {
		third func(*cluster)
		waits time.Duration
	}{
		"all have been upgraded": {func(c *cluster) { c.start(3) }, 0},
		"one is down":            {func(*cluster) {}, session},
		"one does not answer":    {func(c *cluster) { c.set(c.down, 3, false) }, migrationSessions * session},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, began := oldCluster(t), time.Now()
				tt.third(c)
				c.start(2)
				images := c.start(1).images
				c.eventually("the level is raised", tt.waits+session/2, func() bool { return images.Current().IsServed() })
				if waited := time.Since(began); waited < tt.waits {
					t.Errorf("migrated after %v, want at least %v", waited, tt.waits)
				}
				c.awaitUnfenced()
				if level := images.Current().FeatureLevel; level != metadata.LowestServedLevel {
					t.Errorf("got level %d", level)
				}
			})
		})
	}
}

func TestNoMigrationBesideAnEarlierRelease(t *testing.T) {
	for name, old := range map[string]kmsg.Request{
		"it runs":   &kmsg.BrokerHeartbeatRequest{BrokerID: 3, BrokerEpoch: 3},
		"it starts": &kmsg.BrokerRegistrationRequest{BrokerID: 3, ClusterID: "test", IncarnationID: metadata.UUID{9}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := oldCluster(t)
				exits := make(chan error, 2)
				c.exited = func(err error) { exits <- err }
				c.start(2)
				n := c.start(1)
				synctest.Wait()
				before := n.images.Current()
				_, _, _ = n.controller.Handle(t.Context(), old) // its answer does not matter
				for range cap(exits) {
					if err := <-exits; !errors.Is(err, metadata.ErrOlderCluster) || !strings.HasPrefix(err.Error(), "node 3 runs an earlier release, at feature level 3") {
						t.Errorf("got %v", err)
					}
				}
				time.Sleep(time.Minute)
				if after := n.images.Current(); after.Index != before.Index {
					t.Errorf("the log has grown from %d to %d", before.Index, after.Index)
				}
			})
		})
	}
}

// oldController answers registrations as an earlier release does.
type oldController func() *kmsg.BrokerRegistrationResponse

func (answer oldController) Request(context.Context, int32, string, kmsg.Request) (kmsg.Response, error) {
	resp := answer()
	synctest.Wait() // for the image
	return resp, nil
}

func TestBrokerLeavesAControllerOfAnEarlierRelease(t *testing.T) {
	for name, answer := range map[string]func(*cluster) *kmsg.BrokerRegistrationResponse{
		"it refuses the broker": func(*cluster) *kmsg.BrokerRegistrationResponse {
			return &kmsg.BrokerRegistrationResponse{ErrorCode: int16(protocol.UnsupportedVersion)}
		},
		"it ignores the broker's levels": func(c *cluster) *kmsg.BrokerRegistrationResponse {
			c.commitOld(2, metadata.RegisterBrokerRecord{ID: 2, Epoch: 4, Fenced: true})
			return &kmsg.BrokerRegistrationResponse{BrokerEpoch: 4}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, log := oldCluster(t), slog.New(slog.DiscardHandler)
				fake := c.log.Replica(2)
				images := metadata.NewLoader(fake, consensus.Metadata, metadata.DefaultLoaderConfig(), log)
				go func() { must.NoError(t, images.Run(t.Context())) }()
				old := oldController(func() *kmsg.BrokerRegistrationResponse { return answer(c) })
				client := NewClient(2, nil, old, func() (int32, bool) { return 1, true }, images, log)
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				err := NewRegistration(RegistrationConfig{Config: testConfig(2)}, client, fake, images, log).Run(ctx)
				if !errors.Is(err, metadata.ErrOlderCluster) {
					t.Errorf("got %v, want the ways to upgrade", err)
				}
			})
		})
	}
}
