package health

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient/diagnosis"
	"github.com/quorate/quorate/core/adminclient/switchstatus"
)

func TestHandOverIsNoFailure(t *testing.T) {
	none := errors.New("no leader")
	led := quorumAnswer{partition: &kmsg.DescribeQuorumResponseTopicPartition{LeaderID: 1}}
	handedOver := quorumAnswer{err: none, log: &switchstatus.Overview{Switch: switchstatus.Status{Step: "begin"}}}
	for _, tt := range []struct {
		name    string
		answers []quorumAnswer // the last one is repeated
		want    error
	}{
		{"the new backend takes over", []quorumAnswer{handedOver, handedOver, led}, nil},
		{"it never does", []quorumAnswer{handedOver}, none},
		{"no switch is running", []quorumAnswer{{err: none, log: &switchstatus.Overview{}}, led}, none},
		{"no word of the log", []quorumAnswer{{err: none}, led}, none},
	} {
		synctest.Test(t, func(t *testing.T) {
			asked := 0
			got := awaitQuorum(t.Context(), func() quorumAnswer {
				asked++
				return tt.answers[min(asked, len(tt.answers))-1]
			})
			if !errors.Is(got.err, tt.want) {
				t.Errorf("%s: got %v, want %v", tt.name, got.err, tt.want)
			}
		})
	}
}

// unanswering is a client that finds no controller.
type unanswering struct{}

func (unanswering) Request(ctx context.Context, _ kmsg.Request) (kmsg.Response, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestSilentBrokerShortensTheSearchForALeader(t *testing.T) {
	views := map[int32]diagnosis.View{1: {Broker: 1}}
	for name, tt := range map[string]struct {
		evidence diagnosis.Evidence
		want     time.Duration
	}{
		"any broker is silent": {diagnosis.Evidence{Views: views, Unanswered: []int32{3}}, silenceWait + lastChance},
		"all have answered":    {diagnosis.Evidence{Views: views}, viewPatience + leaderWait},
		"none has answered":    {diagnosis.Evidence{Unanswered: []int32{1, 3}}, viewPatience + leaderWait},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			time.Sleep(viewPatience)
			q := askQuorum(t.Context(), besideSilence(unanswering{}, tt.evidence, began))
			if took := time.Since(began); q.err == nil || took != tt.want {
				t.Errorf("%s: got %v after %v, want an error after %v", name, q.err, took, tt.want)
			}
		})
	}
}
