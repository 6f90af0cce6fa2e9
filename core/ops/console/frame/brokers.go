package frame

import (
	"context"
	"slices"

	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/adminclient/diagnosis"
	"github.com/quorate/quorate/core/adminclient/health"
	"github.com/quorate/quorate/core/kafka/server"
)

// Health returns the part that applies the rules of 'quorate cluster health'. into stays empty if that fails.
func (r *Request) Health(into *health.Report) Part {
	return Part{What: "Health", Ask: func(ctx context.Context) (err error) {
		*into, err = health.Check(ctx, r.Kafka, server.DelegatedEndpoint)
		return err
	}}
}

// BrokerState is a broker's state in a word or two, with the class of its badge.
type BrokerState struct {
	Tone, Text string
	// Silent is set unless the broker is known to run. What the metadata says about its replicas may then be old.
	Silent bool
}

// StateOf returns a broker's state for every page. The metadata alone cannot tell: a fenced broker may run, and without
// a majority a dead one is never fenced.
func (r *Request) StateOf(b adminclient.Broker, report health.Report) BrokerState {
	words := map[diagnosis.Kind]string{
		diagnosis.Disk: "disk hangs", diagnosis.Isolated: "cut off", diagnosis.Blocked: "port blocked", diagnosis.Down: "down",
		diagnosis.Stuck: "stuck", diagnosis.Sidelined: "sidelined", diagnosis.Full: "disk full", diagnosis.Store: "store fails",
	}
	unanswered := slices.Contains(report.Unanswered, b.ID)
	for _, c := range report.Causes {
		if c.Node == b.ID && words[c.Kind] != "" {
			return BrokerState{"bad", words[c.Kind], unanswered || c.Kind == diagnosis.Down}
		}
	}
	switch {
	case b.Fenced && slices.Contains(report.Running, b.ID):
		return BrokerState{"warn", "fenced", false}
	case b.Fenced:
		return BrokerState{"bad", "down", true}
	case unanswered:
		return BrokerState{"bad", "no answer", true}
	case len(report.Findings) == 0 && b.ID != r.Node():
		return BrokerState{"warn", "not known", true}
	}
	return BrokerState{"ok", "up", false}
}

// StatesOfSilent returns the states of brokers that have just failed to answer a page. A page that needs the health for
// nothing else thus checks it only in an outage.
func (r *Request) StatesOfSilent(ctx context.Context, ids []int32) map[int32]BrokerState {
	if len(ids) == 0 {
		return nil
	}
	var brokers []adminclient.Broker
	var report health.Report
	r.Gather(ctx, r.Health(&report), Part{What: "Brokers", Ask: func(ctx context.Context) (err error) {
		brokers, _, err = adminclient.RegisteredBrokers(ctx, r.Local())
		return err
	}})
	states := map[int32]BrokerState{}
	for _, id := range ids {
		fenced := slices.ContainsFunc(brokers, func(b adminclient.Broker) bool { return b.ID == id && b.Fenced })
		states[id] = r.StateOf(adminclient.Broker{ID: id, Fenced: fenced}, report)
		if states[id].Tone == "ok" { // it has answered only the later question
			states[id] = BrokerState{"bad", "no answer", true}
		}
	}
	return states
}
