package broker

import (
	"context"
	"log/slog"
	"strings"
	"testing"

	"github.com/quorate/quorate/core/cluster/controller"
	"github.com/quorate/quorate/core/kafka/server"
)

// TestStoppingIsNotReady checks that /readyz keeps clients away from a node that is handing over its partitions, which
// can take a while if the others are slow.
func TestStoppingIsNotReady(t *testing.T) {
	b, r := &Broker{}, controller.NewRegistration(controller.RegistrationConfig{}, nil, nil, nil, slog.New(slog.DiscardHandler))
	b.registration.Store(r)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_ = r.Leave(ctx) // nothing answers
	if err := b.registered(t.Context()); err == nil || !strings.Contains(err.Error(), "stopping") {
		t.Errorf("got %v, want an error that says the node is stopping", err)
	}
}

// An unfenced broker may still have to create the first user. Until it serves clients, its console answers with errors.
func TestNotReadyBeforeServing(t *testing.T) {
	b := &Broker{clients: new(server.Server)}
	b.registration.Store(new(controller.Registration)) // not fenced
	if err := b.registered(t.Context()); err == nil || !strings.Contains(err.Error(), "not accepting clients") {
		t.Errorf("got %v, want an error that says the broker is not accepting clients", err)
	}
}
