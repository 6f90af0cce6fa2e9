package api

import (
	"testing"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
)

func TestWhichBatchesFollowARefusal(t *testing.T) {
	for name, tt := range map[string]struct {
		code          protocol.ErrorCode
		refused, next int32
		after         time.Duration
		follows       bool
	}{
		"the next batch":            {protocol.NotEnoughReplicas, 5, 6, 0, true},
		"the refusal read no batch": {protocol.NotLeaderOrFollower, record.NoSequence, 6, 0, true},
		"the retry":                 {protocol.NotEnoughReplicas, 5, 5, 0, false},
		"a producer's first batch":  {protocol.NotLeaderOrFollower, record.NoSequence, 0, 0, false},
		"no idempotent producer":    {protocol.NotLeaderOrFollower, record.NoSequence, record.NoSequence, 0, false},
		"the refusal is final":      {protocol.InvalidRecord, 5, 6, 0, false},
		"the refusal is old":        {protocol.NotEnoughReplicas, 5, 6, refusalTTL, false},
	} {
		var r refusals
		now := time.Now()
		r.note(stream{}, tt.refused, protocol.Errorf(tt.code, "refused"), now)
		err := r.take(stream{}, tt.next, now.Add(tt.after))
		if follows := err != nil; follows != tt.follows || follows && (protocol.CodeOf(err) != tt.code || !r.areRecent(now)) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestRefusalsAreBounded(t *testing.T) {
	var r refusals
	now, err := time.Now(), protocol.Errorf(protocol.UnknownTopicID, "refused")
	for connection := range uint64(maxRefusals + 1) {
		r.note(stream{connection: connection}, 0, err, now)
	}
	if len(r.byStream) > maxRefusals || r.take(stream{connection: maxRefusals}, 1, now) == nil {
		t.Errorf("it has %d refusals, or lacks the latest", len(r.byStream))
	}
}

func TestAStreamStaysWhenItsTopicBecomesKnown(t *testing.T) {
	id := metadata.UUID{1}
	if streamOf(1, "", id, 0) != streamOf(1, "orders", id, 0) {
		t.Error("the topic's name has changed the stream")
	}
}
