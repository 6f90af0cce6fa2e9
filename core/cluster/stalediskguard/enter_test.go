package stalediskguard

import (
	"context"
	"errors"
	"log/slog"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"

	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/storage/disk/disktest"
)

func TestRejoinIsCheckedBeforeTheClusterIsAsked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		stuck := errors.New("a mount point")
		st := &startup{helloHandler: handlerOf(helloOf(1)), joinLog: slog.New(slog.DiscardHandler)}
		st.cfg.CanRejoin = func() error { return stuck }
		if err := st.join(ctx, ErrLogUnreadable); !errors.Is(err, stuck) || !errors.Is(err, ErrRefused) {
			t.Errorf("got %v, want a refusal because of %v", err, stuck)
		}
	})
}

func TestUnreadableLogIsTriedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		h := handlerOf(helloOf(1)) // it knows no address, so it finds no leader
		h.file.writeLock = make(chan struct{}, 1)
		h.cfg.BrokerID, h.cfg.Patience, h.cfg.Interbroker = 1, 3*time.Second, interbroker.DefaultConfig()
		st := &startup{helloHandler: h, greeter: newGreeter(h, nil), dir: struct{ Directory }{}, joinLog: h.log, begun: time.Now()}
		defer st.greeter.close(ctx)
		err := st.join(ctx, ErrLogUnreadable)
		if again, ok := errors.AsType[*RestartError](err); !ok || again.Fault != nil {
			t.Fatalf("got %v, want a start without a fault", err)
		}
	})
}

// nothingSurvives makes a power cut lose all that is not synced.
type nothingSurvives struct{}

func (nothingSurvives) IntN(int) int { return 0 }

// A save is killed at each step. The next process loses power as soon as peers can see its history.
func TestHistoryOfAKilledProcessIsDurableBeforePeersSeeIt(t *testing.T) {
	for steps, killed := 0, true; killed; steps++ {
		fsys := disktest.New()
		open := func() *file {
			f, err := openFile(fsys, "/data")
			if err != nil {
				t.Fatal(err)
			}
			return f
		}
		f := open()
		f.update(func(s *state) {
			*s = state{Node: 1, Replica: 1, Directory: uuid.New(), History: s.History.started("a", 0)}
		})
		if err := f.save(t.Context()); err != nil {
			t.Fatal(err)
		}
		f.update(func(s *state) { s.History = s.History.advanced(true) })
		fsys.Budget = steps
		killed = f.save(t.Context()) != nil
		fsys.Kill()

		powerCut := errors.New("power cut")
		cfg := Config{FS: fsys, DataDir: "/data", ListenEarly: func(context.Context, interbroker.Calls) (EarlyListener, error) { return nil, powerCut }}
		cfg.BrokerID, cfg.Interbroker = 1, interbroker.DefaultConfig()
		if _, err := Enter(t.Context(), cfg, nil, Local{Replica: 1}, slog.New(slog.DiscardHandler)); !errors.Is(err, powerCut) {
			t.Fatalf("got %v, want %v", err, powerCut)
		}
		shown := open().get().History
		fsys.Crash(nothingSurvives{})
		if left := open().get().History; !reflect.DeepEqual(left, shown) {
			t.Errorf("killed after %d steps: peers may have seen %+v, but the disk has %+v", steps, shown, left)
		}
	}
}

func TestWhichNodesAStartGreets(t *testing.T) {
	for name, tt := range map[string]struct {
		local  Local
		waited time.Duration
		want   []int32
	}{
		"a member":                    {Local{Replica: 1}, time.Minute, nil},
		"an empty node":               {Local{}, 0, []int32{20}},
		"an observer":                 {Local{Replica: 1, Observer: true}, 5 * time.Second, nil},
		"an observer without answers": {Local{Replica: 1, Observer: true}, time.Minute, []int32{10}},
	} {
		withRig(t, name, func(r *rig) {
			// Node 10 is configured, but no founder. Node 20 is a member without a leader that has sent a greeting.
			for node := range int32(10) {
				r.cfg.Peers[node+1] = "down:1"
			}
			h := handlerOf(helloOf(1))
			h.cfg = r.cfg
			h.learn(helloOf(20))
			st := &startup{helloHandler: h, greeter: &greeter{handler: h}, local: tt.local, begun: time.Now().Add(-tt.waited)}
			if got := slices.DeleteFunc(st.startupTargets(), func(node int32) bool { return node < 10 }); !slices.Equal(got, tt.want) {
				r.t.Errorf("got %v, want %v", got, tt.want)
			}
		})
	}
}
