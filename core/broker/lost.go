package broker

import "context"

// sendClientsOn keeps clients away while this broker has lost the cluster.
func (b *Broker) sendClientsOn(ctx context.Context) error {
	for was := false; ; {
		why, changed := b.vitals.Lost()
		lost := why != ""
		b.apis.SetLost(lost)
		if lost && !was {
			b.clients.HangUp() // afterwards, so that the requests that it interrupts get the new answers
		}
		was = lost
		select {
		case <-changed:
		case <-ctx.Done():
			return nil
		}
	}
}

func (b *Broker) isLost() bool {
	why, _ := b.vitals.Lost()
	return why != ""
}
