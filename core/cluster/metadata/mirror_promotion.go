package metadata

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/quorate/quorate/core/cluster/metadata/trie"
)

// MinUniqueProducerID separates the producer ids that start from the clock from those that Kafka and earlier releases count from 0.
const MinUniqueProducerID int64 = 1 << 40

// PromotedEnds is how far a topic had been copied when it was promoted. Later offsets of the source hold other records.
type PromotedEnds struct {
	Topic    string
	SourceID UUID
	Ends     []int64 // by partition
}

// Mark returns the name of the EndsMark. It is stored, so it must not change.
func (e PromotedEnds) Mark() string {
	mark := fmt.Appendf(nil, "%s %x", e.Topic, e.SourceID[:])
	for _, end := range e.Ends {
		mark = fmt.Appendf(mark, " %d", end)
	}
	return string(mark)
}

// ParseEndsMark is the inverse of PromotedEnds.Mark.
func ParseEndsMark(mark string) (e PromotedEnds, err error) {
	var id []byte
	if _, err := fmt.Sscanf(mark, "%s %x", &e.Topic, &id); err != nil {
		return e, fmt.Errorf("mirror mark %q: %w", mark, err)
	}
	for _, field := range strings.Fields(mark)[2:] {
		end, err := strconv.ParseInt(field, 10, 64)
		if err != nil {
			return e, fmt.Errorf("mirror mark %q: %w", mark, err)
		}
		e.Ends = append(e.Ends, end)
	}
	e.SourceID, err = decodeUUID(id)
	return e, err
}

// CountMirrorTopics returns the number of topics that follow a source.
func (i *Image) CountMirrorTopics(source string) (n int) {
	for how := range trie.Values(i.mirrors.topics) {
		if how.Source == source {
			n++
		}
	}
	return n
}

// IsAllPromoted reports whether a mirror has promoted topics, and no others.
func (i *Image) IsAllPromoted(source string) bool {
	return i.CountMirrorTopics(source) == 0 && len(i.MirrorMarks(source, PromotedMark)) > 0
}

// IsTakenOver reports whether the promotion of its last topic has ended a mirror's copying. That is stored as a pause, which
// every release with mirrors obeys.
func (i *Image) IsTakenOver(source string) bool {
	m, _ := i.Mirror(source)
	return m.Paused && i.IsAllPromoted(source)
}
