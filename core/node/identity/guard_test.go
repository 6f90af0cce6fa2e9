package identity

import (
	"context"
	"testing"

	"github.com/quorate/quorate/core/kafka/server"
)

type obliging struct{ server.Handler }

func (obliging) Begin(context.Context, *server.Session, *server.Request) server.Answer {
	return hangUp(nil)
}

func TestGuardRefusesOtherFoundings(t *testing.T) {
	g := guard{file: &file{}, broker: obliging{}}
	g.file.now.Store(&state{origin: origin{"a/b", "f-1"}})
	for client, served := range map[string]bool{
		"quorate":                       true,
		origin{"a/b", "f-1"}.clientID(): true,
		origin{"a/b", ""}.clientID():    true,
		origin{"a/b", "f-2"}.clientID(): false,
		origin{"", "f-1"}.clientID():    false,
	} {
		if _, err := g.Begin(t.Context(), nil, &server.Request{ClientID: client})(t.Context()); (err == nil) != served {
			t.Errorf("client id %q: got %v", client, err)
		}
	}
}
