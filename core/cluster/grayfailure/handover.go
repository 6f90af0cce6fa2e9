package grayfailure

import (
	"cmp"
	"slices"
	"time"
)

// Leaders is the partition leaders of a broker. No method blocks.
type Leaders interface {
	// HoldAcks makes acks=1 wait for the followers in sync, or ends that.
	HoldAcks(hold bool)
	// AckedEarly reports whether a record was acknowledged ahead of the high watermark since the last call.
	AckedEarly() bool
	// Unreplicated counts the acknowledged records that a follower in sync may lack.
	Unreplicated() int64
}

// A handover lets the followers of an ill broker copy what it has acknowledged, before one of them replaces it. It is
// limited in time, because they may be unable to, and no controller may be there to replace the broker.
type handover struct {
	illness     Kind      // empty while there is no handover
	began, seen time.Time // when the illness first and last showed
	left        int64     // the unreplicated records
	progressed  time.Time // when their number last changed
	ackedEarly  time.Time
}

// review returns the fields HandingOver and AcksEarly of a Report.
func (h *handover) review(cfg Config, leaders Leaders, illness Kind, now time.Time) (unfinished, acksEarly bool) {
	if leaders.AckedEarly() {
		h.ackedEarly = now
	}
	switch {
	case illness == h.illness:
		h.seen = now
	case illness == KindStalled || h.illness == "" || now.Sub(h.seen) >= cfg.settle(): // the controller acts on older reports
		*h = handover{illness: illness, began: now, seen: now, ackedEarly: h.ackedEarly}
	}
	hold := h.illness != "" && now.Sub(h.began) < cfg.hung()-cfg.StallTimeout
	leaders.HoldAcks(hold)
	if !hold {
		return false, h.illness == "" && now.Sub(h.ackedEarly) < cfg.memory()
	}
	left := leaders.Unreplicated()
	if left != h.left {
		h.left, h.progressed = left, now
	}
	return left > 0 && now.Sub(h.progressed) < cfg.settle(), false
}

// foreseen returns the illness for which this broker may soon be sidelined while its followers can still copy from it, or "".
// Lost packets sideline no second broker.
func foreseen(self int32, stalled bool, last *Verdict, members []Member) Kind {
	taken := slices.ContainsFunc(members, func(m Member) bool { return m.Sidelined })
	switch f, _ := last.Ill(self); {
	case stalled:
		return KindStalled
	case f.Kind == KindLink || f.Kind == KindLossy && !taken:
		return f.Kind
	}
	return ""
}

// deferrals records since when each ill broker has been handing over. One that does not see its own illness never finishes.
type deferrals map[int32]time.Time

// limit ends the handovers in an unpublished verdict that have taken too long.
func (d *deferrals) limit(cfg Config, v *Verdict, now time.Time) {
	next := deferrals{}
	for n, f := range v.Findings {
		if f.HandingOver && f.Kind != KindFull { // a full broker could not set the rest aside
			next[f.Broker] = cmp.Or((*d)[f.Broker], now)
			v.Findings[n].HandingOver = now.Sub(next[f.Broker]) < cfg.hung()
		}
	}
	*d = next
}
