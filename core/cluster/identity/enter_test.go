package identity

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/cluster/interbroker"
)

func TestRejoinIsCheckedBeforeTheClusterIsAsked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		stuck := errors.New("a mount point")
		e := &entry{witness: witnessOf(cardOf(1)), joinLog: slog.New(slog.DiscardHandler)}
		e.cfg.CanRejoin = func() error { return stuck }
		if err := e.join(ctx, ErrLogUnreadable); !errors.Is(err, stuck) || !errors.Is(err, ErrRefused) {
			t.Errorf("got %v, want a refusal because of %v", err, stuck)
		}
	})
}

func TestUnreadableLogIsTriedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		w := witnessOf(cardOf(1)) // it knows no address, so it finds no leader
		w.file.turn = make(chan struct{}, 1)
		w.cfg.BrokerID, w.cfg.Patience, w.cfg.Interbroker = 1, 3*time.Second, interbroker.DefaultConfig()
		e := &entry{witness: w, greeter: newGreeter(w, nil), dir: struct{ Directory }{}, joinLog: w.log, begun: time.Now()}
		defer e.greeter.close(ctx)
		err := e.join(ctx, ErrLogUnreadable)
		if again, ok := errors.AsType[*RestartError](err); !ok || again.Fault != nil {
			t.Fatalf("got %v, want a start without a fault", err)
		}
	})
}
