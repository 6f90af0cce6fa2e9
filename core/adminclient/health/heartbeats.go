package health

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient/diagnosis"
	"github.com/quorate/quorate/core/sleep"
)

// heartbeatPause is the interval between requests while a broker's next heartbeat is awaited.
const heartbeatPause = 100 * time.Millisecond

// poll returns a broker's view, and the registered brokers that it knows.
type poll func(ctx context.Context, broker int32) (diagnosis.View, []kmsg.DescribeClusterResponseBroker, error)

func (d direct) poll(ctx context.Context, broker int32) (diagnosis.View, []kmsg.DescribeClusterResponseBroker, error) {
	if d[broker] == nil {
		return diagnosis.View{}, nil, fmt.Errorf("broker %d is not registered", broker)
	}
	view, err := diagnosis.Describe.Do(ctx, d.broker(broker), struct{}{})
	if err != nil {
		return view, nil, err
	}
	cluster, err := askCluster(ctx, d.broker(broker))
	if err != nil {
		return view, nil, err
	}
	return view, cluster.Brokers, nil
}

// awaitHeartbeats returns the brokers that did not answer, and have sent no heartbeat since began. That tells a broker
// which has just died, and still looks well in the metadata, from one that only this client cannot reach.
//
// It asks the controller that the metadata names, unless a view in e shows the leader. That view is missing if the
// client's link is slow.
//
// It renews the controller's view in e, so that the metadata which is read next is no older than the heartbeats.
func awaitHeartbeats(ctx context.Context, e diagnosis.Evidence, controller int32, began time.Time, ask poll) (unheard []int32) {
	unheard = slices.Clone(e.Unanswered)
	if leader, led := e.Leader(); led {
		controller = leader
	}
	if controller < 0 || len(unheard) == 0 {
		return unheard
	}
	waiting, cancel := patiently(ctx, silenceWait-time.Since(began))
	defer cancel()
	asking := waiting
	if !e.IsSilent(controller) { // it is not known to hang, and may only be far away
		asking, cancel = patiently(ctx, leaderWait)
		defer cancel()
	}
	for {
		elapsed := time.Since(began) // before the request, so that its delay makes no heartbeat look newer
		view, brokers, err := ask(asking, controller)
		if declined(err) {
			return nil // this client cannot find out
		}
		if err != nil || view.Broker != controller || !view.Leads {
			return unheard
		}
		e.Views[controller] = view
		unheard = slices.DeleteFunc(unheard, func(id int32) bool {
			age, sent := view.HeartbeatAges[id]
			return sent && age < elapsed
		})
		looksWell := func(b kmsg.DescribeClusterResponseBroker) bool {
			return !b.IsFenced && slices.Contains(unheard, b.NodeID)
		}
		if !slices.ContainsFunc(brokers, looksWell) {
			return unheard
		}
		if !sleep.For(waiting, heartbeatPause) {
			return unheard
		}
	}
}
