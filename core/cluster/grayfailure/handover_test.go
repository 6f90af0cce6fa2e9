package grayfailure

import (
	"testing"
	"time"
)

// backlog is leaders whose followers copy some records at each tick.
type backlog struct {
	records, copied int64
	held            bool
}

func (b *backlog) HoldAcks(hold bool) { b.held = hold }

func (b *backlog) AckedEarly() bool { return b.records > 0 }

func (b *backlog) Unreplicated() int64 {
	defer func() { b.records -= b.copied }()
	return b.records
}

func TestHandoverEnds(t *testing.T) {
	for name, tt := range map[string]struct {
		backlog
		want time.Duration
	}{
		"nothing to copy": {backlog{}, 0},
		"copied":          {backlog{records: 20, copied: 1}, 5 * time.Second},
		"no progress":     {backlog{records: 20}, 3 * time.Second},
		"too much":        {backlog{records: 1000, copied: 1}, 10 * time.Second},
	} {
		cfg, h, began := DefaultConfig(), handover{}, time.Now()
		var took time.Duration
		for ; ; took += cfg.tick() {
			unfinished, _ := h.review(cfg, &tt.backlog, KindStalled, began.Add(took))
			if !unfinished {
				break
			}
		}
		h.review(cfg, &tt.backlog, KindStalled, began.Add(time.Minute))
		if took != tt.want || tt.held {
			t.Errorf("%s: took %v, want %v; held after a minute: %t", name, took, tt.want, tt.held)
		}
	}
}

func TestBrokerWithBadLinksHandsOverFirst(t *testing.T) {
	for name, fault := range map[string]func(scene){
		"lost packets": func(s scene) { s.set(Link{State: Lossy, Late: lossyLate}, ids(1, 2), 3) },
		"one link":     func(s scene) { s.set(Link{State: Unreachable, For: 4 * time.Second}, ids(2), 3) },
	} {
		cfg, s, h, now := DefaultConfig(), newScene(3), handover{}, time.Now()
		own, leaders := s[2].Report, &backlog{records: 1, copied: 1}
		own.HandingOver, own.AcksEarly = h.review(cfg, leaders, "", now)
		fault(s)
		for tick, want := range []bool{true, true, false} { // unaware, copying, done
			v := Assess(cfg, s)
			if f, ill := v.Ill(3); !ill || f.HandingOver != want || leaders.held != (tick > 0) {
				t.Errorf("%s, tick %d: got %+v, and held is %t", name, tick, f, leaders.held)
			}
			own.HandingOver, own.AcksEarly = h.review(cfg, leaders, foreseen(3, false, v, s), now)
		}
	}
}

func TestUnawareBrokerIsNotAwaitedIndefinitely(t *testing.T) {
	cfg, d, began := DefaultConfig(), deferrals{}, time.Now()
	for _, after := range []time.Duration{0, cfg.hung() - 1, cfg.hung(), time.Hour} {
		v := &Verdict{Findings: []Finding{{Broker: 3, HandingOver: true}}}
		d.limit(cfg, v, began.Add(after))
		if got := v.Findings[0].HandingOver; got != (after < cfg.hung()) {
			t.Errorf("after %v: got %t", after, got)
		}
	}
}
