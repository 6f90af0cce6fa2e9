package identity

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"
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
