package cluster

import (
	"bytes"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/node/metadatarecovery/restoreplan"
	"github.com/quorate/quorate/core/replication/partitiondirs"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/protocol/record"
)

const (
	oneHistoryAcknowledges invariant = "one history acknowledges"
	nothingIsDestroyed     invariant = "acknowledged records are kept or set aside"
	rightHistoryIsKept     invariant = "a restore keeps the right history"
	leftOutNodesStop       invariant = "a node that was left out stops"
	epochsHaveOneLeader    invariant = "a recorded leader epoch has one leader"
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
	e.owed = append(e.owed, f)
	e.doubtful[f] = f.database != nil && !certain
	e.last = f.sent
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

// checkEpochs fails if two brokers have acknowledged records in one leader epoch, although a metadata log on Raft had recorded it
// for the first. A consumer could not notice that the records which it has read are gone.
func (h *chronicle) checkEpochs(t target) {
	epochs := map[string]int32{} // by value
	for _, m := range h.c.machines {
		for _, e := range m.intactRecords(t.String()) {
			epochs[e.value] = e.epoch
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	recorded := map[int32]*fact{}
	for _, f := range h.records {
		epoch, found := epochs[f.value]
		if !found || h.era(f.before.process.founding).onDatabase {
			continue
		}
		if first := recorded[epoch]; first != nil && first.machine != f.machine {
			h.c.history.violate(epochsHaveOneLeader, anyPartition, "%v has acknowledged %v in epoch %d, and %v %v", first.machine, first, epoch, f.machine, f)
		}
		if f.before.epoch >= epoch {
			recorded[epoch] = f
		}
	}
}

// holdings has the records in the partitions of some machines, by host.
type holdings map[int32]map[entry]bool

func (h *chronicle) recordsOn(machines []*machine) holdings {
	held := holdings{}
	for _, m := range machines {
		held[int32(m.host)] = map[entry]bool{}
		for _, t := range sagaPartitions {
			for _, e := range m.intactRecords(t.String()) {
				held[int32(m.host)][entry{offset: e.offset, value: e.value}] = true
			}
		}
	}
	return held
}

// has reports whether a node had a fact before a restore.
func (held holdings) has(s restoreplan.Survey, f *fact) bool {
	switch f.kind {
	case aRecord:
		return held[s.Node][entry{offset: f.offset, value: f.value}]
	case aQuota:
		return bytes.Contains(s.Metadata, []byte(f.value))
	}
	return slices.ContainsFunc(s.Copies, func(c partitiondirs.Copy) bool { return c.Own && c.Name() == f.target.String() && c.Start >= f.offset })
}

// noteRestore checks which era a restore has continued, and begins the next one with what that owes.
func (h *chronicle) noteRestore(r *restoration, held holdings) {
	h.mu.Lock()
	defer h.mu.Unlock()
	source := r.plan.Source().Node
	if r.history != nil {
		source = r.history[0]
	}
	chosen := r.found[slices.IndexFunc(r.found, func(s restoreplan.Survey) bool { return s.Node == source })]
	kept := h.era(chosen.Incarnation)
	if r.history == nil {
		h.checkChoice(r, kept)
	}
	heirs := h.surveysOf(r, kept)
	next := newEra(r.machines, r.onto, kept)
	for _, f := range kept.owed {
		holders := len(slices.DeleteFunc(slices.Clone(heirs), func(s restoreplan.Survey) bool { return !held.has(s, f) }))
		// If all nodes take part, a record is owed even if none of them has kept it in its partition.
		guaranteed := f.kind == aRecord && len(heirs) == len(kept.voters) && !h.isExcused(f)
		var owed bool
		switch {
		case r.file != nil && f.kind == aQuota: // a node's copy may lag behind its log
			owed = bytes.Contains(snapshotOf(r.file), []byte(f.value)) && !kept.doubtful[f]
		case r.history != nil:
			owed = held.has(chosen, f) && !kept.doubtful[f]
		case kept.doubtful[f]:
			owed = holders >= metadata.Majority(brokers)
		default:
			owed = holders > 0 || guaranteed
		}
		if owed {
			settled := *f
			settled.database = nil // the partitions or the new log have it now
			next.owed = append(next.owed, &settled)
		}
	}
	h.eras[r.incarnation] = next
}

func (h *chronicle) surveysOf(r *restoration, e *era) []restoreplan.Survey {
	return slices.DeleteFunc(slices.Clone(r.found), func(s restoreplan.Survey) bool { return h.era(s.Incarnation) != e })
}

// checkChoice verifies a restore that has chosen among several eras by itself.
func (h *chronicle) checkChoice(r *restoration, kept *era) {
	// Only clocks tell whether the nodes that were left out have run before a restore or beside it.
	clocksAgree := !slices.ContainsFunc(r.machines, func(m *machine) bool { return m.site.skew != 0 })
	for _, s := range r.found {
		other := h.era(s.Incarnation)
		ordered := clocksAgree || other.descendsFrom(kept) // the same holds for two restores of different nodes
		continued := ordered && other.born.After(kept.born) && !other.first.IsZero()
		outlasted := other.last.After(kept.born) && other.last.After(kept.lastLeaseOf(other))
		ranBeside := outlasted && len(h.surveysOf(r, other)) >= len(h.surveysOf(r, kept))
		if other != kept && (continued || (ranBeside && clocksAgree)) {
			h.c.history.violate(rightHistoryIsKept, anyPartition, "the restore has set aside the history of node %d, in which the cluster has continued", s.Node)
		}
	}
}

// owedBy returns the facts that the history of a running machine must serve.
func (h *chronicle) owedBy(m *machine) []*fact {
	h.mu.Lock()
	defer h.mu.Unlock()
	e := h.era(m.process.Load().founding)
	return slices.DeleteFunc(slices.Clone(e.owed), func(f *fact) bool { return e.doubtful[f] })
}

// checkServed compares facts with the records and the metadata that were read after their acknowledgement.
func (h *chronicle) checkServed(owed []*fact, served map[target][]entry, snapshot []byte) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, f := range owed {
		switch log := served[f.target]; f.kind {
		case aRecord:
			if !h.mayBeDeleted[f.value] && !slices.ContainsFunc(log, func(e entry) bool { return e.offset == f.offset && e.value == f.value }) {
				return &violation{rightHistoryIsKept, anyPartition, fmt.Sprintf("the cluster does not serve %v", f)}
			}
		case aQuota:
			if !bytes.Contains(snapshot, []byte(f.value)) {
				return &violation{changesAreDurable, anyPartition, fmt.Sprintf("the cluster has lost %v", f)}
			}
		case aDeletion:
			if at := slices.IndexFunc(log, func(e entry) bool { return slices.Contains(f.deleted, e.value) }); at >= 0 {
				h.c.history.violate(deletedStaysGone, anyPartition, "the cluster serves %v despite %v", log[at], f)
			}
		}
	}
	return nil
}

// notePowerCut notes the records whose last copy on a node is lost while cut runs.
func (h *chronicle) notePowerCut(cut func()) {
	before := h.census()
	cut()
	after := h.census()
	h.mu.Lock()
	defer h.mu.Unlock()
	for value := range before {
		if !after[value] {
			h.unsynced[value] = true
		}
	}
}

// isExcused reports whether a record is among the last ones that a power cut and a failed database may lose together.
func (h *chronicle) isExcused(f *fact) bool {
	return f.database != nil && h.unsynced[f.value] && h.databaseFailed.Load()
}

// checkNothingIsLost requires every acknowledged record, of any history, to be in a replica or set aside.
func (h *chronicle) checkNothingIsLost() {
	kept := h.census()
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, f := range h.records {
		if !kept[f.value] && !h.mayBeDeleted[f.value] && !h.isExcused(f) {
			h.c.history.violate(nothingIsDestroyed, anyPartition, "%v, which %v has acknowledged, is on no disk", f, f.machine)
		}
	}
}

// valuePrefix begins every value, and a full stop ends it.
const valuePrefix = "fact-"

// census returns the values in all partitions and in all that is set aside.
func (h *chronicle) census() map[string]bool {
	values := map[string]bool{}
	for _, m := range h.c.machines {
		for _, t := range sagaPartitions {
			for _, e := range m.intactRecords(t.String()) {
				values[e.value] = true
			}
		}
		for name, content := range m.drive.Files() {
			if !strings.Contains(name, "aside") && !strings.Contains(name, "-stray/") {
				continue
			}
			for _, rest := range bytes.Split(content, []byte(valuePrefix))[1:] {
				number, _, _ := bytes.Cut(rest, []byte("."))
				values[valuePrefix+string(number)+"."] = true
			}
		}
	}
	return values
}

// intactRecords returns the records of a partition's directory up to the first hole, such as a power cut leaves.
func (m *machine) intactRecords(dir string) (all []entry) {
	batches, _ := m.drive.batches(filepath.Join(dataDir, dir)) // a partition that is missing has no records
	for b, err := range record.Split(batches) {
		if err != nil {
			break
		}
		entries, err := decodeEntries(b)
		if err != nil || (len(all) > 0 && b.BaseOffset() != all[len(all)-1].offset+1) {
			break
		}
		all = append(all, entries...)
	}
	return all
}
