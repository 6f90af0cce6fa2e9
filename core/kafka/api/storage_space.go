package api

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/core/storage/minfreespace"
	"github.com/quorate/quorate/protocol/adminrpc"
)

// namedTopics is how many of its largest topics a broker names.
const namedTopics = 3

func (a *storageAPI) spaceOf(c access) adminrpc.Space {
	r := a.replicas.Space()
	s := adminrpc.Space{Dir: r.Dir, Free: r.Free, Floor: r.Floor, Full: r.Level >= minfreespace.Full, Resume: r.Resume}
	if r.Limited {
		s.Limit = r.Policy.Limit
	}
	s.CommitLog = r.CommitLog
	sizes := a.replicas.Sizes()
	for _, bytes := range sizes {
		s.Records += bytes
	}
	if !s.Low() {
		return s
	}
	for id, bytes := range sizes {
		if t, ok := c.img.TopicByID(id); ok && bytes > 0 && !c.hides(t.Name) {
			s.Largest = append(s.Largest, adminrpc.TopicSize{Topic: t.Name, Bytes: bytes})
		}
	}
	slices.SortFunc(s.Largest, func(a, b adminrpc.TopicSize) int {
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Topic, b.Topic))
	})
	s.Largest = s.Largest[:min(len(s.Largest), namedTopics)]
	for i, t := range s.Largest {
		s.Largest[i].Cleanup, s.Largest[i].CompactionLacks = a.replicas.Cleanup(c.img, t.Topic)
	}
	return s
}
