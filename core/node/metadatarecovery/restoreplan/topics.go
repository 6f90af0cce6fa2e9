package restoreplan

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
)

// topic is a topic of the restored metadata.
type topic struct {
	name       string
	id         metadata.UUID
	partitions int
	config     map[string]string
	kept       bool // it is not rolled back
	requested  bool // the operator has asked for that
}

func topicOf(img *metadata.Image, t *metadata.Topic) topic {
	return topic{name: t.Name, id: t.ID, partitions: len(t.Partitions), config: img.Config(metadata.ConfigResource{Type: metadata.TopicResource, Name: t.Name})}
}

// topics returns the file's topics and the kept ones, sorted by name.
func (p *Plan) topics() ([]topic, error) {
	byName := map[string]topic{}
	for t := range p.in.File.Topics() {
		byName[t.Name] = p.keepTiering(topicOf(p.in.File, t))
	}
	// Internal topics are created on first use, so a file may lack them, or have ones that were deleted since. They are
	// always kept: without them the restored topics would lose their committed offsets and open transactions would never end.
	for _, internal := range settings.InternalTopics {
		name := internal.Name
		ids := slices.Collect(maps.Keys(p.matching(name, true)))
		if t, ok := p.present().Topic(name); ok {
			ids = []metadata.UUID{t.ID}
		}
		if len(ids) == 1 && ids[0] != byName[name].id {
			byName[name] = p.kept(name, ids[0])
		}
	}
	for _, arg := range p.in.Keep {
		found := p.matching(arg, false)
		if len(found) == 0 && !p.in.Partial {
			return nil, fmt.Errorf("--keep %q: no node has a topic with that name or id", arg)
		}
		var ids []string
		for id, name := range found {
			t := p.kept(name, id)
			t.requested = true
			byName[name] = t
			ids = append(ids, id.String())
		}
		slices.Sort(ids)
		if len(ids) > 1 {
			return nil, fmt.Errorf("--keep %q: several topics have had that name; give one of their ids instead: %s", arg, strings.Join(ids, ", "))
		}
	}
	return slices.SortedFunc(maps.Values(byName), func(a, b topic) int { return strings.Compare(a.name, b.name) }), nil
}

// matching finds the topics whose name or id is arg, in the present metadata and on the disks. It returns their names by id.
// With inUse, a copy counts only if it is a replica whose offsets and transactions fit the records that are kept.
func (p *Plan) matching(arg string, inUse bool) map[metadata.UUID]string {
	found := map[metadata.UUID]string{}
	add := func(id metadata.UUID, name string) {
		if name == arg || strings.EqualFold(id.String(), arg) {
			found[id] = name
		}
	}
	for _, s := range p.in.Surveys {
		foreign := p.split && p.history.excludes(s)
		for _, c := range s.Copies {
			if !inUse || (c.Own && !foreign) {
				add(c.TopicID, c.Topic)
			}
		}
	}
	for t := range p.present().Topics() {
		add(t.ID, t.Name)
	}
	return found
}

// kept returns a topic in its present state. If its settings are lost, it gets defaults under which no record expires.
func (p *Plan) kept(name string, id metadata.UUID) topic {
	t := topic{name: name, id: id, config: map[string]string{"cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1"}}
	if settings.IsInternalTopic(name) {
		t.config = map[string]string{"cleanup.policy": "compact"}
	}
	for _, img := range []*metadata.Image{p.in.File, p.present()} {
		if known, ok := img.TopicByID(id); ok {
			least := t.partitions
			t = topicOf(img, known)
			t.partitions = max(t.partitions, least)
		}
	}
	t.partitions = max(t.partitions, p.ownPartitions[id]) // those in between may have been on a lost disk
	for len(p.copies[partitionID{id, int32(t.partitions)}]) > 0 {
		t.partitions++
	}
	if t.partitions == 0 {
		t.partitions = 1
	}
	t.kept = true
	return t
}

func (p *Plan) topicRecords(t topic) ([]metadata.Record, error) {
	records := []metadata.Record{metadata.TopicRecord{Name: t.name, ID: t.id}}
	for n := range int32(t.partitions) {
		rec, err := p.place(t, n)
		if err != nil {
			return nil, err
		}
		records = append(records, rec)
	}
	resource := metadata.ConfigResource{Type: metadata.TopicResource, Name: t.name}
	for _, name := range slices.Sorted(maps.Keys(t.config)) {
		records = append(records, metadata.ConfigRecord{Resource: resource, Name: name, Value: new(t.config[name])})
	}
	return records, nil
}
