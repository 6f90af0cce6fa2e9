package backend

import (
	"errors"
	"io/fs"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/replication/loglet"
)

func TestPatienceEndsOnlyWithoutProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, patience := withPatience(t.Context(), time.Minute)
		broken := errors.New("broken")
		read := patience.salvager(func(g consensus.GroupID, sink loglet.Sink) error {
			switch g {
			case 1: // slow, but steady
				for range 10 {
					time.Sleep(50 * time.Second)
					if err := errors.Join(ctx.Err(), sink(1, nil)); err != nil {
						return err
					}
				}
				return nil
			case 2:
				time.Sleep(45 * time.Second)
				return broken
			}
			<-ctx.Done()
			return ctx.Err()
		})
		discard := func(uint32, []byte) error { return nil }
		if err := read(1, discard); err != nil {
			t.Fatalf("a log that makes progress: %v", err)
		}
		time.Sleep(time.Hour) // another backend's turn
		began := time.Now()
		if err := read(2, discard); !errors.Is(err, broken) {
			t.Fatalf("got %v, want %v", err, broken)
		}
		for _, g := range []consensus.GroupID{3, 4} {
			if err := read(g, discard); !errors.Is(err, errNoProgress) || isPassing(err) {
				t.Errorf("group %d: got %v, want it skipped", g, err)
			}
		}
		if waited := time.Since(began); waited != time.Minute {
			t.Errorf("three groups have taken %v, want one limit for all", waited)
		}
	})
}

func TestOnlyAnUnreadableFileKeepsLogsFromBeingSkipped(t *testing.T) {
	if !isPassing(&fs.PathError{Op: "open", Path: "groups", Err: fs.ErrPermission}) {
		t.Error("a log that this user may not read is skipped")
	}
	if isPassing(&host.ExitError{Code: consensus.ExitConfig, Err: fs.ErrPermission}) {
		t.Error("a plugin that may not be run is not skipped")
	}
}
