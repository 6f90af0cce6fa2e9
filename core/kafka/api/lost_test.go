package api

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/controller"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/coordinator/group"
	"github.com/quorate/quorate/core/coordinator/txn"
	"github.com/quorate/quorate/core/kafka/server"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/protocol"
)

// lostBroker returns broker 1 of three, which has lost the cluster. It leads every topic but "theirs", and has the only
// replica of "sole".
func lostBroker(t *testing.T) (localBroker, *metadata.Image) {
	var records []metadata.Record
	for id := int32(1); id <= 3; id++ {
		records = append(records,
			metadata.RegisterBrokerRecord{ID: id, Epoch: int64(id), Listeners: []metadata.Endpoint{{Name: "clients", Host: "h", Port: 9092}}},
			metadata.BrokerChangeRecord{ID: id, Epoch: int64(id), Fenced: new(false)})
	}
	for n, name := range []string{"mine", "theirs", "sole", group.OffsetsTopic, txn.StateTopic} {
		p := metadata.PartitionRecord{TopicID: metadata.UUID{byte(n + 1)}, Replicas: []int32{1, 2, 3}, Leader: 1}
		switch name {
		case "theirs":
			p.Leader = 2
		case "sole":
			p.Replicas = []int32{1}
		}
		p.ISR = p.Replicas
		records = append(records, metadata.TopicRecord{Name: name, ID: p.TopicID}, p)
	}
	self := localBroker{contact: contact{new(atomic.Bool)}, id: 1}
	self.lost.Store(true)
	return self, changed(t, metadata.Empty(), records...)
}

type ledByOne struct{ Controller }

func (ledByOne) Leader() (int32, bool) { return 1, true }

func TestMetadataOfALostBroker(t *testing.T) {
	self, img := lostBroker(t)
	describe := func(s Session, topics ...string) string {
		a := &metadataAPI{
			self: self, images: published{img}, leaders: recorded, controller: ledByOne{},
			auth: &authorizer{images: published{img}, policies: &metadata.Policies{}},
		}
		req := &kmsg.MetadataRequest{Version: 12}
		for _, name := range topics {
			req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
		}
		resp, err := a.metadata(t.Context(), &s, req)
		if err != nil {
			t.Fatal(err)
		}
		var brokers, leaders []any
		for _, b := range resp.Brokers {
			brokers = append(brokers, b.NodeID)
		}
		for _, topic := range resp.Topics {
			if topic.ErrorCode != 0 {
				leaders = append(leaders, protocol.ErrorCode(topic.ErrorCode))
			}
			for _, p := range topic.Partitions {
				leaders = append(leaders, p.Leader)
			}
		}
		return fmt.Sprint("brokers ", brokers, " leaders ", leaders, " controller ", resp.ControllerID)
	}
	want := func(got, want string) {
		t.Helper()
		if got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	client := Session{Listener: "clients"}
	want(describe(client, "mine", "theirs", "newer"), "brokers [2 3] leaders [-1 2 LEADER_NOT_AVAILABLE] controller -1")
	want(describe(client, "mine", "sole"), "brokers [1 2 3] leaders [-1 1] controller -1")
	for _, operator := range []Session{{Listener: server.Delegated}, {Listener: "clients", SoftwareName: ownSoftware}} {
		want(describe(operator, "mine"), "brokers [1 2 3] leaders [1] controller 1")
	}
	img = changed(t, img, metadata.BrokerChangeRecord{ID: 2, Epoch: 2, Fenced: new(true)})
	want(describe(client, "mine"), "brokers [3] leaders [-1] controller -1")
	img = changed(t, img, metadata.BrokerChangeRecord{ID: 3, Epoch: 3, Fenced: new(true)})
	want(describe(client, "mine"), "brokers [2 3] leaders [-1] controller -1")
	self.lost.Store(false)
	want(describe(client, "mine"), "brokers [1] leaders [1] controller 1")
}

func TestLostBrokerRefusesAsACoordinator(t *testing.T) {
	self, img := lostBroker(t)
	p := &pipeline{self: self, images: published{img}}
	for _, req := range []kmsg.Request{
		&kmsg.JoinGroupRequest{}, &kmsg.SyncGroupRequest{}, &kmsg.HeartbeatRequest{}, &kmsg.LeaveGroupRequest{},
		&kmsg.ConsumerGroupHeartbeatRequest{}, &kmsg.ShareGroupHeartbeatRequest{}, &kmsg.OffsetFetchRequest{},
		&kmsg.AddOffsetsToTxnRequest{}, &kmsg.EndTxnRequest{}, &kmsg.InitProducerIDRequest{TransactionalID: new("t")},
		&kmsg.AddPartitionsToTxnRequest{Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Partitions: []int32{0}}}},
		&kmsg.OffsetCommitRequest{Topics: []kmsg.OffsetCommitRequestTopic{{Partitions: make([]kmsg.OffsetCommitRequestTopicPartition, 1)}}},
		&kmsg.TxnOffsetCommitRequest{Topics: []kmsg.TxnOffsetCommitRequestTopic{{Partitions: make([]kmsg.TxnOffsetCommitRequestTopicPartition, 1)}}},
	} {
		for _, waiting := range []bool{false, true} {
			self.lost.Store(!waiting)
			ctx, hangUp := context.WithCancel(t.Context())
			handled := false
			resp, err := p.unlessLost(ctx, &Session{}, &Request{Body: req}, func() (kmsg.Response, error) {
				handled = true
				self.lost.Store(true)
				hangUp()
				return nil, ctx.Err()
			})
			hangUp()
			if got := fmt.Sprintf("%+v", resp); err != nil || handled != waiting || !strings.Contains(got, "ErrorCode:16") || strings.Contains(got, "ErrorCode:0") {
				t.Errorf("%T, waiting %t: handled %t, and got %s, %v", req, waiting, handled, got, err)
			}
		}
	}
	if resp := p.refusal(&Session{Kind: Cluster}, &Request{Body: &kmsg.AddPartitionsToTxnRequest{}}); resp != nil {
		t.Errorf("another broker is refused: %+v", resp)
	}
}

// stalledImage is a controller that decides at once, on a broker whose image stands still.
type stalledImage struct{ Controller }

func (stalledImage) Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	<-ctx.Done()
	return nil, &controller.NotVisibleError{Response: req.ResponseKind(), Err: ctx.Err()}
}

// The other brokers list a sidelined one, so admin clients keep reaching it.
func TestOnlyAHangUpConfirmsAChangeThatTheBrokerCannotSee(t *testing.T) {
	self, img := lostBroker(t)
	f := &forwarder{self: self, images: published{img}, controller: stalledImage{}}
	hungUp, hangUp := context.WithCancel(t.Context())
	hangUp()
	_, err := decide[*kmsg.AlterClientQuotasResponse](hungUp, f, 60_000, &kmsg.AlterClientQuotasRequest{})
	if err != nil {
		t.Errorf("after a hang-up: got %v", err)
	}
	_, err = decide[*kmsg.AlterClientQuotasResponse](t.Context(), f, 1, &kmsg.AlterClientQuotasRequest{})
	if protocol.CodeOf(err) != protocol.RequestTimedOut {
		t.Errorf("after the client's timeout: got %v", err)
	}
}

func TestWhichRequestsMayWaitOnAReplacedBroker(t *testing.T) {
	for name, tt := range map[string]struct {
		request Request
		want    time.Duration
	}{
		"a write":                 {Request{Produce: &protocol.ProduceRequest{}}, server.Indefinitely},
		"a rebalance":             {Request{Body: &kmsg.JoinGroupRequest{}}, server.Indefinitely},
		"a look at its disk":      {Request{Body: &kmsg.DescribeLogDirsRequest{}}, server.Indefinitely},
		"a long poll":             {Request{Fetch: &protocol.FetchRequest{MaxWaitMillis: 9000}}, 9 * time.Second},
		"a share consumer's poll": {Request{Body: &kmsg.ShareFetchRequest{MaxWaitMillis: 9000}}, 9 * time.Second},
		"a new topic":             {Request{Body: &kmsg.CreateTopicsRequest{TimeoutMillis: 9000}}, 0},
		"a deletion of records":   {Request{Body: &kmsg.DeleteRecordsRequest{TimeoutMillis: 9000}}, 0},
		"a producer id":           {Request{Body: &kmsg.InitProducerIDRequest{}}, 0},
	} {
		if got := mayWait(&tt.request); got != tt.want {
			t.Errorf("%s: got %v, want %v", name, got, tt.want)
		}
	}
}

// The newest versions name a topic only by its id.
func TestRefusedCommitNamesItsTopics(t *testing.T) {
	id := [16]byte{7}
	resp, _ := notCoordinator(&kmsg.OffsetCommitRequest{Topics: []kmsg.OffsetCommitRequestTopic{{Topic: "orders", TopicID: id}}}).(*kmsg.OffsetCommitResponse)
	if got := resp.Topics[0]; got.Topic != "orders" || got.TopicID != id {
		t.Errorf("got %+v, want the topic's name and id", got)
	}
}

func TestLostBrokerRefusesConsumersButNotFollowers(t *testing.T) {
	self, img := lostBroker(t)
	auth := &authorizer{images: published{img}, policies: &metadata.Policies{}}
	for name, tt := range map[string]struct {
		reader  *replica.Follower
		topic   string
		waiting bool
		want    protocol.ErrorCode
	}{
		"from the leader":    {nil, "mine", false, protocol.NotLeaderOrFollower},
		"from a follower":    {nil, "theirs", false, protocol.NotLeaderOrFollower},
		"in a long poll":     {nil, "mine", true, protocol.NotLeaderOrFollower},
		"from the only copy": {nil, "sole", false, protocol.None},
		"a follower":         {&replica.Follower{ID: 2}, "mine", false, protocol.None},
	} {
		self.lost.Store(!tt.waiting)
		f := fetching{
			api: &fetchAPI{self: self, images: published{img}}, access: auth.access(&Session{}, img), img: img, reader: tt.reader,
			req: &protocol.FetchRequest{Version: 12}, resp: &protocol.FetchResponse{},
			hints: leaderHints{img: img, leaders: self.withoutAbandoned(recorded), listener: "clients"},
		}
		f.plan([]protocol.FetchTopic{{Name: tt.topic, Partitions: make([]protocol.FetchPartition, 1)}})
		self.lost.Store(true)
		f.answer(make([]replica.FetchResult, len(f.parts)))
		if got := f.resp.Topics[0].Partitions[0]; got.ErrorCode != int16(tt.want) || got.Leader == self.id {
			t.Errorf("%s: got %+v, want %s without a hint at this broker", name, got, tt.want)
		}
	}
}

func TestLostBrokerRefusesShareConsumers(t *testing.T) {
	self, img := lostBroker(t)
	images := published{changed(t, img, metadata.FeatureLevelRecord{Level: metadata.LatestFeatureLevel})}
	a := &shareAPI{self: self, images: images, auth: &authorizer{images: images, policies: &metadata.Policies{}}}
	r, err := a.shareRequest(&Session{}, new("group"), new("member"), 0, false)
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]protocol.ErrorCode{"mine": protocol.NotLeaderOrFollower, "sole": protocol.None} {
		topic, _ := img.Topic(name)
		if got := protocol.CodeOf(r.Allow(topic.ID)); got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}
