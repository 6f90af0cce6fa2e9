package restoreplan

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/node/configs"
)

// ErrTwoHistories is wrapped by the error that is returned when the operator must choose a history.
var ErrTwoHistories = errors.New("the nodes have two histories")

const howToChoose = "to keep one and set the other aside, run this on every node with --history and the id of a node that has it, after any ids that --history already lists; add --dry-run first to see what differs"

// The reasons for which a history of the metadata is kept.
const (
	byOperator = "--history has chosen it"
	byMajority = "most nodes had it"
	byRestore  = "the cluster has continued it since an earlier restore or recovery"
)

// preference lists the nodes whose history the operator wants to keep, the most wanted first.
type preference []int32

// rank returns the position of the most wanted of nodes, or len(p) if p lists none of them.
func (p preference) rank(nodes []int32) int {
	if at := slices.IndexFunc(p, func(id int32) bool { return slices.Contains(nodes, id) }); at >= 0 {
		return at
	}
	return len(p)
}

// favors reports whether one side of a fork has a node that is wanted more than any on the other side.
func (p preference) favors(side, other []int32) bool { return p.rank(side) < p.rank(other) }

// version is one node's metadata.
type version struct {
	Survey
	image *metadata.Image
}

// branch holds the versions that belong to one history. It is not empty.
type branch []version

func (b branch) head() version { return b[newest(b, func(v version) *Position { return v.Log })] }

func (b branch) nodes() (ids []int32) {
	for _, v := range b {
		ids = append(ids, v.Node)
	}
	return ids
}

func (b branch) has(node int32) bool { return slices.Contains(b.nodes(), node) }

func (b branch) where(match func(version) bool) branch {
	return slices.DeleteFunc(slices.Clone(b), func(v version) bool { return !match(v) })
}

func (b branch) String() string {
	head := b.head()
	if head.Changed.IsZero() {
		return "nodes " + humanize.IDs(b.nodes())
	}
	return fmt.Sprintf("nodes %s (last changed at %s)", humanize.IDs(b.nodes()), head.Changed.Format(time.RFC3339))
}

// history is the history of the metadata that a restore keeps.
type history struct {
	version          // the newest; its image is nil if no node has any metadata
	others  []branch // the histories that are set aside
	reason  string   // why it was preferred to them
	all     branch   // the versions of all nodes, in any history
	// firm reports that its partitions win even against later leader epochs. Otherwise it began with the latest restore, so
	// whatever it has written has the latest epochs.
	firm bool
	// lostStore reports that a history which is set aside was the last to continue the store, so the store has its records.
	lostStore bool
	// behind holds the versions that do not confirm the newest one, if they are a majority on a store.
	behind branch
	// undecided holds the versions that fit both sides of a store that has gone back. Their nodes may have followed either.
	undecided branch
}

// isUnconfirmed reports whether a minority may have continued a store alone, and so may have elected its own leaders.
func (h history) isUnconfirmed() bool { return len(h.behind) > 0 }

// side says which history of a store a node has followed.
type side int

const (
	keptSide side = iota // also if no store has gone back
	otherSide
	eitherSide
)

func (h history) sideOf(s Survey) side {
	switch {
	case h.excludes(s) && s.Incarnation == h.Log.Incarnation:
		return otherSide
	case h.undecided.has(s.Node):
		return eitherSide
	}
	return keptSide
}

// excludes reports whether a node has followed another history.
func (h history) excludes(s Survey) bool {
	if h.image == nil || s.Replica == 0 {
		return false
	}
	return s.Incarnation != h.Log.Incarnation || slices.ContainsFunc(h.others, func(b branch) bool { return b.has(s.Node) })
}

// hasCandidate reports whether a node of this history may lead a partition.
func (h history) hasCandidate(surveys []Survey, id partitionID) bool {
	p := h.image.Partition(id.topic, id.partition)
	return p != nil && slices.ContainsFunc(surveys, func(s Survey) bool { return slices.Contains(p.Candidates(), s.Node) && !h.excludes(s) })
}

// partitionOn returns a partition as one node's own metadata has it, or nil unless that shows it on a plugin.
func (h history) partitionOn(node int32, id partitionID) *metadata.Partition {
	for _, v := range h.all {
		if v.Node != node {
			continue
		}
		if p := v.image.Partition(id.topic, id.partition); isOnPlugin(v.image, p) {
			return p
		}
	}
	return nil
}

// chooseHistory finds the metadata that a restore continues.
func chooseHistory(surveys []Survey, chosen preference) (history, error) {
	incarnations, err := byIncarnation(surveys)
	if err != nil {
		return history{}, err
	}
	for _, node := range chosen {
		if !slices.ContainsFunc(surveys, func(s Survey) bool { return s.Node == node }) {
			return history{}, fmt.Errorf("%w: --history names node %d, which does not take part", ErrDisagree, node)
		}
	}
	if len(incarnations) == 0 {
		return history{}, nil
	}
	at, reason, err := chooseIncarnation(incarnations, chosen)
	if err != nil {
		return history{}, err
	}
	all, kept := slices.Concat(incarnations...), incarnations[at]
	others := slices.Delete(incarnations, at, at+1)
	// Nodes that were restored on their own have later leader epochs than all that the kept history began with.
	rivaled := slices.ContainsFunc(others, func(b branch) bool { return b.head().image.NextBrokerEpoch > metadata.EpochJump })
	h := history{version: kept.head(), all: all, others: others, reason: reason, firm: at > 0 || len(chosen) > 0 || rivaled}
	majority := quorum(h.image, surveys)
	if behind := kept.majorityBehind(); len(behind) >= majority && !configs.IsBuiltIn(h.Backend) {
		h.behind = behind
	}
	f := forkIn(kept)
	stopped := slices.ContainsFunc(kept, func(v version) bool { return v.Stopped }) // the operator then chooses with a file
	if f == nil || stopped {
		return h, nil
	}
	winner, loser, reason, err := f.choose(majority, chosen)
	if err != nil {
		return history{}, err
	}
	if loser == nil {
		return h, nil
	}
	return history{
		version: winner.head(), all: all, others: append(h.others, loser), reason: reason, firm: true, lostStore: loser.has(h.Node),
		undecided: kept.where(func(v version) bool { return !winner.has(v.Node) && !loser.has(v.Node) }),
	}, nil
}

// byIncarnation returns the nodes' metadata, the latest incarnation first.
func byIncarnation(surveys []Survey) (all []branch, _ error) {
	var rest branch
	for _, s := range surveys {
		if s.Log == nil {
			continue
		}
		img, err := metadata.ReadSnapshot(bytes.NewReader(s.Metadata))
		if err != nil {
			return nil, fmt.Errorf("read the metadata of node %d: %w", s.Node, err)
		}
		rest = append(rest, version{s, img})
	}
	for len(rest) > 0 {
		latest := rest.head().Log.Incarnation
		all = append(all, rest.where(func(v version) bool { return v.Log.Incarnation == latest }))
		rest = rest.where(func(v version) bool { return v.Log.Incarnation != latest })
	}
	return all, nil
}

// chooseIncarnation returns the index of the incarnation to keep. That is usually the latest, to which the nodes that a
// restore had left out now return.
func chooseIncarnation(all []branch, chosen preference) (at int, reason string, _ error) {
	if len(all) == 1 {
		return 0, "", nil
	}
	for _, node := range chosen {
		if at := slices.IndexFunc(all, func(b branch) bool { return b.has(node) }); at >= 0 {
			return at, byOperator, nil
		}
	}
	latest, img := all[0], all[0].head().image
	// Broker epochs follow the clock only in a log that has replaced another. They do not order two foundings.
	ordered, began := img.NextBrokerEpoch > metadata.EpochJump, time.UnixMicro(img.NextBrokerEpoch)
	// A restore takes a later time than the clocks show if its leader epochs need that, as they do soon after another restore.
	undated := !slices.ContainsFunc(latest, func(v version) bool { return v.Changed.IsZero() || !v.Changed.Before(began) })
	for i, earlier := range all[1:] {
		outlasted := undated || slices.ContainsFunc(earlier, func(v version) bool { return v.Changed.After(began) })
		switch {
		case ordered && len(latest) > len(earlier):
		case ordered && !hasRun(img) && len(earlier) > len(latest) && len(all) == 2:
			return i + 1, byMajority, nil
		case !ordered || outlasted:
			return 0, "", fmt.Errorf("%w: %v and %v have run as separate clusters; %s", ErrTwoHistories, latest, earlier, howToChoose)
		}
	}
	return 0, byRestore, nil
}

// hasRun reports whether any broker has registered since the restore that img comes from.
func hasRun(img *metadata.Image) bool {
	for b := range img.Brokers() {
		if !b.PredatesRestore(img.NextBrokerEpoch) {
			return true
		}
	}
	return false
}

// quorum returns how many nodes are a majority. A broker that does not take part counts as a voter.
func quorum(img *metadata.Image, surveys []Survey) int {
	voters := 0
	for b := range img.Brokers() {
		if !slices.ContainsFunc(surveys, func(s Survey) bool { return s.Node == b.ID && s.Observer }) {
			voters++
		}
	}
	return metadata.Majority(voters)
}

// fork describes one incarnation whose log has gone back, and has been continued from there. A node that stopped before
// that point is on neither side.
type fork struct {
	newer, older branch // by term and index, which order nothing across a fork
	// proven is false if the older side may only be behind.
	proven bool
}

// forkIn returns nil if nothing speaks against the newest version.
func forkIn(all branch) *fork {
	head := all.head()
	if older := all.where(head.contradicts); len(older) > 0 {
		newer := all.where(func(v version) bool {
			return !head.contradicts(v) && (older.head().contradicts(v) || v.confirms(head))
		})
		return &fork{newer: newer, older: older, proven: true}
	}
	// A store that has gone back grows to its former length again, and a revoked ACL leaves no trace. It then only shows that
	// a minority has continued alone.
	older := all.majorityBehind()
	if older == nil || len(changes(older.head().image, head.image)) == 0 {
		return nil
	}
	// A node's copy may only lag, and its records then show which side it is on.
	overwriters := head.overwriters(older)
	hasOverwritten := func(v version) bool { return slices.Contains(overwriters, v.Node) }
	older = older.where(func(v version) bool { return !hasOverwritten(v) })
	if len(older) == 0 {
		return nil
	}
	// A node that has reached head's term may have followed head and lost those records in a crash. It is then on neither side,
	// and must not make a majority with the nodes that stopped in an earlier term.
	earlier := older.where(func(v version) bool { return max(v.Log.Term, v.AppliedTerm) < head.Log.Term })
	if len(overwriters) > 0 && len(earlier) > 0 {
		older = earlier
	}
	newer := all.where(func(v version) bool { return v.confirms(head) || hasOverwritten(v) })
	return &fork{newer: newer, older: older, proven: len(overwriters) > 0}
}

// majorityBehind returns the copies that do not confirm the newest one, or nil unless they are a majority.
func (b branch) majorityBehind() branch {
	head := b.head()
	older := b.where(func(v version) bool { return v.isCopy() && v.comparesWith(head) && !v.confirms(head) })
	if !head.isCopy() || 2*len(older) <= len(b) {
		return nil
	}
	return older
}

// overwriters returns v's node if its partitions on plugins have other records in place of some that older has committed, and
// the nodes of older that have the same. Only the leader writes a record there before its commit, so one that two nodes have was
// committed too.
func (v version) overwriters(older branch) (nodes []int32) {
	surveys := []Survey{v.Survey}
	for _, w := range older {
		surveys = append(surveys, w.Survey)
	}
	for id, all := range copiesIn(surveys, history{}) {
		p := v.image.Partition(id.topic, id.partition)
		if !isOnPlugin(v.image, p) {
			continue
		}
		t := contest{copies: candidates(all, p.Replicas)}
		at := slices.IndexFunc(t.copies, func(c nodeCopy) bool { return c.node == v.Node })
		if at < 0 {
			continue
		}
		for _, c := range t.copies {
			if p.UncleanEpoch > 0 && c.LastEpoch < p.UncleanEpoch { // such an election overwrites earlier records within one history
				continue
			}
			k, shared := compareHistories(c, t.copies[at])
			if k.forked() && (c.Committed > shared || len(t.siding(c, t.copies[at])) > 1) {
				nodes = slices.Concat(nodes, []int32{v.Node}, t.siding(t.copies[at], c))
			}
		}
	}
	return nodes
}

// choose returns the side to keep, and the side to set aside, which is nil if that is only behind.
func (f *fork) choose(quorum int, chosen preference) (winner, loser branch, reason string, _ error) {
	switch {
	case chosen.favors(f.newer.nodes(), f.older.nodes()):
		return f.newer, f.older, byOperator, nil
	case chosen.favors(f.older.nodes(), f.newer.nodes()):
		return f.older, f.newer, byOperator, nil
	case !f.proven && len(f.older) < quorum: // the absent nodes may have followed the newer side
		return f.newer, nil, "", nil
	case !f.proven:
		return nil, nil, "", fmt.Errorf("%w: %v have continued without %v, so each side may have changes that the other lacks; %s", ErrTwoHistories, f.newer, f.older, howToChoose)
	case len(f.newer) >= quorum:
		return f.newer, f.older, byMajority, nil
	case len(f.older) >= quorum:
		return f.older, f.newer, byMajority, nil
	}
	return nil, nil, "", fmt.Errorf("%w: %v and %v have different metadata, and neither is a majority; %s", ErrTwoHistories, f.newer, f.older, howToChoose)
}

// isCopy reports whether the image comes from the node's copy. Only then is all of it known to have been committed.
func (v version) isCopy() bool { return !v.Copied.IsZero() }

// comparesWith reports whether two versions count their terms and indexes in the same log.
func (v version) comparesWith(w version) bool {
	apart := max(v.Log.BrokerEpoch, w.Log.BrokerEpoch) - min(v.Log.BrokerEpoch, w.Log.BrokerEpoch)
	return v.Log.Generation == w.Log.Generation && apart < metadata.EpochJump
}

// confirms reports whether v's metadata has all that head's node would have written by continuing alone: a term, its own
// registration, and the fencing of the others. The position that v's node has applied confirms nothing, because a store that
// has gone back gives out the same terms and indexes again.
func (v version) confirms(head version) bool {
	missedFencing := head.hasFenced(v.Node) && !v.hasFenced(v.Node)
	return v.Log.Term >= head.Log.Term && v.Log.BrokerEpoch >= head.Log.BrokerEpoch && !missedFencing
}

func (v version) hasFenced(node int32) bool {
	b, ok := v.image.Broker(node)
	return ok && b.Fenced
}

type entry struct{ term, index uint64 }

// committed returns the entries that the node knows to have been committed.
func (v version) committed() []entry {
	entries := []entry{{v.AppliedTerm, v.Applied}}
	if v.isCopy() {
		entries = append(entries, entry{v.Log.Term, v.Log.Index})
	}
	return slices.DeleteFunc(entries, func(e entry) bool { return e.term == 0 || e.index == 0 })
}

// contradicts reports whether no single log can have led to both versions.
func (v version) contradicts(w version) bool {
	if v.Node == w.Node || !v.comparesWith(w) {
		return false
	}
	for _, a := range v.committed() {
		for _, b := range w.committed() {
			if (a.term > b.term && a.index <= b.index) || (b.term > a.term && b.index <= a.index) {
				return true
			}
		}
	}
	earlier, later := v.image, w.image
	if earlier.Index > later.Index {
		earlier, later = later, earlier
	}
	switch {
	case !v.isCopy() || !w.isCopy() || earlier.Index == 0: // the copy that a restore leaves is from no position
		return false
	case earlier.Index == later.Index:
		return earlier.Checksum != later.Checksum
	}
	return !later.MayFollow(earlier)
}
