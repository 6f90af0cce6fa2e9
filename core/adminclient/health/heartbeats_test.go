package health

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient/diagnosis"
	"github.com/quorate/quorate/protocol/adminrpc"
)

// Broker 3 has not answered, and broker 1 is the controller.
func TestSilentBrokerNeedsANewHeartbeat(t *testing.T) {
	const never = time.Hour
	for _, tt := range []struct {
		name         string
		beat, fenced time.Duration // since the start: when broker 3 sends its only heartbeat, and when it is fenced
		change       func(*diagnosis.View)
		late         bool // the controller's first view has not arrived
		err          error
		unheard      bool
		takes        time.Duration
	}{
		{name: "only the client cannot reach it", beat: 150 * time.Millisecond, fenced: never, takes: 2 * heartbeatPause},
		{name: "it has just died", beat: -time.Millisecond, fenced: never, unheard: true, takes: silenceWait},
		{name: "it is fenced meanwhile", beat: -time.Millisecond, fenced: time.Second, unheard: true, takes: time.Second},
		{name: "it was fenced before", beat: -time.Minute, unheard: true},
		{name: "a new controller has never heard it", beat: never, fenced: never, unheard: true, takes: silenceWait},
		{name: "no broker leads", fenced: never, change: func(v *diagnosis.View) { v.Leads = false }, unheard: true},
		{name: "the controller fails", fenced: never, err: errors.New("EOF"), unheard: true},
		{name: "the client's link is slow", beat: 150 * time.Millisecond, fenced: never, late: true, takes: 2 * heartbeatPause},
		{name: "it has just died, and the link is slow", beat: -time.Millisecond, fenced: never, late: true, unheard: true, takes: silenceWait},
		{name: "the controller has just died too", fenced: never, late: true, err: errors.New("EOF"), unheard: true},
		{name: "a broker without views", fenced: never, late: true, err: adminrpc.ErrUnsupported},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			look := func() diagnosis.View {
				v := diagnosis.View{Broker: 1, Leads: true, Index: uint64(time.Since(began)), HeartbeatAges: map[int32]time.Duration{}}
				if age := time.Since(began) - tt.beat; age >= 0 {
					v.HeartbeatAges[3] = age
				}
				if tt.change != nil {
					tt.change(&v)
				}
				return v
			}
			e := diagnosis.Evidence{Views: map[int32]diagnosis.View{1: look()}, Unanswered: []int32{3}}
			if tt.late {
				clear(e.Views)
			}
			got := awaitHeartbeats(t.Context(), e, 1, began, func(context.Context, int32) (diagnosis.View, []kmsg.DescribeClusterResponseBroker, error) {
				return look(), []kmsg.DescribeClusterResponseBroker{{NodeID: 1}, {NodeID: 3, IsFenced: time.Since(began) >= tt.fenced}}, tt.err
			})
			if slices.Contains(got, 3) != tt.unheard || time.Since(began) != tt.takes {
				t.Errorf("%s: got %v after %v", tt.name, got, time.Since(began))
			}
			if !tt.unheard && e.Views[1].Index != look().Index {
				t.Errorf("%s: the controller's view is older than the heartbeat", tt.name)
			}
		})
	}
}
