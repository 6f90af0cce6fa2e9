package metadata

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/quorate/quorate/core/cluster/metadata/trie"
)

// UnknownEra is the era of a pointer that a restore has made up without knowing the cluster's last era.
const UnknownEra int64 = -1

// MaxTierEpochs is the most leader epochs that a Tier lists.
const MaxTierEpochs = 128

// Tier points to the part of a partition that is in the object store. It is immutable. It is kept apart from the
// Partition, so that moving it changes no epoch and copies no topic.
type Tier struct {
	// Era is the Image.TierEra in which the pointer was last written. One of another era may have been turned back.
	Era int64
	// Version grows whenever End, Chunk or Off changes.
	Version int64
	// Off means that tiering has been turned off, and that all of the partition's objects are garbage.
	Off bool
	// Start is the log start that clients see. The chunks cover the offsets from there up to End.
	Start, End int64
	// Chunk is the newest chunk, whose trailer lists the others. It is zero if Start equals End.
	Chunk TierChunk
	Bytes int64 // of the batches in all chunks
	// Newest is at least the largest timestamp in the chunks, in milliseconds.
	Newest int64
	// Epochs lists the last leader epochs that have records before End, oldest first.
	Epochs []TierEpoch
}

// TierChunk locates the trailer of a chunk in its partition's folder.
type TierChunk struct {
	Name                    string
	DataBytes, TrailerBytes int64
}

// TierEpoch is a leader epoch and its first known offset.
type TierEpoch struct {
	Epoch int32
	Start int64
}

// Check returns an error unless the pointer is consistent.
func (t *Tier) Check() error {
	switch {
	case t.Era == 0 || t.Version < 0 || t.Start < 0 || t.Start > t.End:
		return fmt.Errorf("era %d, version %d or the offsets %d to %d are invalid", t.Era, t.Version, t.Start, t.End)
	case (t.Start == t.End) != (t.Chunk == TierChunk{}) || t.Off && t.Start != t.End:
		return fmt.Errorf("chunk %q does not match the offsets %d to %d", t.Chunk.Name, t.Start, t.End)
	case len(t.Epochs) > MaxTierEpochs:
		return fmt.Errorf("%d leader epochs exceed the limit of %d", len(t.Epochs), MaxTierEpochs)
	}
	last := TierEpoch{-1, -1}
	for _, e := range t.Epochs {
		if e.Epoch <= last.Epoch || e.Start <= last.Start || e.Start >= t.End {
			return fmt.Errorf("the leader epochs %v are out of order, or reach offset %d", t.Epochs, t.End)
		}
		last = e
	}
	return nil
}

// TierKey identifies the partition of a Tier.
type TierKey struct {
	Topic     UUID
	Partition int32
}

// Hash implements trie.Key.
func (k TierKey) Hash() uint64 { return trie.Hasher(k.Topic.Hash()).Add(uint64(k.Partition)).Sum() }

// TierRecord creates or replaces a partition's pointer.
type TierRecord struct {
	TierKey
	Tier
}

// TierEraRecord sets Image.TierEra.
type TierEraRecord struct{ Era int64 }

// TierPurgeRecord says that the objects of a deleted topic are gone, or, in a snapshot, that they are not.
type TierPurgeRecord struct {
	Topic UUID
	Done  bool
}

func (TierRecord) isRecord()      {}
func (TierEraRecord) isRecord()   {}
func (TierPurgeRecord) isRecord() {}

// tiers is what an image knows about the object store.
type tiers struct {
	era      int64
	pointers trie.Map[TierKey, *Tier]
	purges   trie.Map[UUID, struct{}]
}

// TierEra is a random number in the name of every object that this cluster uploads. A restore and a recovery
// clear it, and the controller then draws another. So does a copy of a cluster; see NextTierEra. A cluster therefore
// recognizes the objects that it has only inherited.
func (i *Image) TierEra() int64 { return i.tiers.era }

// TierEra is Image.TierEra.
func (d *Delta) TierEra() int64 { return d.next.tiers.era }

// Tier returns a partition's pointer, or nil if it has never been tiered.
func (i *Image) Tier(topic UUID, partition int32) *Tier {
	t, _ := trie.Get(i.tiers.pointers, TierKey{topic, partition})
	return t
}

// Tier is Image.Tier.
func (d *Delta) Tier(topic UUID, partition int32) *Tier { return d.next.Tier(topic, partition) }

// ChangedTiers yields the partitions whose pointers may differ from those in since.
func (i *Image) ChangedTiers(since *Image) iter.Seq[TierKey] {
	return trie.Changed(i.tiers.pointers, since.tiers.pointers)
}

// TierPurges returns the deleted topics that may still have objects, in order.
func (i *Image) TierPurges() (topics []UUID) {
	for id := range trie.All(i.tiers.purges) {
		topics = append(topics, id)
	}
	slices.SortFunc(topics, func(a, b UUID) int { return bytes.Compare(a[:], b[:]) })
	return topics
}

func (d *Delta) replayTier(rec TierRecord) error {
	err := rec.Check()
	if d.Partition(rec.Topic, rec.Partition) == nil {
		err = errors.New("unknown partition")
	}
	if err != nil {
		return fmt.Errorf("replay tier of %s-%d: %w", rec.Topic, rec.Partition, err)
	}
	d.next.tiers.pointers = trie.With(d.next.tiers.pointers, rec.TierKey, &rec.Tier)
	return nil
}

func (d *Delta) replayTierPurge(rec TierPurgeRecord) error {
	switch _, exists := d.TopicByID(rec.Topic); {
	case rec.Done:
		d.next.tiers.purges = trie.Without(d.next.tiers.purges, rec.Topic)
	case exists:
		return fmt.Errorf("replay tier purge: topic %s exists", rec.Topic)
	default:
		d.next.tiers.purges = trie.With(d.next.tiers.purges, rec.Topic, struct{}{})
	}
	return nil
}

// removeTiers replaces the pointers of a deleted topic by the decision to delete its objects.
func (d *Delta) removeTiers(t *Topic) {
	all := &d.next.tiers
	had := trie.Len(all.pointers)
	for n := range int32(len(t.Partitions)) {
		all.pointers = trie.Without(all.pointers, TierKey{t.ID, n})
	}
	if trie.Len(all.pointers) < had {
		all.purges = trie.With(all.purges, t.ID, struct{}{})
	}
}

// endTierEra marks every pointer as one that may be outdated. A tiered partition that had none yet gets an empty one,
// so that its leader searches the store too.
func (d *Delta) endTierEra() {
	all := &d.next.tiers
	empty := &Tier{Era: cmp.Or(all.era, UnknownEra)}
	for t := range d.Topics() {
		if !d.TopicConfig(t.Name, d.BrokerConfig(-1, nil)).Tiered() {
			continue
		}
		for n := range int32(len(t.Partitions)) {
			if d.Tier(t.ID, n) == nil {
				all.pointers = trie.With(all.pointers, TierKey{t.ID, n}, empty)
			}
		}
	}
	all.era = 0
}

func (i *Image) appendTiers(records []Record) []Record {
	if i.tiers.era != 0 {
		records = append(records, TierEraRecord{i.tiers.era})
	}
	pointers := maps.Collect(trie.All(i.tiers.pointers))
	order := func(a, b TierKey) int {
		return cmp.Or(bytes.Compare(a.Topic[:], b.Topic[:]), cmp.Compare(a.Partition, b.Partition))
	}
	for _, key := range slices.SortedFunc(maps.Keys(pointers), order) {
		records = append(records, TierRecord{key, *pointers[key]})
	}
	for _, id := range i.TierPurges() {
		records = append(records, TierPurgeRecord{Topic: id})
	}
	return records
}

// describeTiers adds only what an image has, like describeLoglets.
func describeTiers(i *Image, out map[object]fields) {
	add := func(t object, name, value string) { out[t] = append(out[t], field{name, value}) }
	if i.tiers.era != 0 {
		add(object{rank: rankCluster}, "tier era", fmt.Sprintf("%016x", i.tiers.era))
	}
	if purges := i.TierPurges(); len(purges) > 0 {
		add(object{rank: rankCluster}, "deleted topics with objects", fmt.Sprint(purges))
	}
	for key, p := range trie.All(i.tiers.pointers) {
		t, _ := i.TopicByID(key.Topic)
		add(object{rankPartition, t.Name, key.Partition}, "tiered", fmt.Sprintf("offsets %d to %d, version %d", p.Start, p.End, p.Version))
	}
}
