package api

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/adminclient/logletstatus"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/protocol"
)

var ordersID = metadata.UUID{1}

// ordersLoglet returns the loglet of brokers 1 to 3 in the given state.
func ordersLoglet(terms, leader int32, returning bool) metadata.Record {
	l := metadata.Loglet{ID: metadata.FirstLoglet, Backend: "raft", Terms: terms, Leader: leader, InSync: []int32{1, 2}, Formed: true, Returning: returning}
	for id := int32(1); id <= 3; id++ {
		l.Members = append(l.Members, consensus.Member{ReplicaID: uint64(id), BrokerID: id, Address: "h", Role: consensus.Voter})
	}
	if terms > 1 {
		l.Slots = 1
	}
	return metadata.LogletRecord{Loglet: l}
}

// carriedOrders returns an image in which broker 2 leads orders-0 on a loglet, and broker 1 is preferred.
func carriedOrders(t *testing.T) *metadata.Image {
	records := []metadata.Record{metadata.FeatureLevelRecord{Level: metadata.LatestFeatureLevel}, metadata.TopicRecord{Name: "orders", ID: ordersID}}
	for id := int32(1); id <= 3; id++ {
		records = append(records, metadata.RegisterBrokerRecord{
			ID: id, Epoch: int64(id), Incarnation: metadata.UUID{byte(id)}, Listeners: []metadata.Endpoint{{Name: "clients", Host: "h", Port: 9092}},
		})
	}
	all := []int32{1, 2, 3}
	return changed(t, metadata.Empty(), append(records,
		metadata.PartitionRecord{TopicID: ordersID, Replicas: all, ISR: all, Leader: 1}, ordersLoglet(1, 1, false),
		metadata.PartitionChangeRecord{TopicID: ordersID, Slot: &metadata.Slot{Loglet: metadata.FirstLoglet, Stage: metadata.Joining}},
		metadata.PartitionChangeRecord{TopicID: ordersID, Slot: &metadata.Slot{Loglet: metadata.FirstLoglet, Stage: metadata.Carried, Number: 1}},
		ordersLoglet(2, 2, true))...)
}

// A member names the leader that it knows of, before the controller has recorded it.
func TestMembersAnswerAheadOfTheImage(t *testing.T) {
	img := carriedOrders(t)
	orders, _ := img.Topic("orders")
	a := &metadataAPI{leaders: func(metadata.UUID, int32, *metadata.Partition) (int32, int32) { return 3, 77 }}
	if p := a.describeTopic(img, orders, "clients", 12).Partitions[0]; p.Leader != 3 || p.LeaderEpoch != 77 || !slices.Equal(p.ISR, []int32{1, 2, 3}) {
		t.Errorf("Metadata: %+v", p)
	}
	if p := a.describePartitions(img, orders, 0, 1, "clients").Partitions[0]; p.LeaderID != 3 || p.LeaderEpoch != 77 || !slices.Equal(p.ISR, []int32{1, 2, 3}) {
		t.Errorf("DescribeTopicPartitions: %+v", p)
	}
	hints := leaderHints{img: img, leaders: a.leaders, listener: "clients"}
	if leader, epoch := hints.leader("orders", 0); leader != 3 || epoch != 77 {
		t.Errorf("the hint names broker %d in epoch %d", leader, epoch)
	}
}

// changing is a series of images.
type changing struct {
	mu      sync.Mutex
	img     *metadata.Image
	changed chan struct{}
}

func (c *changing) Current() *metadata.Image {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.img
}

func (c *changing) Changed() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.changed
}

// after returns images that begin with img, and get the record a second later.
func after(t *testing.T, img *metadata.Image, rec metadata.Record) *changing {
	c, next := &changing{img: img, changed: make(chan struct{})}, changed(t, img, rec)
	time.AfterFunc(time.Second, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		close(c.changed)
		c.img, c.changed = next, make(chan struct{})
	})
	return c
}

// agreeing is a controller that accepts the election of orders-0.
type agreeing struct{ Controller }

func (agreeing) Do(context.Context, kmsg.Request) (kmsg.Response, error) {
	return &kmsg.ElectLeadersResponse{Topics: []kmsg.ElectLeadersResponseTopic{{Topic: "orders", Partitions: make([]kmsg.ElectLeadersResponseTopicPartition, 1)}}}, nil
}

func TestElectLeadersAwaitsTheHandOver(t *testing.T) {
	for name, tt := range map[string]struct {
		next metadata.Record
		want protocol.ErrorCode
		took time.Duration
	}{
		"the leader moves":   {ordersLoglet(3, 1, false), protocol.None, time.Second},
		"the leader stays":   {ordersLoglet(2, 2, false), protocol.PreferredLeaderNotAvailable, time.Second},
		"it is still trying": {ordersLoglet(2, 2, true), protocol.RequestTimedOut, 5 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				images := after(t, carriedOrders(t), tt.next)
				a, begun := &topicAPI{images: images, forwarder: &forwarder{controller: agreeing{}}}, time.Now()
				resp, err := a.electLeaders(t.Context(), nil, &kmsg.ElectLeadersRequest{TimeoutMillis: 5000})
				if err != nil {
					t.Fatal(err)
				}
				if got := protocol.ErrorCode(resp.Topics[0].Partitions[0].ErrorCode); got != tt.want || time.Since(begun) != tt.took {
					t.Errorf("got %v after %v, want %v after %v", got, time.Since(begun), tt.want, tt.took)
				}
			})
		})
	}
}

// supported is a broker that can run backends for topics.
type supported struct{ ConsensusTopics }

func (supported) Supported() bool { return true }

func TestOnlyABackendWaitsForOffers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		offers := metadata.OffersRecord{Broker: 1, Offers: []metadata.Offer{{Backend: "raft"}}}
		a, begun := &forwarder{self: localBroker{id: 1}, images: after(t, carriedOrders(t), offers), topics: supported{}}, time.Now()
		for want, value := range []string{" ISR", "raft"} {
			a.awaitOffers(t.Context(), &kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{{
				Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: settings.Replication, Value: &value}},
			}}})
			if took := time.Since(begun); took != time.Duration(want)*time.Second {
				t.Errorf("%q waited for %v", value, took)
			}
		}
	})
}

// reporting describes every topic that it is given, and one failing backend.
type reporting struct{ ConsensusTopics }

func (reporting) Report(_ *metadata.Image, topics []*metadata.Topic) logletstatus.Report {
	r := logletstatus.Report{Topics: map[string]logletstatus.Topic{}, Troubles: []logletstatus.Trouble{{Broker: 1}}}
	for _, t := range topics {
		r.Topics[t.Name] = logletstatus.Topic{Wanted: "raft"}
	}
	return r
}

func (agreeing) Leader() (int32, bool) { return 1, true }

func TestReplicationReportFollowsACLs(t *testing.T) {
	a := &metadataAPI{images: published{carriedOrders(t)}, controller: agreeing{}, topics: reporting{}, leaders: recorded, log: slog.New(slog.DiscardHandler)}
	a.auth = &authorizer{policies: &metadata.Policies{Static: metadata.Static{"authorizer.enable": "true", "super.users": "User:root"}}, log: a.log}
	for _, topics := range [][]kmsg.MetadataRequestTopic{nil, {{Topic: new("orders")}}, {{TopicID: ordersID}}} {
		for _, tt := range []struct {
			principal string
			asks      bool
			want      int
		}{{"User:root", true, 1}, {"User:root", false, 0}, {"User:alice", true, 0}} {
			req := &kmsg.MetadataRequest{Version: 12, Topics: topics}
			if tt.asks {
				logletstatus.Request(req)
			}
			resp, err := a.metadata(t.Context(), &Session{Kind: Client, Principal: tt.principal, Listener: "clients"}, req)
			if err != nil {
				t.Fatal(err)
			}
			if r, err := logletstatus.Read(resp); err != nil || len(r.Topics) != tt.want || len(r.Troubles) != tt.want {
				t.Errorf("%+v, topics %v: got %+v, %v", tt, topics, r, err)
			}
		}
	}
}
