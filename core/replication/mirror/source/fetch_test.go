package source

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/test/must"
)

type idleKeys []Key

func (i idleKeys) Len() int       { return len(i) }
func (i idleKeys) Has(k Key) bool { return slices.Contains(i, k) }

func TestSessionRequests(t *testing.T) {
	type responses = []kmsg.Response
	want := func(number int32, offset int64) Want {
		return Want{Key: Key{"orders", number}, TopicID: orders.TopicID, Offset: offset}
	}
	all := []Want{want(0, 0), want(1, 0), want(2, 0)}
	accepted, dropped := &kmsg.FetchResponse{SessionID: 9}, &kmsg.FetchResponse{ErrorCode: kerr.FetchSessionIDNotFound.Code}
	const restarted = "epoch 0, fetch [2 0 1], forget []" // the order rotates with each request
	for name, tt := range map[string]struct {
		responses responses // to a first fetch of all, and then to the second
		wants     []Want
		idle      idleKeys
		want      string // the last request
	}{
		"no change":             {responses{accepted, accepted}, all, nil, "epoch 1, fetch [], forget []"},
		"a new offset":          {responses{accepted, accepted}, []Want{all[0], want(1, 5), all[2]}, nil, "epoch 1, fetch [1], forget []"},
		"idle and unwanted":     {responses{accepted, accepted}, all[:1], idleKeys{all[1].Key}, "epoch 1, fetch [], forget [2]"},
		"throttled":             {responses{&kmsg.FetchResponse{SessionID: 9, ThrottleMillis: 1}, accepted}, all, nil, "epoch 1, fetch [], forget []"},
		"no session is granted": {responses{&kmsg.FetchResponse{}, accepted}, all, nil, restarted},
		"the first fetch fails": {responses{dropped, accepted}, all, nil, restarted},
		"the session is lost":   {responses{accepted, dropped, accepted}, all, nil, "epoch 0, fetch [0 1 2], forget []"},
	} {
		conn := &script{responses: tt.responses}
		s := NewClient(conn).Session(0)
		s.Fetch(t.Context(), all, nil, 0, 1)
		_, err := s.Fetch(t.Context(), tt.wants, tt.idle, 0, 1)
		req, _ := conn.requests[len(conn.requests)-1].(*kmsg.FetchRequest)
		if len(req.Topics) > 1 || req.IsolationLevel != readCommitted || s.Slowed() {
			t.Errorf("%s: sent %+v, and Slowed is %t", name, req, s.Slowed())
		}
		var fetched, forgotten []int32
		for _, topic := range req.Topics {
			for _, p := range topic.Partitions {
				fetched = append(fetched, p.Partition)
			}
		}
		for _, topic := range req.ForgottenTopics {
			forgotten = append(forgotten, topic.Partitions...)
		}
		wantResult(t, name, fmt.Sprintf("epoch %d, fetch %v, forget %v", req.SessionEpoch, fetched, forgotten), err, tt.want, "")
	}
}

func TestRead(t *testing.T) {
	partitions := []Fetched{{HighWatermark: 5}}
	byID := []kmsg.FetchResponseTopic{{TopicID: orders.TopicID, Partitions: partitions}}
	for name, tt := range map[string]struct {
		resp kmsg.Response
		fail string
	}{
		"by id":                   {&kmsg.FetchResponse{Topics: byID}, ""},
		"by name":                 {&kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{{Topic: "orders", Partitions: partitions}}}, ""},
		"throttled, with records": {&kmsg.FetchResponse{Topics: byID, ThrottleMillis: 1}, ""},
		"throttled, and empty":    {&kmsg.FetchResponse{ThrottleMillis: 1}, ErrThrottled.Error()},
		"not in the answer":       {&kmsg.FetchResponse{}, errNoAnswer.Error()},
		"a broken connection":     {nil, "EOF"},
	} {
		got, err := answering(tt.resp).Read(t.Context(), Want{Partition: orders})
		wantResult(t, name, got != nil && got.HighWatermark == 5, err, "true", tt.fail)
	}
}

func TestTopicWithoutAnIDIsFetchedByName(t *testing.T) {
	conn := &script{responses: []kmsg.Response{&kmsg.FetchResponse{}}}
	_, err := NewClient(conn).Session(0).Fetch(t.Context(), []Want{{Key: orders.Key}}, nil, 0, 1)
	must.NoError(t, err)
	if got := conn.requests[0].MaxVersion(); got != 12 {
		t.Errorf("the request allows version %d", got)
	}
}
