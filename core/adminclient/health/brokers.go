package health

import (
	"context"
	"errors"
	"maps"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/adminclient/diagnosis"
	"github.com/quorate/quorate/protocol/adminrpc"
)

const (
	// viewPatience is how long the brokers have for their views.
	viewPatience = 2 * time.Second
	// silenceWait is how long a whole check waits for a broker that gives no view, or for its next heartbeat. Kafka's
	// interval between heartbeats is 2 s.
	silenceWait = 3500 * time.Millisecond
	// lastChance is left after that to ask for the leader of the metadata log.
	lastChance = 500 * time.Millisecond
)

// Relay returns the address at which a client reaches a broker through another one.
type Relay func(broker int32) (host string, port int32)

// direct holds a client for each registered broker. An ordinary client knows only the brokers that the one it has asked
// takes for alive, and that one may be the broker at fault.
type direct map[int32]*kgo.Client

func connectEach(like *kgo.Client, brokers []kmsg.DescribeClusterResponseBroker, relay Relay) (direct, error) {
	all := direct{}
	for _, b := range brokers {
		if relay != nil {
			b.Host, b.Port = relay(b.NodeID)
		}
		seed := kgo.SeedBrokers(net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))))
		client, err := kgo.NewClient(append(append([]kgo.Opt{}, like.Opts()...), seed, kgo.DisableClientMetrics())...)
		if err != nil {
			all.close()
			return nil, err
		}
		all[b.NodeID] = client
	}
	return all, nil
}

func (d direct) close() {
	for _, client := range d {
		client.Close()
	}
}

func (d direct) broker(id int32) kmsg.Requestor { return d[id].SeedBrokers()[0] }

// views asks all brokers at once.
func (d direct) views(ctx context.Context, relayed bool) diagnosis.Evidence {
	ctx, cancel := patiently(ctx, viewPatience)
	defer cancel()
	e := diagnosis.Evidence{Views: map[int32]diagnosis.View{}, Relayed: relayed}
	var mu sync.Mutex
	var asked sync.WaitGroup
	for id := range d {
		asked.Go(func() {
			view, err := diagnosis.Describe.Do(ctx, d.broker(id), struct{}{})
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err == nil && view.Broker == id:
				e.Views[id] = view
			case !declined(err): // also if another broker has taken over its address
				e.Unanswered = append(e.Unanswered, id)
				if !relayed && clienterror.IsHangUp(err) {
					e.HungUp = append(e.HungUp, id)
				}
			}
		})
	}
	asked.Wait()
	return e
}

// renewLeaderless asks again for the views in e if none shows a leader while a broker is silent. That broker may have led,
// and the others may have replaced it during the wait for its view.
func (d direct) renewLeaderless(ctx context.Context, e diagnosis.Evidence) {
	if _, led := e.Leader(); led || len(e.Unanswered) == 0 {
		return
	}
	answering := direct{}
	for id := range e.Views {
		answering[id] = d[id]
	}
	maps.Copy(e.Views, answering.views(ctx, e.Relayed).Views)
}

// until gives up on requests at a deadline.
type until struct {
	kmsg.Requestor
	deadline time.Time
}

func (u until) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	ctx, cancel := context.WithDeadline(ctx, u.deadline)
	defer cancel()
	return u.Requestor.Request(ctx, req)
}

// sharedAddresses returns the addresses that several serving brokers give to this client.
func sharedAddresses(brokers []kmsg.DescribeClusterResponseBroker) []diagnosis.Shared {
	var all []diagnosis.Advertised
	for _, b := range brokers {
		if !b.IsFenced {
			all = append(all, diagnosis.Advertised{Broker: b.NodeID, Host: b.Host, Port: b.Port})
		}
	}
	return diagnosis.FindShared(all)
}

// declined reports whether a broker has answered, but does not offer a call or does not let this client make it.
func declined(err error) bool {
	_, refused := errors.AsType[*kerr.Error](err)
	return refused || errors.Is(err, adminrpc.ErrUnsupported)
}

// dropForeignViews counts a fenced broker as silent if another cluster answers at its address. A copy of a cluster has
// the addresses of the original's brokers, and would otherwise report the original's health.
func dropForeignViews(e *diagnosis.Evidence, brokers []kmsg.DescribeClusterResponseBroker) {
	ours := map[string]bool{}
	for _, b := range brokers {
		if cluster := e.Views[b.NodeID].Cluster; cluster != "" && !b.IsFenced {
			ours[cluster] = true
		}
	}
	for _, b := range brokers {
		if cluster := e.Views[b.NodeID].Cluster; cluster != "" && len(ours) > 0 && !ours[cluster] {
			delete(e.Views, b.NodeID)
			e.Unanswered = append(e.Unanswered, b.NodeID)
		}
	}
}

// patiently limits a step, so that a broker that hangs leaves at least half of the remaining time to the next steps.
func patiently(ctx context.Context, patience time.Duration) (context.Context, context.CancelFunc) {
	if deadline, ok := ctx.Deadline(); ok {
		patience = min(patience, time.Until(deadline)/2)
	}
	return context.WithTimeout(ctx, patience)
}
