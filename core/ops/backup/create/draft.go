package create

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/clustertime"
	"github.com/quorate/quorate/core/ops/backup/clusterclient"
	"github.com/quorate/quorate/core/ops/backup/repository"
	"github.com/quorate/quorate/core/replication/mirror"
	"github.com/quorate/quorate/core/replication/mirror/source"
)

// maxCompactedAge limits the age of a compacted partition's chain, so that deleted keys eventually leave the backup.
// They stay until their chain is pruned.
const maxCompactedAge = 7 * 24 * time.Hour

// draft is the point that a run is making. Workers change it while it is being saved.
type draft struct {
	cluster, founding string
	opts              Options
	clock             *clustertime.Cluster // dates the point, because prune goes by the dates
	reached           time.Time            // see repository.Point
	base              *repository.Point    // the newest earlier point, or nil
	writers           []repository.Writer
	moved             bool // another cluster has written base
	unsaved           atomic.Bool

	mu               sync.Mutex
	topics           []*draftTopic // sorted by name
	warnings, faults []string
}

type draftTopic struct {
	repository.Topic // without partitions
	partitions       []*partition
}

// partition is the state of one partition's copy. One worker owns it at a time, and must change saved and secured through
// the draft's methods.
type partition struct {
	key   source.Key
	id    metadata.UUID
	birth int64
	// compacted is set if the topic was compacted at the earlier point or during this run. tombstoneLife is the shortest
	// delete.retention.ms seen with it.
	compacted     bool
	tombstoneLife time.Duration
	tiered        bool

	saved         repository.Partition
	secured       int64            // see repository.Partition
	checkedLeader source.Partition // the leader whose log is known to continue the chain
	leaderLog     compaction       // what that leader has said before the copy, if the topic is compacted
	current       bool             // its chain has begun or caught up during this run
	recopied      bool             // its chain was discarded, and the new one has not caught up yet
	newWitnesses  int              // how often its chain was discarded for errNewWitness
}

func newDraft(state clusterclient.State, opts Options) *draft {
	d := &draft{cluster: state.Image.ClusterID, founding: state.Image.Founding, opts: opts, clock: clustertime.New(nil)}
	d.clock.Learn(clustertime.Span{Earliest: state.Time, Latest: state.Time})
	if state.Time.Sub(state.Reached) > clustertime.Tolerance {
		d.reached = state.Reached.UTC()
	}
	return d
}

func (o Options) wants(name string) bool {
	return !settings.IsInternalTopic(name) && !o.Exclude.Match(name)
}

// topics returns the topics to copy, sorted by name. It omits those that are being restored, because a partial copy in
// the newest point would hide the complete one in an earlier point.
func (o Options) topics(img *metadata.Image) []*metadata.Topic {
	all := slices.SortedFunc(img.Topics(), func(a, b *metadata.Topic) int { return cmp.Compare(a.Name, b.Name) })
	return slices.DeleteFunc(all, func(t *metadata.Topic) bool { return !o.wants(t.Name) || img.IsRestoring(t.ID) })
}

// updateTopics makes the draft's topics match the cluster's, and returns their partitions. No worker may be running.
func (d *draft) updateTopics(state clusterclient.State) (all []*partition, _ error) {
	if state.Image.ClusterID != d.cluster || state.Image.Founding != d.founding {
		return nil, errors.New("another cluster now answers at this address; check --bootstrap")
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	known := map[string][]*partition{}
	for _, t := range d.topics {
		known[t.ID] = t.partitions
	}
	restored := map[string]bool{}
	for _, mark := range state.Image.MirrorMarks(metadata.RestoreSource, metadata.PromotedMark) {
		id, _, _ := strings.Cut(mark, " ")
		restored[id] = true
	}
	d.topics = nil
	for _, theirs := range d.opts.topics(state.Image) {
		t := &draftTopic{Topic: describe(state, theirs)}
		t.partitions = known[t.ID][:min(len(known[t.ID]), len(theirs.Partitions))]
		for n, each := range theirs.Partitions {
			if n == len(t.partitions) {
				t.partitions = append(t.partitions, d.newPartition(&t.Topic, theirs.ID, n, restored[t.ID]))
			}
			t.partitions[n].birth, t.partitions[n].tiered = each.Birth, state.Image.Tier(theirs.ID, int32(n)) != nil
			t.partitions[n].noteSettings(&t.Topic)
		}
		d.topics = append(d.topics, t)
		all = append(all, t.partitions...)
	}
	return all, nil
}

func describe(state clusterclient.State, t *metadata.Topic) repository.Topic {
	first := t.Partitions[0]
	out := repository.Topic{
		Name: t.Name, ID: fmt.Sprintf("%x", t.ID[:]), Replicas: int16(len(first.Replicas) - len(first.Removing)),
		Settings: state.Image.Config(metadata.ResourceOf(metadata.TopicResource, t.Name)), Inherited: map[string]string{},
	}
	config := state.Config(t.Name).Expected()
	for _, name := range mirror.PortableSettings() {
		if value, from, _ := config.Value(name); from != metadata.SourceTopic {
			out.Inherited[name] = value
		}
	}
	return out
}

// newPartition returns the initial state of a partition. It continues the earlier point's chain where that is safe.
func (d *draft) newPartition(t *repository.Topic, id metadata.UUID, n int, restored bool) *partition {
	p := &partition{key: source.Key{Topic: t.Name, Number: int32(n)}, id: id, tombstoneLife: math.MaxInt64}
	p.saved.Folder = t.Folder(n)
	earlier := cmp.Or(d.base, &repository.Point{}).Topic(t.Name)
	if earlier == nil || earlier.ID != t.ID || n >= len(earlier.Partitions) {
		if d.base == nil || !d.base.Complete || restored { // do not report the offsets before its log start as a gap
			p.secured = -1
		}
		return p
	}
	p.noteSettings(earlier)
	p.noteSettings(t)
	p.saved = earlier.Partitions[n]
	if p.secured = p.saved.Secured; d.base.Complete {
		p.secured = p.saved.End
		for _, first := range p.saved.Open {
			p.secured = min(p.secured, max(first, p.saved.Start))
		}
	}
	p.saved.Open = nil
	if d.opts.Full || p.mayKeepDeletedKeys() || d.moved && p.compacted { // compare cannot tell a compacted record from another one
		p.saved = discarded(p.saved)
	}
	return p
}

// mayKeepDeletedKeys reports whether a compacted partition's chain may have missed a tombstone, or has reached maxCompactedAge.
func (p *partition) mayKeepDeletedKeys() bool {
	h := p.saved.History
	return p.compacted && (!h.Tracked || time.Since(h.CaughtUp).Abs() >= p.tombstoneLife || time.Since(h.Begun) >= maxCompactedAge)
}

// discarded returns a partition whose next copy begins a new chain.
func discarded(p repository.Partition) repository.Partition {
	return repository.Partition{Folder: p.Folder}
}

func (p *partition) noteSettings(t *repository.Topic) {
	if life, compacted := t.TombstoneLife(); compacted {
		p.compacted, p.tombstoneLife = true, min(p.tombstoneLife, life)
	}
}

func (d *draft) set(p *partition, next repository.Partition) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if next.Head != p.saved.Head {
		d.unsaved.Store(true)
	}
	p.saved = next
}

func (d *draft) setSecured(p *partition, offset int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	p.secured = offset
}

func (d *draft) addFault(err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.faults = append(d.faults, err.Error())
}

func (d *draft) warn(format string, args ...any) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.warnings = append(d.warnings, fmt.Sprintf(format, args...))
}

// point returns the progress so far as an incomplete point.
func (d *draft) point() *repository.Point {
	d.mu.Lock()
	defer d.mu.Unlock()
	out := &repository.Point{Time: d.clock.Date(time.Now()).UTC(), Reached: d.reached, Cluster: d.cluster, Founding: d.founding, Writers: d.writers}
	for _, each := range d.topics {
		t := each.Topic
		for _, p := range each.partitions {
			saved := p.saved
			saved.Secured = p.secured
			t.Partitions = append(t.Partitions, saved)
			// Gaps in repartition topics are normal: Streams deletes their records as soon as it has processed them.
			if p.secured >= 0 && saved.Start > p.secured && !strings.HasSuffix(t.Name, "-repartition") {
				out.Gaps = append(out.Gaps, repository.Gap{Topic: t.Name, Partition: p.key.Number, First: p.secured, Last: saved.Start - 1})
			}
		}
		out.Topics = append(out.Topics, &t)
	}
	return out
}

// result lists the omitted topics, the warnings and the faults. No worker may be running.
func (d *draft) result(img *metadata.Image) Result {
	var excluded []string
	for t := range img.Topics() {
		switch {
		case settings.IsInternalTopic(t.Name):
		case !d.opts.wants(t.Name):
			excluded = append(excluded, t.Name)
		case img.IsRestoring(t.ID):
			d.warn("topic %s is left out, because its restore is not finished", t.Name)
		}
	}
	slices.Sort(excluded)
	return Result{First: d.base == nil, Excluded: excluded, Warnings: d.warnings, Faults: d.faults}
}
