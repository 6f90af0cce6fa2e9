package cluster

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/sleep"
)

const (
	oneHistoryAcknowledges invariant = "one history acknowledges"
	nothingIsDestroyed     invariant = "acknowledged records are kept or set aside"
	rightHistoryIsKept     invariant = "a restore keeps the right history"
	leftOutNodesStop       invariant = "a node that was left out stops"
	epochsHaveOneLeader    invariant = "a recorded leader epoch has one leader"
	disputesAreDurable     invariant = "a leader on a store remembers its doubt"
	restoresSucceed        invariant = "a restore succeeds, or says how to choose"
	offsetsFitRecords      invariant = "committed offsets belong to the kept history"
	transactionsEnd        invariant = "no transaction hangs"
)

const (
	// lease is that of core/cluster/checkquorum: the default of broker.session.timeout.ms.
	lease = 1500 * time.Millisecond
	// headcountPause is the time between two counts of the nodes that run.
	headcountPause = 50 * time.Millisecond
)

type factKind string

const (
	aRecord   factKind = "record"
	aQuota    factKind = "quota"
	aDeletion factKind = "deletion"
)

// A fact is something that a broker was asked to do, and then has acknowledged.
type fact struct {
	kind    factKind
	value   string // unique in a run
	target  target
	offset  int64    // of a record, or the start that a deletion asks for
	deleted []string // the records that a deletion names

	machine     *machine
	before      standpoint // when the request was sent
	sent, acked time.Time
	database    *database // nil unless one may have carried it
}

func (f *fact) String() string {
	if f.kind == aQuota {
		return fmt.Sprintf("quota %s", f.value)
	}
	return fmt.Sprintf("%s %s at offset %d of %v", f.kind, f.value, f.offset, f.target)
}

// repeats reports whether f is a deletion that an earlier one has already carried out. Acknowledging it continues no history.
func (f *fact) repeats(earlier *fact) bool {
	return f.kind == aDeletion && earlier.kind == aDeletion && f.target == earlier.target && f.offset <= earlier.offset
}

// standpoint is how a machine would serve a request at some instant.
type standpoint struct {
	process  *process
	database *database
	slot     *metadata.Slot // of the partition
	epoch    int32          // the partition's leader epoch in the metadata
	unleased bool
}

func (m *machine) standpoint(t target) standpoint {
	s := standpoint{process: m.site.serving.Load(), database: m.site.database.Load(), unleased: m.site.unleased.Load()}
	if img, _ := m.site.image.Get(); img != nil {
		if known, ok := img.Topic(t.topic); ok {
			s.slot, s.epoch = known.Partitions[t.partition].Slot, known.Partitions[t.partition].LeaderEpoch
		}
	}
	return s
}

func (s standpoint) carries() bool { return s.slot != nil && s.slot.Stage == metadata.Carried }

// An era is one incarnation of the cluster.
type era struct {
	voters     []*machine
	onDatabase bool // its metadata log
	parent     *era // nil for the founding
	born       time.Time
	// first and last are the times of its first acknowledgement, and of the latest request that it has acknowledged.
	first, last time.Time
	// majority is when most voters could last have confirmed a leader on a database.
	majority map[*database]time.Time

	owed []*fact // the facts that it must serve, unless they are doubtful
	// doubtful marks the facts that a majority may have continued without, on a database that lacks them.
	doubtful map[*fact]bool
}

// chronicle knows what each history of a saga has acknowledged, and so what it owes.
type chronicle struct {
	c              *cluster
	databaseFailed atomic.Bool // it has been down, or was copied

	mu           sync.Mutex
	asked        int
	records      []*fact
	eras         map[string]*era // by incarnation
	founding     *era
	mayBeDeleted map[string]bool // by value, like the next two
	committing   map[string]bool
	unsynced     map[string]bool // a power cut has taken the last copy on a node
}

func newChronicle(c *cluster) *chronicle {
	return &chronicle{c: c, eras: map[string]*era{}, mayBeDeleted: map[string]bool{}, committing: map[string]bool{}, unsynced: map[string]bool{}}
}

func newEra(voters []*machine, b *backend, parent *era) *era {
	return &era{
		voters: voters, onDatabase: b.name == databaseBackend, parent: parent, born: time.Now(),
		majority: map[*database]time.Time{}, doubtful: map[*fact]bool{},
	}
}

func (e *era) descendsFrom(ancestor *era) bool {
	return e.parent != nil && (e.parent == ancestor || e.parent.descendsFrom(ancestor))
}

// lastLeaseOf returns when the leases of an ancestor have ended, if most of its voters have left it for e. The node that was left
// out may acknowledge until then without being a cluster. Otherwise it returns the zero time.
func (e *era) lastLeaseOf(ancestor *era) time.Time {
	switch {
	case e.parent == ancestor && 2*len(e.voters) > len(ancestor.voters):
		return e.born.Add(lease + headcountPause)
	case e.parent == nil:
		return time.Time{}
	}
	return e.parent.lastLeaseOf(ancestor)
}

// era returns an incarnation. Only the founding was not noted by a restore. The caller holds mu.
func (h *chronicle) era(incarnation string) *era {
	if h.founding == nil {
		h.founding = newEra(h.c.machines, h.c.plan.backends[0], nil)
	}
	if e, ok := h.eras[incarnation]; ok {
		return e
	}
	return h.founding
}

// ask returns the fact that a request to m may become.
func (h *chronicle) ask(m *machine, kind factKind, t target) *fact {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.asked++
	return &fact{kind: kind, value: fmt.Sprintf("%s%d.", valuePrefix, h.asked), target: t, machine: m, before: m.standpoint(t), sent: time.Now()}
}

// askToDelete is like ask. It notes the records that m has before start, because another history has others there.
func (h *chronicle) askToDelete(m *machine, t target, start int64) *fact {
	f := h.ask(m, aDeletion, t)
	f.offset = start
	h.c.trace.add("trimmer", anyPartition, "asks %v for %v", m, f)
	h.mu.Lock()
	defer h.mu.Unlock()
	var written int64
	for _, e := range m.intactRecords(t.String()) {
		written = e.offset + 1
		if e.offset < start {
			f.deleted, h.mayBeDeleted[e.value] = append(f.deleted, e.value), true
		}
	}
	for _, r := range h.recordsFollowedBy(f.before) { // the newest may still be in the broker's buffer
		if r.target == t && r.offset >= written && r.offset < start {
			h.mayBeDeleted[r.value] = true
		}
	}
	return f
}

// recordsFollowedBy returns the acknowledged records of the incarnation and the database that a machine uses. The caller holds mu.
func (h *chronicle) recordsFollowedBy(s standpoint) []*fact {
	if s.process == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(h.era(s.process.founding).owed), func(f *fact) bool {
		return f.kind != aRecord || (f.database != nil && !s.database.includes(f.database, f.acked))
	})
}

// withoutTrimmed returns a leader's records, except the first ones that a trim has named and that precede a replica's own.
func (h *chronicle) withoutTrimmed(served, own []entry) []entry {
	h.mu.Lock()
	defer h.mu.Unlock()
	for len(served) > 0 && h.mayBeDeleted[served[0].value] {
		if len(own) > 0 && own[0].offset <= served[0].offset {
			break
		}
		served = served[1:]
	}
	return served
}

func (h *chronicle) askToCommit(value string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.committing[value] = true
}

func (h *chronicle) mayBeCommitted(value string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.committing[value]
}

// acknowledged adds a fact to the history of the broker that has acknowledged it, and checks that this history had the right to.
func (h *chronicle) acknowledged(f *fact) {
	h.c.trace.add(f.machine.String(), anyPartition, "acknowledges %v", f)
	h.mu.Lock()
	defer h.mu.Unlock()
	f.acked = time.Now()
	if f.before.process == nil { // the broker has started since
		f.before = f.machine.standpoint(f.target)
	}
	if f.before.process == nil {
		return
	}
	if f.kind == aRecord {
		h.records = append(h.records, f)
	}
	e := h.era(f.before.process.founding)
	certain := h.attribute(f, e)
	if f.before.unleased { // it needs no right, and only its records must be kept or set aside
		return
	}
	if !slices.ContainsFunc(e.owed, f.repeats) {
		e.last = f.sent
	}
	e.owed = append(e.owed, f)
	e.doubtful[f] = f.database != nil && !certain
	if e.first.IsZero() {
		e.first = f.acked
	}

	e.countHeads(f.before.process.founding, f.database) // the majority may have formed since the last count
	if alone := f.sent.Sub(e.majority[f.database]); certain && alone > lease+headcountPause {
		h.c.history.violate(oneHistoryAcknowledges, anyPartition, "%v has acknowledged %v on %v, where it has lacked a majority for longer than a lease", f.machine, f, f.database)
	}
	for _, later := range h.eras {
		outvotes := later.parent == e && 2*len(later.voters) > len(e.voters)
		if outvotes && !later.first.IsZero() && f.sent.After(later.first.Add(lease)) {
			h.c.history.violate(oneHistoryAcknowledges, anyPartition, "%v has acknowledged %v, although nodes %s continue without it", f.machine, f, hostsOf(later.voters))
		}
	}
}

// attribute sets the database that may have carried a fact, and reports whether it certainly has.
func (h *chronicle) attribute(f *fact, e *era) (certain bool) {
	if f.kind != aQuota {
		after := f.machine.standpoint(f.target)
		if f.before.slot != nil || after.slot != nil {
			f.database = f.before.database
		}
		return f.before.carries() && after.carries() && f.before.database == after.database
	}
	if !e.onDatabase {
		return false
	}
	// The controller has applied the change, whichever broker was asked.
	var databases []*database
	for _, m := range e.voters {
		if img, _ := m.site.image.Get(); bytes.Contains(snapshotOf(img), []byte(f.value)) && m.site.arrived.Load().Before(f.sent) {
			databases = append(databases, m.site.database.Load())
		}
	}
	databases = slices.Compact(databases)
	f.database = append(databases, f.before.database)[0]
	return len(databases) == 1
}

// snapshotOf returns nil for nil.
func snapshotOf(img *metadata.Image) []byte {
	var b bytes.Buffer
	if img != nil {
		_ = img.WriteSnapshot(&b) // a buffer never fails
	}
	return b.Bytes()
}

// watchMajorities notes on which database each era has a majority, until ctx ends.
func (h *chronicle) watchMajorities(ctx context.Context) {
	for sleep.For(ctx, headcountPause) {
		h.mu.Lock()
		for _, m := range h.c.machines {
			if p := m.site.serving.Load(); p != nil {
				h.era(p.founding).countHeads(p.founding, m.site.database.Load())
			}
		}
		h.mu.Unlock()
	}
}

func (e *era) countHeads(incarnation string, d *database) {
	present, loyal := 0, 0
	for _, m := range e.voters {
		switch {
		case !m.site.runs() || m.site.serving.Load().founding != incarnation:
		case m.site.database.Load() == d:
			present++
		case time.Since(*m.site.arrived.Load()) < 2*databaseElection: // a copy names the original's leader until it has elected one
			loyal++
		}
	}
	if 2*(present+loyal) > len(e.voters) {
		e.majority[d] = time.Now()
	}
	if 2*present <= len(e.voters) {
		return
	}
	for _, f := range e.owed {
		if f.database != nil && !d.includes(f.database, f.acked) {
			e.doubtful[f] = true
		}
	}
}

// doubtRecordsAfter notes that the store has lost the ISR under which the latest records were acknowledged.
func (h *chronicle) doubtRecordsAfter(dumped time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, f := range h.records {
		if f.acked.After(dumped) {
			h.era(f.before.process.founding).doubtful[f] = true
		}
	}
}
