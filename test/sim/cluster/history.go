package cluster

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/protocol/record"
)

// invariant is a promise that no fault may break. See docs/simulation.md.
type invariant string

const (
	acknowledgedIsDurable invariant = "acknowledged is durable"
	consumedIsDurable     invariant = "consumed is durable"
	writtenOnce           invariant = "records are written once"
	oneLeaderPerEpoch     invariant = "one leader per epoch"
	offsetsGrow           invariant = "offsets grow"
	inSyncIsComplete      invariant = "in-sync replicas are complete"
	replicasAgree         invariant = "replicas agree"
	groupsNeverShare      invariant = "groups never share a partition"
	commitsAreDurable     invariant = "committed offsets are durable"
	brokersStayUp         invariant = "brokers stay up"
	clusterRecovers       invariant = "the cluster recovers"

	imagesAgree       invariant = "images agree"
	positionsGrow     invariant = "positions and terms grow"
	changesAreDurable invariant = "metadata changes are durable"
	oneBackendRemains invariant = "one backend remains"
	badBackendFails   invariant = "a bad backend is given up"
	logsStayDiscarded invariant = "discarded logs stay discarded"
	freezesEnd        invariant = "a freeze ends in time"
	freezesFenceNone  invariant = "a freeze fences no broker"

	topicsReturn        invariant = "topics return to their backend"
	membersKeepApplying invariant = "members keep applying"
	noSnapshotIsSent    invariant = "loglets send no snapshot"
	logletsAreTrimmed   invariant = "loglets are trimmed"
	logletsAreRemoved   invariant = "unused loglets are removed"
	lastCopiesAreKept   invariant = "no last copy is destroyed"
	deletedStaysGone    invariant = "deleted records stay deleted"
	transactionsHold    invariant = "transactions are atomic"

	everyRecordIsDelivered invariant = "every record is delivered"
	acceptedStaysDone      invariant = "accepted records stay done"
	deliveryCountsGrow     invariant = "delivery counts grow"
	locksAreExclusive      invariant = "locks are exclusive"

	majorityServes invariant = "the healthy majority serves"
	leadersStay    invariant = "leadership does not flap"
	nodeRejoins    invariant = "a mended node rejoins"

	cutIsSetAside     invariant = "cut records are set aside"
	slowKeepsRecords  invariant = "a slow leader keeps its records"
	neededLeadersStay invariant = "a slow leader needs a successor"

	oneFounding      invariant = "there is one founding"
	goodDisksResume  invariant = "good disks keep their replicas"
	othersServe      invariant = "two good disks serve"
	electionsWait    invariant = "a doubtful replica waits"
	survivorsAreKept invariant = "surviving copies are kept"
)

// violation is a broken invariant.
type violation struct {
	invariant invariant
	partition int32
	detail    string
}

func (v *violation) Error() string {
	return fmt.Sprintf("invariant %q is violated: %s", v.invariant, v.detail)
}

// entry is a record in a log. Values are unique in a run.
type entry struct {
	offset int64
	epoch  int32
	value  string
}

func (e entry) String() string {
	return fmt.Sprintf("%q at offset %d in epoch %d", e.value, e.offset, e.epoch)
}

func decodeEntries(batches []byte) (entries []entry, err error) {
	for batch, err := range record.Split(batches) {
		if err != nil {
			return nil, err
		}
		if !batch.CheckCRC() {
			return nil, fmt.Errorf("the batch at offset %d has a bad checksum", batch.BaseOffset())
		}
		for r, err := range batch.Records(record.DefaultDecompressLimits()) {
			if err != nil {
				return nil, err
			}
			entries = append(entries, entry{r.Offset, batch.LeaderEpoch(), string(r.Value)})
		}
	}
	return entries, nil
}

// promise is a record that a client may expect to stay at its offset.
type promise struct {
	value     string
	invariant invariant
}

// tenure is a time during which a member provably owned a partition: from receiving it to
// sending an offset commit that the coordinator accepted. A member that is cut off may believe
// in its assignment for longer, but cannot commit.
type tenure struct {
	member   string
	from, to time.Time
}

// partitionHistory is what clients have observed of one partition.
type partitionHistory struct {
	promises  map[int64]promise // by offset
	everMade  map[entry]bool    // those promises and the ones that a loss has replaced, without epochs
	leaders   map[int32]int32   // by epoch
	writers   map[string]int32  // the broker that appended a value, if known
	tenures   []tenure
	committed int64   // the group's last acknowledged commit, or -1
	inDoubt   []int64 // commits with an unknown outcome
}

// history checks observations against each other, and ends the run at the first violation.
type history struct {
	abort   func(error)
	excused atomic.Bool // too many disks are bad for the promises to hold

	mu         sync.Mutex
	partitions [partitions]partitionHistory
}

func newHistory(abort func(error)) *history {
	h := &history{abort: abort}
	h.forget()
	return h
}

func (h *history) forget() {
	for p := range h.partitions {
		h.partitions[p] = partitionHistory{
			promises: map[int64]promise{}, everMade: map[entry]bool{}, leaders: map[int32]int32{}, writers: map[string]int32{}, committed: -1,
		}
	}
}

func (h *history) violate(i invariant, partition int32, format string, args ...any) {
	if !h.excused.Load() {
		h.abort(&violation{i, partition, fmt.Sprintf(format, args...)})
	}
}

func (h *history) hasPromised(p int32, e entry) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.partitions[p].everMade[entry{offset: e.offset, value: e.value}]
}

// promised records that a value was acknowledged or consumed at an offset.
func (h *history) promised(i invariant, p int32, offset int64, value string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.partitions[p].everMade[entry{offset: offset, value: value}] = true
	earlier, ok := h.partitions[p].promises[offset]
	if ok && earlier.value != value {
		h.violate(earlier.invariant, p, "offset %d of partition %d held %q, and now holds %q", offset, p, earlier.value, value)
	}
	if !ok || i == acknowledgedIsDurable {
		h.partitions[p].promises[offset] = promise{value, i}
	}
}

// sent records the only broker that can have appended a value as leader.
func (h *history) sent(p int32, value string, broker int32) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.partitions[p].writers[value] = broker
}

// led records that a broker was the leader of an epoch.
func (h *history) led(p, epoch, broker int32) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if other, ok := h.partitions[p].leaders[epoch]; ok && other != broker {
		h.violate(oneLeaderPerEpoch, p, "brokers %d and %d both led partition %d in epoch %d", other, broker, p, epoch)
	}
	h.partitions[p].leaders[epoch] = broker
}

// committed records an accepted offset commit, and the tenure that it proves.
func (h *history) committed(p int32, offset int64, t tenure) {
	h.mu.Lock()
	defer h.mu.Unlock()
	ph := &h.partitions[p]
	for _, other := range ph.tenures {
		if other.member != t.member && other.from.Before(t.to) && t.from.Before(other.to) {
			h.violate(groupsNeverShare, groupPartition, "%s and %s owned partition %d at the same time", other.member, t.member, p)
		}
	}
	ph.tenures, ph.committed = append(ph.tenures, t), max(ph.committed, offset)
}

// mayHaveCommitted records an offset commit with an unknown outcome.
func (h *history) mayHaveCommitted(p int32, offset int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.partitions[p].inDoubt = append(h.partitions[p].inDoubt, offset)
}

// checkCommit verifies the group's final offset. All members must have stopped.
func (h *history) checkCommit(p int32, offset int64) {
	if ph := &h.partitions[p]; offset != ph.committed && !slices.Contains(ph.inDoubt, offset) {
		h.violate(commitsAreDurable, groupPartition, "the group committed %d for partition %d, but the coordinator has %d", ph.committed, p, offset)
	}
}

// checkLog verifies a partition's final log. All clients must have stopped.
func (h *history) checkLog(p int32, log []entry) {
	ph, first := &h.partitions[p], map[string]int64{}
	for i, e := range log {
		if e.offset != int64(i) || i > 0 && e.epoch < log[i-1].epoch {
			h.violate(offsetsGrow, p, "record %d of partition %d is out of order: %v", i, p, e)
		}
		if offset, ok := first[e.value]; ok {
			h.violate(writtenOnce, p, "partition %d holds %q at offsets %d and %d", p, e.value, offset, e.offset)
		}
		first[e.value] = e.offset
		if broker, ok := ph.writers[e.value]; ok {
			h.led(p, e.epoch, broker)
		}
	}
	if offset, lost, ok := h.firstMissing(p, log); ok {
		h.violate(lost.invariant, p, "partition %d has lost %q at offset %d", p, lost.value, offset)
	}
}

// firstMissing returns the first promised record that a log lacks.
func (h *history) firstMissing(p int32, log []entry) (first int64, lost promise, ok bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for offset, want := range h.partitions[p].promises {
		if missing := offset >= int64(len(log)) || log[offset].value != want.value; missing && (!ok || offset < first) {
			first, lost, ok = offset, want, true
		}
	}
	return first, lost, ok
}

// compareLogs returns the first difference between two replicas.
func compareLogs(a, b []entry) error {
	for i := range min(len(a), len(b)) {
		if a[i] != b[i] {
			return fmt.Errorf("the first has %v, the second %v", a[i], b[i])
		}
	}
	if len(a) != len(b) {
		return fmt.Errorf("the first has %d records, the second %d", len(a), len(b))
	}
	return nil
}
