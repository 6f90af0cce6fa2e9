package broker

import (
	"context"
	"time"
)

// sendClientsOn keeps clients from waiting on a broker that is lost, fenced, sidelined or stopping. It returns when ctx ends.
//
// Such a broker hangs up on every overdue request, whatever that waits for. When it loses the cluster, it also hangs up on
// all other clients, because it would never see its leaderships end.
func (b *Broker) sendClientsOn(ctx context.Context, stopping func() bool) {
	patience := b.cfg.Vitals.Patience()
	tick := time.NewTicker(patience / 8)
	defer tick.Stop()
	for was := false; ; {
		why, changed := b.vitals.Lost()
		lost := why != ""
		b.apis.SetLost(lost) // first, so that the interrupted requests get the new answers
		switch {
		case lost && !was:
			b.clients.HangUp()
		case lost || b.vitals.Replaced() || stopping():
			b.clients.HangUpOverdue(patience)
		}
		was = lost
		select {
		case <-changed:
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

func (b *Broker) isLost() bool {
	why, _ := b.vitals.Lost()
	return why != ""
}
