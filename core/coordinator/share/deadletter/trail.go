package deadletter

import (
	"bytes"
	"slices"
	"strings"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol/record"
)

// trailHeader lists the dead-letter topics that a record was in before the one that TopicHeader names, separated
// by commas. Kafka has no such header, and only a record's third dead letter and later ones have it.
const trailHeader = "__quorate.dlq.trail"

// maxTrail is how many topics a trail lists. It keeps the latest ones.
const maxTrail = 15

// trail lists the dead-letter topics that a record was in before its current one. It only informs readers: a person who
// sends a letter back copies its headers, so they cannot show that a record circles.
type trail []string

// trailOf returns the trail of a record in a dead-letter topic.
func trailOf(o original, img *metadata.Image) (t trail) {
	name, rest := o.previous, o.trail
	for range maxTrail { // from the latest to the earliest, since a producer can make the header long
		if topic, exists := img.Topic(string(name)); exists && takesLetters(img, topic.Name) {
			t = append(t, topic.Name)
		}
		comma := bytes.LastIndexByte(rest, ',')
		name, rest = rest[comma+1:], rest[:max(comma, 0)]
	}
	slices.Reverse(t)
	return t
}

// note keeps a header if it is part of the record's trail.
func (o *original) note(key, value []byte) {
	switch string(key) {
	case TopicHeader:
		o.previous = value
	case trailHeader:
		o.trail = value
	}
}

func (t trail) appendHeader(headers []record.Header) []record.Header {
	if len(t) == 0 {
		return headers
	}
	return append(headers, record.Header{Key: trailHeader, Value: []byte(strings.Join(t, ","))})
}
