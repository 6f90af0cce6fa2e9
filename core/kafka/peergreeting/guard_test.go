package peergreeting

import (
	"context"
	"errors"
	"testing"

	"github.com/quorate/quorate/core/kafka/server"
)

type obliging struct{ server.Handler }

func (obliging) Begin(context.Context, *server.Session, *server.Request) server.Answer {
	return hangUp(nil)
}

func TestGuardHangsUpOnRefusedClients(t *testing.T) {
	verdicts := map[string]error{"friend": nil, "stranger": errors.New("refused")}
	g := Guard(obliging{}, nil, func(id string) error { return verdicts[id] })
	for id, want := range verdicts {
		if _, err := g.Begin(t.Context(), nil, &server.Request{ClientID: id})(t.Context()); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", id, err, want)
		}
	}
}
