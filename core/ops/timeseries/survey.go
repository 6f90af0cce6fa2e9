package timeseries

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/coordinator/group"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/protocol/grouplag"
)

// Survey is the state of every partition and every group, without regard to ACLs. It must not be changed.
type Survey struct {
	Image   *metadata.Image
	Extents map[string][]Extent // by topic and partition, for every topic of Image
	Groups  map[string]GroupLag
	Missing Missing
	// Complete reports whether no node and no group is missing.
	Complete bool

	// unread is the lag of a group without offsets in each partition of a topic. Groups share it, so that a survey
	// grows with the stored offsets and not with groups times partitions.
	unread map[reader][]PartitionLag
}

// Extent is the range of offsets that consumers can read in a partition.
type Extent struct {
	Known      bool  // its leader has answered
	Leader     int32 // the broker that did
	Start, End int64
	stable     int64
	epoch      int32
}

// log returns the offsets that a group can read.
func (e Extent) log(isolation replica.Isolation) grouplag.Log {
	switch {
	case !e.Known:
		return grouplag.Log{End: grouplag.None}
	case isolation == replica.ReadCommitted:
		return grouplag.Log{Start: e.Start, End: e.stable}
	}
	return grouplag.Log{Start: e.Start, End: e.End}
}

// Survey asks every node. Concurrent calls share the work and its result. It fails only if ctx ends.
func (h *History) Survey(ctx context.Context) (*Survey, error) {
	shared := h.surveys.DoChan("", func() (any, error) { return h.survey(context.WithoutCancel(ctx)), nil })
	select {
	case result := <-shared:
		return result.Val.(*Survey), nil //nolint:errcheck // the function above made it
	case <-ctx.Done():
		return nil, fmt.Errorf("ask the brokers for offsets: %w", ctx.Err())
	}
}

// surveyLife is how long RecentSurvey reuses a result. It counts from the end of the survey, so that the nodes get a
// pause however long one takes.
const surveyLife = time.Second

// RecentSurvey is like Survey, but reuses its last result for a moment. It is for callers that may ask in a loop.
func (h *History) RecentSurvey(ctx context.Context) (*Survey, error) {
	if s := h.recent.Load(); s != nil {
		return s, nil
	}
	s, err := h.Survey(ctx)
	if err == nil && h.recent.CompareAndSwap(nil, s) {
		time.AfterFunc(surveyLife, func() { h.recent.Store(nil) }) // also frees the memory between scrapes
	}
	return s, err
}

func (h *History) survey(ctx context.Context) *Survey {
	answers, missing := askAll(ctx, h.askOffsets)
	s := &Survey{Image: h.cfg.Image(), Extents: map[string][]Extent{}, Groups: map[string]GroupLag{}, Missing: missing}
	for t := range s.Image.Topics() {
		s.Extents[t.Name] = make([]Extent, len(t.Partitions))
	}
	for _, a := range answers {
		s.addExtents(a.Broker, a.Value.Extents)
		if a.Value.Trouble != "" {
			s.Missing = append(s.Missing, Absence{a.Broker, fmt.Sprintf("broker %d reports only some groups: %s", a.Broker, a.Value.Trouble)})
		}
	}
	slices.SortFunc(s.Missing, func(a, b Absence) int { return cmp.Compare(a.Broker, b.Broker) })
	s.Complete = len(s.Missing) == 0 && !slices.ContainsFunc(s.Extents[group.OffsetsTopic], func(e Extent) bool { return !e.Known })
	for _, a := range answers {
		for _, g := range a.Value.Groups {
			s.addGroup(g)
		}
	}
	h.addAges(ctx, s)
	s.addTotals()
	return s
}

// addExtents prefers the later epoch, because a broker may not know yet that it has been deposed.
func (s *Survey) addExtents(broker int32, topics []topicExtents) {
	for _, t := range topics {
		if known, ok := s.Image.Topic(t.Topic); !ok || !bytes.Equal(known.ID[:], t.ID) {
			continue
		}
		extents := s.Extents[t.Topic]
		for i := range min(len(t.Partitions), len(t.Epochs), len(t.Starts), len(t.Ends), len(t.Stables)) {
			if p := t.Partitions[i]; p >= 0 && int(p) < len(extents) && (!extents[p].Known || extents[p].epoch < t.Epochs[i]) {
				extents[p] = Extent{Known: true, Leader: broker, Start: t.Starts[i], End: t.Ends[i], stable: t.Stables[i], epoch: t.Epochs[i]}
			}
		}
	}
}
