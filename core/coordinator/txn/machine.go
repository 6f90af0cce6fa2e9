package txn

import (
	"context"
	"encoding/binary"
	"fmt"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/logratelimit"
	"github.com/quorate/quorate/core/coordinator"
)

// machine holds the transactional ids of one partition of __transaction_state.
type machine struct {
	exhausted func(id string) bool // see lacksRoom; may be nil

	cfg     Config
	timers  *coordinator.Timers
	finish  func(context.Context, decision) // writes markers, then records completion; does not block
	log     *slog.Logger
	quiet   logratelimit.Limiter
	metrics *metrics

	ids    map[string]*producer
	expiry *coordinator.Timer
	hold   *hold // nil unless a backup is making its cut

	// serving is canceled when the leadership ends, which stops marker delivery.
	serving context.Context
	stop    context.CancelFunc
}

// producer is the state of a transactional id.
type producer struct {
	transaction
	// due fires when the coordinator must act on its own: abort a transaction that takes
	// too long, or write the markers of a decision.
	due *coordinator.Timer
	// free is closed when the ending transaction completes or leadership is lost. It is nil if no
	// request is waiting.
	free chan struct{}
}

func newMachine(cfg Config, timers *coordinator.Timers, finish func(context.Context, decision), log *slog.Logger, ms *metrics) *machine {
	m := &machine{cfg: cfg, timers: timers, finish: finish, log: log, metrics: ms, ids: map[string]*producer{}, stop: func() {}}
	m.expiry = timers.New("", m.expire)
	return m
}

// Start implements coordinator.Machine. Replay has already set the timers of unfinished decisions.
func (m *machine) Start(t *coordinator.Turn) {
	m.serving, m.stop = context.WithCancel(context.Background())
	m.expiry.Set(t.Now.Add(m.cfg.IDExpirationInterval))
}

// Stop implements coordinator.Machine.
func (m *machine) Stop(error) {
	m.stop()
	m.endHold()
	for _, p := range m.ids {
		p.release()
	}
}

// Replay applies a record from the partition. What the coordinator has to do next follows from the
// transaction's state, whether it was decided here or by a predecessor.
func (m *machine) Replay(key, value []byte) error {
	if len(key) < 2 {
		return fmt.Errorf("replay: a key of %d bytes has no version", len(key))
	}
	if version := binary.BigEndian.Uint16(key); version != keyVersion {
		m.log.Debug("skipped a record of an unknown kind", "key_version", version)
		return nil
	}
	var k kmsg.TxnMetadataKey
	if err := k.ReadFrom(key); err != nil {
		return fmt.Errorf("replay transactional id: key: %w", err)
	}
	p := m.ids[k.TransactionalID]
	if value == nil {
		if p != nil {
			p.due.Stop()
			p.release()
			delete(m.ids, k.TransactionalID)
		}
		return nil
	}
	x, err := transactionOf(value)
	if err != nil {
		return fmt.Errorf("replay transactional id %q: %w", k.TransactionalID, err)
	}
	if p == nil {
		id := k.TransactionalID
		p = &producer{due: m.timers.New(id, func(t *coordinator.Turn) { m.proceed(t, id) })}
		m.ids[id] = p
	}
	continues := p.state == ongoing && x.state == ongoing && p.started.Equal(x.started)
	p.transaction = x
	switch {
	case continues: // its timer is running
	case x.state == ongoing:
		p.due.Set(m.deadline(x))
	case x.decided():
		p.due.Set(time.Time{}) // immediately
	default:
		p.due.Stop()
		p.release()
	}
	return nil
}

// deadline returns when a transaction times out. It is on the monotonic clock, so a step of the wall clock neither aborts
// the transaction nor keeps it open.
func (m *machine) deadline(x transaction) time.Time {
	elapsed := max(0, m.cfg.Shard.Clock.Reached().Sub(x.started))
	return time.Now().Add(x.timeout - elapsed)
}

// release wakes the requests waiting for the transaction to end.
func (p *producer) release() {
	if p.free != nil {
		close(p.free)
		p.free = nil
	}
}

// proceed takes a transaction's next step when its timer fires.
func (m *machine) proceed(t *coordinator.Turn, id string) {
	p := m.ids[id]
	switch {
	case p == nil:
	case p.decided():
		m.writeMarkers(t, id, p)
	case p.state == ongoing:
		m.log.Info("aborting a transaction that has timed out", "transactional_id", id, "producer_id", p.producerID, "timeout", p.timeout)
		t.Write(key(id), p.decide(t.Date, false).bump().valueOf())
		t.OnApplied(func(err error) {
			if err != nil {
				p.due.Set(time.Now().Add(m.cfg.RetryBackoff))
				return
			}
			m.metrics.timeout.Inc()
		})
	}
}

// writeMarkers starts writing the markers once the decision is committed. Until then, a
// failover could undo the decision.
func (m *machine) writeMarkers(t *coordinator.Turn, id string, p *producer) {
	d := decision{
		id: id, producerID: p.producerID, epoch: p.epoch, bumped: p.bumped, at: p.updated,
		commit: p.commits(), coordinatorEpoch: t.LeaderEpoch, partitions: sorted(p.partitions),
	}
	t.OnCommitted(func(err error) {
		if err != nil { // the commit is slow, or the leadership is over
			p.due.Set(time.Now().Add(m.cfg.RetryBackoff))
			return
		}
		m.finish(m.serving, d)
	})
}

// complete records the end of a transaction whose markers are written.
func (m *machine) complete(t *coordinator.Turn, d decision, r coordinator.Reply[struct{}]) {
	// After a change of leader, the same producer epoch may have decided another transaction.
	if p := m.ids[d.id]; p != nil && t.LeaderEpoch == d.coordinatorEpoch && p.decided() && p.producerID == d.producerID && p.epoch == d.epoch {
		t.Write(key(d.id), p.completed(t.Date).valueOf())
	}
	t.OnApplied(func(err error) {
		if err != nil {
			r.Fail(err)
			return
		}
		r.Send(struct{}{})
	})
}

// maxTombstoneBytes bounds what one turn deletes, so that requests need not wait long.
const maxTombstoneBytes = 256 << 10

// expire deletes the ids that have been idle for too long.
func (m *machine) expire(t *coordinator.Turn) {
	bytes, next := 0, m.cfg.IDExpirationInterval
	expiration := m.cfg.IDExpiration()
	reached := m.cfg.Shard.Clock.Reached()
	for id, p := range m.ids {
		if p.state == ongoing || p.decided() || reached.Sub(p.updated) < expiration {
			continue
		}
		if bytes >= maxTombstoneBytes {
			next = 0
			break
		}
		m.log.Info("deleting an idle transactional id", "transactional_id", id)
		t.Write(key(id), nil)
		bytes += len(id)
	}
	t.OnApplied(func(err error) {
		if err != nil {
			next = m.cfg.IDExpirationInterval
		}
		m.expiry.Set(t.Now.Add(next))
	})
}
