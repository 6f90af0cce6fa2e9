package backendswitch

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
)

var (
	errObserver  = fmt.Errorf("%w: this node has no replica of the metadata log", consensus.ErrUnavailable)
	errSwitching = fmt.Errorf("%w: the consensus backend is being switched; try again when that is over", consensus.ErrConfigPending)
)

// Describe implements consensus.Client.
func (l *Log) Describe() consensus.Description {
	if k, _ := l.current.Get(); k != nil {
		return k.Describe()
	}
	return consensus.Description{}
}

// Health implements consensus.Client.
func (l *Log) Health() consensus.Health {
	if k, _ := l.current.Get(); k != nil {
		return k.Health()
	}
	return consensus.Health{State: "stopped"}
}

// LeaderFor implements consensus.Client. There is no leader between a hand-over and begin.
func (l *Log) LeaderFor(g consensus.GroupID) (consensus.Leadership, <-chan struct{}) {
	_, changed := l.leadership.Get()
	img, _ := l.image.Get()
	k, _ := l.current.Get()
	if k == nil {
		return consensus.Leadership{}, changed
	}
	lead, _ := k.LeaderFor(g)
	return l.shown(lead, k, img), changed
}

// Propose implements consensus.Client.
func (l *Log) Propose(ctx context.Context, p consensus.Proposal) consensus.Result {
	k, _ := l.current.Get()
	if k == nil || l.sealed(k) || l.halted.Load() {
		return consensus.Result{Outcome: consensus.Rejected, Err: consensus.ErrNotLeader}
	}
	return k.Propose(ctx, p)
}

// Subscribe implements consensus.Client, for the Loader whose images reach OnImage. That Loader ends its
// subscription at a hand-over, and its next one waits for the new log.
func (l *Log) Subscribe(ctx context.Context, g consensus.GroupID, from uint64, handle func(consensus.Batch) error) error {
	for {
		k, replaced := l.current.Get()
		if k == nil || l.sealed(k) {
			select {
			case <-replaced:
				continue
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		var refused error
		reading, stop := until(ctx, replaced)
		err := k.Subscribe(reading, g, from, func(b consensus.Batch) error {
			from += uint64(len(b.Entries))
			refused = handle(b)
			return refused
		})
		stop()
		if refused != nil { // err may only say that the log was replaced while handle ran
			return refused
		}
		if now, _ := l.current.Get(); now == k || ctx.Err() != nil {
			return err
		}
	}
}

// until returns a context that also ends when done is closed.
func until(ctx context.Context, done <-chan struct{}) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		select {
		case <-done:
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}

// ReadIndex implements consensus.Client. An old log knows nothing of the writes after its hand-over, so its
// answer counts only once the entries up to that index have shown that there is none.
func (l *Log) ReadIndex(ctx context.Context, g consensus.GroupID) (index, term uint64, err error) {
	var asked *link
	for {
		img, newer := l.image.Get()
		k, replaced := l.current.Get()
		switch {
		case k == nil:
			return 0, 0, errObserver
		case l.halted.Load():
			return 0, 0, consensus.ErrNotLeader
		case img.Switch.Sealed(k.Number):
		case k != asked:
			if index, term, err = k.ReadIndex(ctx, g); err != nil {
				return 0, 0, err
			}
			asked = k
			continue
		case img.Index >= index:
			return index, term, nil
		}
		select {
		case <-newer:
		case <-replaced:
		case <-ctx.Done():
			return 0, 0, fmt.Errorf("%w: %w", consensus.ErrTimeout, ctx.Err())
		}
	}
}

// SaveSnapshot implements consensus.Client.
func (l *Log) SaveSnapshot(ctx context.Context, g consensus.GroupID, m consensus.SnapshotMeta, r io.Reader) error {
	if k, _ := l.current.Get(); k != nil {
		return k.SaveSnapshot(ctx, g, m, r)
	}
	return errObserver
}

// Snapshot implements consensus.Client. It stops waiting for the origin of a log that is replaced meanwhile, because
// that log may never deliver again.
func (l *Log) Snapshot(ctx context.Context, g consensus.GroupID) (consensus.SnapshotMeta, io.ReadCloser, error) {
	for {
		k, replaced := l.current.Get()
		if k == nil {
			return consensus.SnapshotMeta{}, nil, errObserver
		}
		if k.origin.Load() != nil {
			return k.Snapshot(ctx, g)
		}
		reading, stop := until(ctx, replaced)
		_, err := k.locate(reading, nil)
		stop()
		if err != nil && !closed(replaced) {
			return consensus.SnapshotMeta{}, nil, err
		}
	}
}

// SnapshotWanted implements consensus.Client.
func (l *Log) SnapshotWanted(g consensus.GroupID) (wanted uint64, changed <-chan struct{}) {
	_, changed = l.snapshotWanted.Get()
	if k, _ := l.current.Get(); k != nil {
		wanted, _ = k.SnapshotWanted(g)
	}
	return wanted, changed
}

// Members implements consensus.Client.
func (l *Log) Members(ctx context.Context, g consensus.GroupID) (consensus.Membership, error) {
	if k, _ := l.current.Get(); k != nil {
		return k.Members(ctx, g)
	}
	return consensus.Membership{}, errObserver
}

// Status implements consensus.Client.
func (l *Log) Status(ctx context.Context, g consensus.GroupID) (consensus.Status, error) {
	k, _ := l.current.Get()
	if k == nil {
		return consensus.Status{}, errObserver
	}
	s, err := k.Status(ctx, g)
	img, _ := l.image.Get()
	s.Leadership = l.shown(s.Leadership, k, img)
	return s, err
}

// ChangeMembers implements consensus.Client. It returns ErrConfigPending from the first step of a switch until
// begin, because the new log would not have the change.
func (l *Log) ChangeMembers(ctx context.Context, g consensus.GroupID, expectConfigIndex uint64, changes []consensus.Change) (consensus.Membership, error) {
	l.changing.Add(1) // before the check: a switch that starts after it waits for this call
	defer l.changing.Add(-1)
	img, _ := l.image.Get()
	if img.Switch.Step == metadata.Prepared || img.Switch.Frozen() {
		return consensus.Membership{}, errSwitching
	}
	k, _ := l.current.Get()
	if k == nil || l.halted.Load() {
		return consensus.Membership{}, consensus.ErrNotLeader
	}
	// A new leader may not have applied its predecessor's steps yet.
	if lead, _ := k.LeaderFor(g); lead.Role == consensus.Leader || img.Index < lead.ReadyIndex {
		return consensus.Membership{}, fmt.Errorf("%w: the leader is still applying the log", consensus.ErrConfigPending)
	}
	members, err := k.ChangeMembers(ctx, g, expectConfigIndex, changes)
	return members, k.explainChange(err, changes)
}

// TransferLeadership implements consensus.Client.
func (l *Log) TransferLeadership(ctx context.Context, g consensus.GroupID, to uint64) error {
	k, _ := l.current.Get()
	if k == nil || l.sealed(k) {
		return consensus.ErrNotLeader
	}
	return k.explainTransfer(k.TransferLeadership(ctx, g, to))
}

// Metrics implements consensus.Client, for the current backend.
func (l *Log) Metrics(ctx context.Context) ([]consensus.Metric, error) {
	if k, _ := l.current.Get(); k != nil {
		return k.Metrics(ctx)
	}
	return nil, consensus.ErrUnsupported
}

// ReloadPeerTLS implements consensus.Client, for every running backend.
func (l *Log) ReloadPeerTLS(ctx context.Context, tls consensus.PeerTLS) error {
	var errs []error
	for _, r := range l.Running() {
		errs = append(errs, r.Client.ReloadPeerTLS(ctx, tls))
	}
	return errors.Join(errs...)
}
