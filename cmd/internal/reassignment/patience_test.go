package reassignment

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/protocol/adminrpc"
)

// wantEnd calls step once a second, for up to an hour, and checks when and why it ends the wait.
func wantEnd(t *testing.T, want string, step func(second int, now time.Time) (why string)) {
	t.Helper()
	got := "never"
	for second := range 3600 {
		if why := step(second, time.Unix(int64(second), 0)); why != "" {
			got = fmt.Sprint(second, " ", why)
			break
		}
	}
	if !strings.HasPrefix(got, want) {
		t.Errorf("got %s, want %s", got, want)
	}
}

func textOf(done bool, err error) string {
	switch {
	case err != nil:
		return err.Error()
	case done:
		return "done"
	}
	return ""
}

func TestOnlyChecksThatProgressAreAwaited(t *testing.T) {
	type left = adminrpc.Leftovers
	for want, at := range map[string]func(second int) left{
		"never":                         func(s int) left { return left{Index: 5, Unchecked: 1, Steps: s / 9} },
		"900 done":                      func(s int) left { return left{Index: 5, Unchecked: 100 - s/9} },
		"5 done":                        func(s int) left { return left{Index: uint64(s)} },
		"1 its checks of 1 partition":   func(s int) left { return left{Index: 5, Unchecked: 2, Steps: s, Failing: s % 2} },
		"15 its checks make no":         func(s int) left { return left{Index: uint64(s), Unchecked: 2} },
		"10 it is slow to apply":        func(s int) left { return left{Index: 5, Open: 1000 - s, Unchecked: s} },
		"10 it is slow to apply the mo": func(int) left { return left{Index: 4} },
	} {
		w := checkWatch{patience: 10 * time.Second, index: 5, movedAt: time.Unix(0, 0)}
		wantEnd(t, want, func(second int, now time.Time) string { return textOf(w.observe(now, at(second))) })
	}
}

func TestOnlyScrubsThatProgressAreAwaited(t *testing.T) {
	type state = adminrpc.Scrub
	for want, at := range map[string]func(second int) state{
		"never":                     func(s int) state { return state{BytesRead: int64(s / 60)} },
		"600 done":                  func(s int) state { return state{ReplicasRead: 2, Unrepaired: 10 - s/60, Done: s == 600} },
		"71 its check makes no":     func(int) state { return state{Unrepaired: 1} },
		"0 not all of its replicas": func(int) state { return state{ReplicasRead: 1, Done: true} },
		"0 the disk has failed":     func(int) state { return state{ReplicasRead: 2, Done: true, Error: "the disk has failed"} },
	} {
		s := &scrub{keys: make([]key, 2)}
		wantEnd(t, want, func(second int, now time.Time) string {
			err := s.observe(now, at(second), 10*time.Second)
			return textOf(s.ended(), err)
		})
	}
}

func TestOnlyMovesThatWillEndAreAwaited(t *testing.T) {
	for _, tt := range []struct {
		want string
		rate int64
		at   func(second int64) sample
	}{
		{"never", 0, func(s int64) sample { return sample{s / 60, 1000 - s/600} }},
		{"never", 0, func(s int64) sample { return sample{s, -1} }},
		{"never", 1 << 14, func(s int64) sample { return sample{s / 1000, 1000 - s/1000} }},
		{"71 no records are being copied", 0, func(s int64) sample { return sample{7, s} }},
		{"71 no records are being copied", 0, func(int64) sample { return sample{0, -1} }},
		{"87 no records are being copied", 1 << 20, func(int64) sample { return sample{7, 0} }},
		{"911 the new replicas do not catch up", 0, func(s int64) sample { return sample{s, 100 + s%50} }},
	} {
		var p pace
		wantEnd(t, tt.want, func(second int, now time.Time) string {
			problem, _ := p.observe(now, tt.at(int64(second)), 10*time.Second, tt.rate)
			return problem
		})
	}
}

// Broker 3 is down, and broker 4 is not in sync.
func TestAnyIntactReplicaWillDo(t *testing.T) {
	damage := func(state adminrpc.DamageState, topic string, unrepaired int) func(*scrub) {
		return func(s *scrub) {
			s.state.Damage, s.state.Unrepaired = []adminrpc.Damage{{Topic: topic, State: state}}, unrepaired
		}
	}
	intact, damaged, silent := func(*scrub) {}, damage(adminrpc.NoCopy, "t", 1), func(s *scrub) { s.err = errors.New("it does not answer") }
	for name, tt := range map[string]struct {
		outcomes []func(*scrub) // of brokers 1 and 2, as far as they are asked
		want     string
	}{
		"the first":              {[]func(*scrub){intact}, "<nil>"},
		"repaired":               {[]func(*scrub){damage(adminrpc.Repaired, "t", 0)}, "<nil>"},
		"damage elsewhere":       {[]func(*scrub){damage(adminrpc.NoCopy, "other", 1)}, "<nil>"},
		"more than is listed":    {[]func(*scrub){damage(adminrpc.NoCopy, "other", 2), intact}, "<nil>"},
		"the second":             {[]func(*scrub){silent, intact}, "<nil>"},
		"damaged, and no answer": {[]func(*scrub){damaged, silent}, "t-0: broker 1: its replica is damaged\nstart broker 5,"},
		"no answers":             {[]func(*scrub){silent, silent}, "t-0: broker 2: it does not answer\nstart the brokers that are down"},
	} {
		s := &snapshot{
			status{brokers: []adminclient.Broker{{ID: 1}, {ID: 2}, {ID: 3, Fenced: true}, {ID: 4}}},
			map[key]partition{{"t", 0}: {replicas: []int32{4, 3, 1, 2}, isr: []int32{3, 1, 2}}},
		}
		due := unchecked{{"t", 0}: nil}
		for i, outcome := range tt.outcomes {
			scrubs := due.assign(s)
			if len(scrubs) != 1 || int(scrubs[0].broker) != i+1 {
				t.Fatalf("%s: round %d has the scrubs %v", name, i+1, scrubs)
			}
			outcome(scrubs[0])
			due.note(scrubs[0])
		}
		if got := fmt.Sprint(due.err(drain{5})); len(due.assign(s)) > 0 || !strings.Contains(got, tt.want) {
			t.Errorf("%s: got %q, want %q and no further scrub", name, got, tt.want)
		}
	}
}

func TestNextStep(t *testing.T) {
	for want, c := range map[string]clearance{
		"to remove a drained node":                           {Broker: 4, Checked: true, AsideComplete: true},
		"set-aside data does not move":                       {Broker: 4, Checked: true, AsideComplete: true, Aside: make([]adminrpc.Aside, 1)},
		"before you erase broker 4, look for set-aside data": {Broker: 4, Checked: true},
		"run quorate cluster scrub before you era":           {Broker: 4},
	} {
		if got := (clearances{{Broker: 3, Checked: true, AsideComplete: true}, c}).nextStep(); !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
