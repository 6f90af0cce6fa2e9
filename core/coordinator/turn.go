package coordinator

import (
	"time"

	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/protocol/record"
)

// Machine is the state that a shard keeps in memory: a function of the records in its partition,
// plus any soft state that may be lost.
//
// A new Machine is created for each leadership. Replay is first called while the log loads;
// every later call comes from the shard's goroutine.
type Machine interface {
	// Replay applies a record. value is nil for a tombstone; neither slice may be
	// kept. Loading and serving run the same code, in the order of the log. An error
	// means that the record cannot follow the ones before it; the shard then does
	// not serve.
	Replay(key, value []byte) error
	// Start is called once the whole log has been replayed and committed.
	Start(t *Turn)
	// Stop is called when the leadership ends: every request waiting inside the machine
	// is answered with err.
	Stop(err error)
}

// TransactionalMachine is a Machine whose partition takes part in the transactions of producers. A
// transaction's records take effect when it commits.
type TransactionalMachine interface {
	Machine
	// ReplayPending is Replay for a record of a transaction that is not decided yet.
	ReplayPending(producerID int64, key, value []byte) error
	// ReplayMarker ends a producer's transaction. There may be none: markers are repeated.
	ReplayMarker(producerID int64, commit bool) error
}

// Event is one piece of work for a shard.
type Event[M Machine] struct {
	// Key names the state that the event accesses, such as a group id. An event with the empty key
	// may touch everything.
	Key string
	// Run handles the event. It sees all earlier events' records, may change machine state that is
	// not in the log, and must not block.
	Run func(m M, t *Turn)
	// Refuse is called instead of Run, from any goroutine, if the event will never run.
	Refuse func(err error)
}

// Turn is one event's time on the shard's goroutine. It must not be used after
// the event's Run, except from its own callbacks.
type Turn struct {
	// Now is when the turn began, for timers. It must not be stored, or compared with a stored time.
	Now time.Time
	// Date is the cluster's time, for the turn's records. A stored time expires by clustertime.Cluster.Reached.
	Date time.Time
	// LeaderEpoch is the epoch that the machine was loaded in.
	LeaderEpoch int32

	key       string
	producer  *producer
	marker    *record.Marker
	records   []pair
	size      int
	applied   []func(error)
	committed []func(error)
}

type pair struct{ key, value []byte }

// producer identifies the transaction that a turn writes to.
type producer struct {
	id    int64
	epoch int16
	guard replica.TransactionGuard
}

// recordOverhead is the maximum size of a record in a batch, excluding its key and value.
const recordOverhead = 32

// Write adds a record, a tombstone if value is nil. The records of a turn are in
// one batch: all of them are in the log, or none. The turn owns the slices.
func (t *Turn) Write(key, value []byte) {
	t.records = append(t.records, pair{key, value})
	t.size += len(key) + len(value) + recordOverhead
}

// InTransaction makes the turn's records part of a producer's transaction. The partition
// refuses an epoch that is not the producer's latest.
func (t *Turn) InTransaction(producerID int64, epoch int16, guard replica.TransactionGuard) {
	t.producer = &producer{producerID, epoch, guard}
}

// EndTransaction writes a marker. The turn writes nothing else.
func (t *Turn) EndTransaction(producerID int64, epoch int16, m record.Marker, guard replica.TransactionGuard) {
	t.InTransaction(producerID, epoch, guard)
	t.marker = &m
}

// writes reports whether the turn has something for the log.
func (t *Turn) writes() bool { return len(t.records) > 0 || t.marker != nil }

// OnApplied registers f to be called once the turn's records are appended and replayed, before any
// other event with the same key. On failure f receives the error and nothing was replayed. If the
// turn has no records, f is called with nil.
func (t *Turn) OnApplied(f func(err error)) { t.applied = append(t.applied, f) }

// OnCommitted registers f to be called once everything that the turn wrote, or may have seen under
// its key, is committed. On failure f receives an error suitable for the client, and the records
// may or may not commit later.
func (t *Turn) OnCommitted(f func(err error)) { t.committed = append(t.committed, f) }

// fail reports err to all of the turn's callbacks.
func (t *Turn) fail(err error) {
	call(t.applied, err)
	call(t.committed, err)
}

func call(fs []func(error), err error) {
	for _, f := range fs {
		f(err)
	}
}
