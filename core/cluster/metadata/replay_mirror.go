package metadata

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/core/cluster/metadata/metadatapb"
	"github.com/quorate/quorate/core/cluster/metadata/trie"
)

// mirrorChange is one of the records below.
type mirrorChange interface {
	replay(*Image) error
	encode() *metadatapb.Record
}

// MirrorRecord creates or replaces a mirror, or removes one that has no topics, with its marks.
type MirrorRecord struct {
	Mirror
	Remove bool
}

// MirrorTopicRecord says how a topic is mirrored. With Remove, the topic becomes an ordinary one.
type MirrorTopicRecord struct {
	MirrorTopic
	Remove bool
}

// MirrorPositionRecord replaces a mirrored partition's position.
type MirrorPositionRecord struct {
	TopicID   UUID
	Partition int32
	MirrorPosition
}

// MirrorMarkRecord sets or removes a mark.
type MirrorMarkRecord struct {
	MirrorMark
	Remove bool
}

func (MirrorRecord) isRecord()         {}
func (MirrorTopicRecord) isRecord()    {}
func (MirrorPositionRecord) isRecord() {}
func (MirrorMarkRecord) isRecord()     {}

func (rec MirrorRecord) replay(next *Image) error {
	all := &next.mirrors
	if !rec.Remove {
		all.sources = trie.With(all.sources, topicName(rec.Source), rec.Mirror)
		return nil
	}
	for t := range next.MirrorTopics(rec.Source) {
		return fmt.Errorf("replay the removal of mirror %q: it still has topic %s", rec.Source, t.Name)
	}
	for m := range trie.All(all.marks) {
		if m.Source == rec.Source {
			all.marks = trie.Without(all.marks, m)
		}
	}
	all.sources = trie.Without(all.sources, topicName(rec.Source))
	return nil
}

func (rec MirrorTopicRecord) replay(next *Image) error {
	t, exists := next.TopicByID(rec.TopicID)
	switch _, known := next.Mirror(rec.Source); {
	case !exists || !known:
		return fmt.Errorf("replay mirrored topic: unknown topic %s or mirror %q", rec.TopicID, rec.Source)
	case rec.Remove:
		next.mirrors.forget(t)
	default:
		next.mirrors.topics = trie.With(next.mirrors.topics, t.ID, rec.MirrorTopic)
	}
	return nil
}

func (rec MirrorPositionRecord) replay(next *Image) error {
	if !next.IsMirrored(rec.TopicID) || next.Partition(rec.TopicID, rec.Partition) == nil {
		return fmt.Errorf("replay mirror position: %s-%d is not mirrored", rec.TopicID, rec.Partition)
	}
	next.mirrors.positions = trie.With(next.mirrors.positions, positionKey{rec.TopicID, rec.Partition}, rec.MirrorPosition)
	return nil
}

func (rec MirrorMarkRecord) replay(next *Image) error {
	switch _, known := next.Mirror(rec.Source); {
	case !known || !slices.Contains(markKinds, rec.Kind):
		return fmt.Errorf("replay mirror mark: unknown mirror %q or kind %q", rec.Source, rec.Kind)
	case rec.Remove:
		next.mirrors.marks = trie.Without(next.mirrors.marks, rec.MirrorMark)
	default:
		next.mirrors.marks = trie.With(next.mirrors.marks, rec.MirrorMark, struct{}{})
	}
	return nil
}

// forget drops a topic that is promoted or deleted.
func (m *mirrors) forget(t *Topic) {
	if _, mirrored := trie.Get(m.topics, t.ID); !mirrored {
		return
	}
	m.topics = trie.Without(m.topics, t.ID)
	for n := range t.Partitions {
		m.positions = trie.Without(m.positions, positionKey{t.ID, int32(n)})
	}
}

// forgetEpochs is for an image that may be older than the logs. Its epochs would make later records look diverged.
func (m *mirrors) forgetEpochs() {
	for key, p := range trie.All(m.positions) {
		m.positions = trie.With(m.positions, key, p.WithoutEpochs())
	}
}

func (i *Image) appendMirrors(records []Record) []Record {
	for _, m := range i.allMirrors() {
		records = append(records, MirrorRecord{Mirror: m})
		for t, how := range i.MirrorTopics(m.Source) {
			records = append(records, MirrorTopicRecord{MirrorTopic: how})
			for n := range int32(len(t.Partitions)) {
				if p, ok := trie.Get(i.mirrors.positions, positionKey{t.ID, n}); ok {
					records = append(records, MirrorPositionRecord{t.ID, n, p})
				}
			}
		}
		for _, kind := range markKinds {
			for _, name := range i.MirrorMarks(m.Source, kind) {
				records = append(records, MirrorMarkRecord{MirrorMark: MirrorMark{m.Source, kind, name}})
			}
		}
	}
	return records
}

// describeMirrors adds only what an image has.
func describeMirrors(i *Image, out map[object]fields) {
	add := func(t object, name string, value any) {
		out[t] = append(out[t], field{name, strings.Trim(fmt.Sprintf("%+v", value), "{}")})
	}
	for _, rec := range i.appendMirrors(nil) {
		switch rec := rec.(type) {
		case MirrorRecord:
			add(object{rank: rankCluster}, "mirror "+rec.Source, rec.Mirror)
		case MirrorMarkRecord:
			add(object{rank: rankCluster}, "mirror "+rec.Source+": "+rec.Name, rec.Kind)
		case MirrorTopicRecord:
			t, _ := i.TopicByID(rec.TopicID)
			add(object{rank: rankTopic, name: t.Name}, "mirror", rec.MirrorTopic)
		case MirrorPositionRecord:
			t, _ := i.TopicByID(rec.TopicID)
			add(object{rankPartition, t.Name, rec.Partition}, "mirror", rec.MirrorPosition)
		}
	}
}
