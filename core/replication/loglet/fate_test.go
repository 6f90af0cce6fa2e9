package loglet

import (
	"iter"
	"slices"
	"testing"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/test/must"
)

// A situation is a log whose slot 1 belongs to a partition, and the metadata about both.
type situation struct {
	evidence
	loglet    string // "exists", "removed" or "unborn"
	partition string // "carried", "sealed", "elected", "deleted" or "unknown"
	img       *metadata.Image
}

func imageWith(t *testing.T, loglet, partition string) *metadata.Image {
	topic := metadata.TopicRecord{Name: "orders", ID: theTopic}
	at := func(epoch, unclean int32) metadata.Record {
		return metadata.PartitionRecord{TopicID: theTopic, Replicas: []int32{1}, ISR: []int32{1}, Leader: 1, LeaderEpoch: epoch, UncleanEpoch: unclean}
	}
	records := map[string][]metadata.Record{
		"exists":  {metadata.LogletRecord{ID: theLoglet, Backend: "raft", Leader: metadata.NoLeader, Members: []consensus.Member{{BrokerID: 2}}, Slots: 1}},
		"removed": {metadata.LogletIDRecord{Next: theLoglet + 1}},
		"carried": {topic, at(7, 0)},
		"sealed":  {topic, at(8, 0)},
		"elected": {topic, at(1008, 1008)},
		"deleted": {topic, at(7, 0), metadata.RemoveTopicRecord{ID: theTopic}},
	}
	d := metadata.NewDelta(metadata.Empty())
	must.NoError(t, d.ReplayAll(slices.Concat(records[loglet], records[partition])))
	return d.Snapshot()
}

// allEvidence yields every combination, except that the image decides on unborn.
func allEvidence(yield func(evidence) bool) {
	for bits := range 1 << 9 {
		set := func(n int) bool { return bits>>n&1 == 1 }
		e := evidence{
			drained: map[uint32]bool{1: set(0)}, starting: set(1), onStore: set(2), hasAside: set(3), sawEnd: set(4), slots: 1,
			saved: set(5), gone: set(6), unreadable: set(7),
		}
		if set(8) {
			e.labels = []Label{{Slot: 1, Topic: theTopic, Epoch: 7}}
		}
		for _, e.stranded = range []finding{unknown, none, some} {
			if !yield(e) {
				return
			}
		}
	}
}

func allSituations(t *testing.T) iter.Seq[situation] {
	return func(yield func(situation) bool) {
		for _, loglet := range []string{"exists", "removed", "unborn"} {
			for _, partition := range []string{"carried", "sealed", "elected", "deleted", "unknown"} {
				img := imageWith(t, loglet, partition)
				for e := range allEvidence {
					e.unborn = loglet == "unborn"
					if !yield(situation{e, loglet, partition, img}) {
						return
					}
				}
			}
		}
	}
}

// Invariant 6, and its converse: a log that is of no use does not stay.
func TestFateInEverySituation(t *testing.T) {
	for s := range allSituations(t) {
		got, reason := fateOf(theLoglet, s.evidence, s.img)
		var (
			labeled   = len(s.labels) > 0
			leftClean = s.partition == "sealed" || s.partition == "deleted"
			ended     = s.loglet == "removed" && !s.starting
			local     = !s.onStore
			stranded  = s.stranded == some
			inDoubt   = stranded || (labeled && !leftClean && !s.drained[1])
			elected   = s.partition == "elected"
			// knownClean is all that lets one member delete the log of the others without reading it.
			knownClean = s.sawEnd && labeled && leftClean && !stranded
			wakes      = s.starting && local && !s.unborn
		)
		for rule, broken := range map[string]bool{
			"every fate has a reason":                   reason == "",
			"only a removed loglet loses its log":       !ended && (got == destroy || got == retire || got == evacuate),
			"a log in doubt is not destroyed":           got == destroy && inDoubt && (local || !s.gone),
			"a shared log goes only if it is safe":      got == retire && !s.saved && !knownClean,
			"a local log needs no store":                local && (got == retire || got == evacuate),
			"a store is not copied with a directory":    s.onStore && (got == copyAside || got == inspect),
			"only a stopped backend is inspected":       got == inspect && (!s.starting || s.stranded != unknown),
			"an evacuation is possible, and ends":       got == evacuate && (!s.hasAside || s.saved || s.gone || s.unreadable),
			"a log of the future is set aside":          s.starting && s.unborn != (got == setAside),
			"stranded records are not trimmed":          local && stranded && s.loglet == "exists" && got != copyAside,
			"a label shows them after a restart":        wakes && s.loglet == "exists" && labeled && elected && got != copyAside,
			"without a label, the log is read":          wakes && !labeled && elected && s.stranded == unknown && got != inspect,
			"nothing is copied without a cause":         got == copyAside && !stranded && (!labeled || !elected),
			"a local log of no use is destroyed":        ended && local && !inDoubt && got != destroy,
			"a local log in doubt is set aside":         ended && local && inDoubt && got != setAside,
			"a shared log that is safe is retired":      ended && s.onStore && !s.gone && (s.saved || knownClean) && got != retire,
			"a shared log that can be read is not left": ended && s.onStore && s.hasAside && !s.unreadable && got == setAside,
		} {
			if broken {
				t.Fatalf("fate %d (%s) breaks the rule %q: the loglet %s, the partition is %s, %+v", got, reason, rule, s.loglet, s.partition, s.evidence)
			}
		}
	}
}

// A member that was away may have records in its log that its partition lacks. If the in-sync replicas lose theirs, those are the last.
func TestALogStaysUntilItsReplicaHasCaughtUp(t *testing.T) {
	for _, tt := range []struct {
		replicas, isr []int32
		unclean       int32
		want          fate
	}{
		{[]int32{1, 2}, []int32{1}, 0, keep},
		{[]int32{1, 2}, []int32{1, 2}, 0, destroy},
		{[]int32{1, 3}, []int32{1}, 0, destroy},
		{[]int32{1, 2}, []int32{2}, 9, setAside},
	} {
		d := metadata.NewDelta(imageWith(t, "removed", "unknown"))
		must.NoError(t, d.ReplayAll([]metadata.Record{
			metadata.TopicRecord{Name: "orders", ID: theTopic},
			metadata.PartitionRecord{TopicID: theTopic, Replicas: tt.replicas, ISR: tt.isr, Leader: tt.isr[0], LeaderEpoch: 9, UncleanEpoch: tt.unclean},
		}))
		e := evidence{broker: 2, labels: []Label{{Slot: 1, Topic: theTopic, Epoch: 7}}}
		if got, reason := fateOf(theLoglet, e, d.Snapshot()); got != tt.want {
			t.Errorf("%+v: got the fate %d, because %s", tt, got, reason)
		}
	}
}
