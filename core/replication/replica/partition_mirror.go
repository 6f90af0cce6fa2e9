package replica

import (
	"context"

	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/minfreespace"
	"github.com/quorate/quorate/protocol"
)

// AppendCopy writes valid batches from a mirror's source, as the leader in epoch. They keep their offsets, which must continue
// the log without a gap, and their timestamps. The topic's limits do not apply. The errors are those of Append with acks=all.
func (p *Partition) AppendCopy(epoch int32, batches []byte) (Appended, error) {
	l, err := p.copying(epoch)
	if err != nil {
		return Appended{}, err
	}
	if broker, ok := p.fullReplica(l, minfreespace.Full); ok { // first, because it may be why the ISR is too small
		return Appended{}, p.refuseAsFull(broker)
	}
	if err := l.via.Admit(l, AcksAll); err != nil {
		return Appended{}, err
	}
	admit := func(batches []byte) error { return p.admitBytes(l, len(batches), minfreespace.Full) }
	a, err := l.via.Append(l, batches, log.AppendOptions{Copied: true, Admit: admit})
	return appended(a, l.epoch), err
}

// FollowStart is DeleteRecords for the mirror, which also applies it to compacted topics.
func (p *Partition) FollowStart(ctx context.Context, epoch int32, offset int64) error {
	l, err := p.copying(epoch)
	if err != nil {
		return err
	}
	return p.raiseStart(ctx, l, min(offset, p.highWatermark.Load()))
}

// Compacted tells a backup how far compaction has changed the log of the leader in epoch.
func (p *Partition) Compacted(epoch int32) (log.Compacted, error) {
	if _, err := p.leading(epoch); err != nil {
		return log.Compacted{}, err
	}
	return p.log.Compacted()
}

// copying returns the leadership if a mirror may write in epoch.
func (p *Partition) copying(epoch int32) (*leadership, error) {
	l, err := p.leading(epoch)
	if err == nil && !l.mirrored {
		return nil, p.notLeader()
	}
	return l, err
}

// refuseOnMirror answers an append to a mirrored partition. A transaction that has tried to write there must still end, so its
// marker is acknowledged, but not stored.
func (p *Partition) refuseOnMirror(l *leadership, opts AppendOptions) (Appended, error) {
	if opts.Internal {
		return Appended{Last: -1, LeaderEpoch: l.epoch}, nil
	}
	return Appended{}, p.readOnly()
}

// endsTransaction reports whether an append may be the marker of a transaction with records here. A mirror has those only
// if a restore has undone its promotion.
func (p *Partition) endsTransaction(opts AppendOptions) bool {
	return opts.Internal && len(p.log.Producers()) > 0
}

// readOnly has a code that clients do not retry.
func (p *Partition) readOnly() error {
	img := p.host.images.Current()
	if t, ok := img.Topic(p.topic); ok && img.IsRestoring(t.ID) {
		return protocol.Errorf(protocol.PolicyViolation, "topic %s is read-only until 'quorate backup restore' has finished; repeat that command if it was interrupted", p.topic)
	}
	return protocol.Errorf(protocol.PolicyViolation, "topic %s is a read-only mirror; 'quorate mirror promote %[1]s' makes it writable", p.topic)
}
