package controller

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

func TestPayloadsSplitBetweenSteps(t *testing.T) {
	r := testRound(metadata.Empty())
	value := string(make([]byte, 200<<10))
	config := metadata.ConfigResource{Type: metadata.BrokerResource}
	for range 6 { // 1.2 MB in steps of 200 kB
		from := len(r.steps)
		if err := r.stage(metadata.ConfigRecord{Resource: config, Name: "a", Value: &value}); err != nil {
			t.Fatal(err)
		}
		r.replies = append(r.replies, reply{from: from, to: len(r.steps)}, reply{from: len(r.steps), to: len(r.steps)})
	}
	payloads, err := r.payloads()
	if err != nil {
		t.Fatal(err)
	}
	var got [][2]int
	for _, p := range r.replies {
		got = append(got, [2]int{p.from, p.to})
	}
	want := [][2]int{{0, 1}, {1, 1}, {0, 1}, {1, 1}, {1, 2}, {2, 2}, {1, 2}, {2, 2}, {2, 3}, {3, 3}, {2, 3}, {3, 3}}
	if d := cmp.Diff(want, got); d != "" {
		t.Errorf("replies (-want +got):\n%s", d)
	}
	for _, p := range payloads {
		if len(p) > maxProposalBytes {
			t.Errorf("got a proposal of %d bytes, want at most %d", len(p), maxProposalBytes)
		}
	}
	if err := r.stage(metadata.ConfigRecord{Resource: config, Name: "a", Value: new(string(make([]byte, maxStepBytes)))}); protocol.CodeOf(err) != protocol.PolicyViolation {
		t.Errorf("oversized step: got %v, want POLICY_VIOLATION", err)
	}
}

func TestAnswersDependOnProposals(t *testing.T) {
	const exists = protocol.TopicAlreadyExists
	tests := []struct {
		name   string
		flight flight
		want   []protocol.ErrorCode // of each response, or of its only topic
	}{
		{"committed", flight{indexes: []uint64{9}}, []protocol.ErrorCode{protocol.InvalidTopicException, protocol.None, protocol.None, exists}},
		// The last is refused only because the second creates the topic.
		{"lost", flight{err: errLost}, []protocol.ErrorCode{protocol.InvalidTopicException, protocol.NotController, protocol.NotController, protocol.NotController}},
		{"unknown", flight{err: metadata.ErrForgotten}, []protocol.ErrorCode{protocol.InvalidTopicException, protocol.RequestTimedOut, protocol.RequestTimedOut, protocol.NotController}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			r := testRound(image(t, brokerRecords(1)...))
			var asks []*ask
			for _, name := range []string{"..", "a", "b", "a"} {
				asks = append(asks, &ask{answer: make(chan answer, 1), req: createRequest(name)})
			}
			if rest := r.decideAll(asks); rest != nil {
				t.Fatalf("got %d undecided requests, want 0", len(rest))
			}
			if _, err := r.payloads(); err != nil {
				t.Fatal(err)
			}
			r.answer(tt.flight, 7)
			for n, a := range asks {
				got := <-a.answer
				verdict := protocol.CodeOf(got.err)
				if got.err == nil {
					verdict = code(got.resp.(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode)
				}
				if verdict != tt.want[n] || got.err == nil && (got.index == 9) != (n > 0) {
					t.Errorf("answer %d: %v at %d, want %v", n, verdict, got.index, tt.want[n])
				}
			}
		})
	}
}

func TestStalledControllerFencesNoBroker(t *testing.T) {
	img := image(t, brokerRecords(3)...)
	r := testRound(img)
	r.t.live.hear(2, epoch0)
	r.t.live.contacts[3] = contact{heard: epoch0, refused: true}
	r.t.detectStall(epoch0)
	later := epoch0.Add(r.cfg.SessionTimeout / 2)
	r.t.detectStall(later)
	if !r.t.live.anyExpired(img, later) {
		t.Error("sessions were restarted although the controller did not stall")
	}
	later = later.Add(r.cfg.SessionTimeout/2 + 1)
	r.t.detectStall(later)
	if r.t.live.anyExpired(img, later) {
		t.Error("a broker is fenced because the controller stalled")
	}
}

// A topic with up to 10000 partitions fits in one proposal that every backend accepts.
//
//test:omit race
func TestLargestTopic(t *testing.T) {
	var records []metadata.Record
	for id := range int32(7) {
		records = append(records, metadata.RegisterBrokerRecord{ID: 1<<30 + id, Epoch: int64(id + 1)})
	}
	const usual, more = 3, 7
	for _, tt := range []struct {
		partitions, replicas int
		want                 protocol.ErrorCode
	}{
		{2500, usual, protocol.None}, {10_000, usual, protocol.None}, {10_001, 1, protocol.PolicyViolation}, {10_000, more, protocol.PolicyViolation},
	} {
		r := testRound(image(t, records...), func(c *Config) { c.NumPartitions = int32(min(tt.partitions, 10_000)) })
		topic := kmsg.CreateTopicsRequestTopic{Topic: "large", NumPartitions: int32(tt.partitions), ReplicationFactor: int16(tt.replicas)}
		def := topic
		def.Topic = "default"
		if tt.partitions <= 10_000 {
			def.NumPartitions = -1
		}
		req := kmsg.NewPtrCreateTopicsRequest()
		req.Topics = []kmsg.CreateTopicsRequestTopic{topic, def, {Topic: "grows", NumPartitions: 1, ReplicationFactor: int16(tt.replicas)}}
		created := r.topics.createTopics(req).Topics
		grow := kmsg.NewPtrCreatePartitionsRequest()
		grow.Topics = []kmsg.CreatePartitionsRequestTopic{{Topic: "grows", Count: int32(tt.partitions + 1)}}
		grown := r.topics.createPartitions(grow).Topics[0]
		for _, got := range []int16{created[0].ErrorCode, created[1].ErrorCode, grown.ErrorCode} {
			if code(got) != tt.want {
				t.Errorf("%d partitions on %d brokers: got %v, want %v", tt.partitions, tt.replicas, code(got), tt.want)
			}
		}
		payloads, err := r.payloads()
		if err != nil {
			t.Fatal(err)
		}
		for _, p := range payloads {
			if len(p) > maxStepBytes {
				t.Errorf("got a proposal of %d bytes, want at most %d", len(p), maxStepBytes)
			}
		}
	}
}

// recordOfSize returns a large record with exactly the given EncodedSize.
func recordOfSize(size int) metadata.Record {
	value := strings.Repeat("x", size)
	rec := metadata.ConfigRecord{Resource: metadata.ConfigResource{Type: metadata.BrokerResource}, Name: "a", Value: &value}
	value = value[metadata.EncodedSize(rec)-size:]
	return rec
}

func TestFullRoundDefersRequests(t *testing.T) {
	r := testRound(metadata.Empty())
	for range 2 {
		wantCode(t, "half a proposal", protocol.CodeOf(r.stage(recordOfSize(maxProposalBytes/2))), protocol.None)
	}
	rest := r.decideAll([]*ask{{req: createRequest("a")}})
	if payloads, err := r.payloads(); err != nil || len(payloads) != 1 || len(rest) != 1 {
		t.Errorf("got %d proposals and %d deferred requests, %v; want one of each", len(payloads), len(rest), err)
	}
}

func TestStepLimit(t *testing.T) {
	r := testRound(metadata.Empty())
	wantCode(t, "at the limit", protocol.CodeOf(r.stage(recordOfSize(maxStepBytes))), protocol.None)
	wantCode(t, "above it", protocol.CodeOf(r.stage(recordOfSize(maxStepBytes+1))), protocol.PolicyViolation)
}

func TestEveryProposalOfARoundIsApplied(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		req := createRequest("a")
		req.Topics = []kmsg.CreateTopicsRequestTopic{
			{Topic: "a", NumPartitions: 8000, ReplicationFactor: 1},
			{Topic: "b", NumPartitions: 8000, ReplicationFactor: 1},
		}
		before := len(c.log.Entries())
		c.node[1].do(t.Context(), req)
		if proposals := len(c.log.Entries()) - before; proposals != 2 || c.topics() != 2 {
			t.Errorf("got %d topics from %d proposals, want 2 from 2", c.topics(), proposals)
		}
	})
}
