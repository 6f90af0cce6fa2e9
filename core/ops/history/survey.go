package history

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/coordinator/group"
)

// Survey is the state of every partition and every group, without regard to ACLs. It must not be changed.
type Survey struct {
	Image   *metadata.Image
	Extents map[string][]Extent // by topic and partition, for every topic of Image
	Groups  map[string]GroupLag
	Missing Missing
	// Complete reports whether no node and no group is missing.
	Complete bool
}

// Extent is the range of offsets that consumers can read in a partition.
type Extent struct {
	Known      bool  // its leader has answered
	Leader     int32 // the broker that did
	Start, End int64
	epoch      int32
}

// Lag is how far a group is behind.
type Lag struct {
	Records int64
	// Age is how old the oldest record is that the group has not consumed, by the timestamp of its batch. It is 0 if
	// only transaction markers remain.
	Age time.Duration
	// Partial is set if something is unknown, usually because a leader is down. The true lag may then be greater.
	Partial bool
}

// Plus combines the lags of different partitions.
func (l Lag) Plus(other Lag) Lag {
	return Lag{l.Records + other.Records, max(l.Age, other.Age), l.Partial || other.Partial}
}

// PartitionLag is a group's lag in one partition.
type PartitionLag struct {
	Topic     string
	Partition int32
	Committed int64 // for a share group, the start offset
	End       int64 // -1 if it is unknown
	Lag
}

// GroupLag is a group's lag in the partitions for which it has committed an offset.
type GroupLag struct {
	Share   bool // it is a share group, whose lag leaves out the finished records after each start offset
	Members int
	Lag
	Partitions []PartitionLag // by topic and partition
}

// Topics yields the partitions of each topic.
func (g GroupLag) Topics(yield func(topic string, partitions []PartitionLag) bool) {
	for rest := g.Partitions; len(rest) > 0; {
		n := 1
		for n < len(rest) && rest[n].Topic == rest[0].Topic {
			n++
		}
		if !yield(rest[0].Topic, rest[:n]) {
			return
		}
		rest = rest[n:]
	}
}

// Total returns the combined lag of partitions.
func Total(partitions []PartitionLag) (total Lag) {
	for _, p := range partitions {
		total = total.Plus(p.Lag)
	}
	return total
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
	for name, g := range s.Groups {
		g.Lag = Total(g.Partitions)
		s.Groups[name] = g
	}
	return s
}

// addExtents prefers the later epoch, because a broker may not know yet that it has been deposed.
func (s *Survey) addExtents(broker int32, topics []topicExtents) {
	for _, t := range topics {
		if known, ok := s.Image.Topic(t.Topic); !ok || !bytes.Equal(known.ID[:], t.ID) {
			continue
		}
		extents := s.Extents[t.Topic]
		for i := range min(len(t.Partitions), len(t.Epochs), len(t.Starts), len(t.Ends)) {
			if p := t.Partitions[i]; p >= 0 && int(p) < len(extents) && (!extents[p].Known || extents[p].epoch < t.Epochs[i]) {
				extents[p] = Extent{Known: true, Leader: broker, Start: t.Starts[i], End: t.Ends[i], epoch: t.Epochs[i]}
			}
		}
	}
}

func (s *Survey) addGroup(g groupOffsets) {
	out := GroupLag{Share: g.Share, Members: g.Members}
	for _, t := range g.Topics {
		extents := s.Extents[t.Topic]
		out.Partitions = slices.Grow(out.Partitions, len(t.Partitions))
		for i := range min(len(t.Partitions), len(t.Offsets)) {
			p := PartitionLag{Topic: t.Topic, Partition: t.Partitions[i], Committed: t.Offsets[i], End: -1, Lag: Lag{Partial: true}}
			if p.Partition < 0 || int(p.Partition) >= len(extents) {
				continue
			}
			done := p.Committed
			if i < len(t.Finished) {
				done += t.Finished[i]
			}
			if e := extents[p.Partition]; e.Known {
				p.End, p.Lag = e.End, Lag{Records: max(0, e.End-done)} // the commit may have been read after the end
			}
			out.Partitions = append(out.Partitions, p)
		}
	}
	s.Groups[string(g.Group)] = out
}
