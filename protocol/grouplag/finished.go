package grouplag

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// finishedTag extends DescribeShareGroupOffsets, whose lag does not say which offsets are finished. It is empty on a
// group of the request. On a partition of the response it holds the first and the last offset of each run.
const finishedTag = 10130

const runBytes = 16

// AskFinished asks for the offsets that a share group has finished beyond its start offsets.
func AskFinished(g *kmsg.DescribeShareGroupOffsetsRequestGroup) {
	g.UnknownTags.Set(finishedTag, []byte{})
}

// AsksFinished reports whether a request has passed AskFinished.
func AsksFinished(g *kmsg.DescribeShareGroupOffsetsRequestGroup) bool {
	_, asked := tagged(&g.UnknownTags)
	return asked
}

// AttachFinished answers AskFinished for one partition.
func AttachFinished(p *kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition, finished []Run) {
	encoded := make([]byte, 0, len(finished)*runBytes)
	for _, r := range finished {
		encoded = binary.BigEndian.AppendUint64(encoded, uint64(r.First))
		encoded = binary.BigEndian.AppendUint64(encoded, uint64(r.Last))
	}
	p.UnknownTags.Set(finishedTag, encoded)
}

// ReadFinished returns the runs of AttachFinished. known is false if the broker sent none, as Kafka does.
func ReadFinished(p *kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition) (finished []Run, known bool) {
	encoded, known := tagged(&p.UnknownTags)
	if !known || len(encoded)%runBytes != 0 {
		return nil, false
	}
	for ; len(encoded) > 0; encoded = encoded[runBytes:] {
		finished = append(finished, Run{int64(binary.BigEndian.Uint64(encoded)), int64(binary.BigEndian.Uint64(encoded[8:]))})
	}
	return finished, true
}

func tagged(tags *kmsg.Tags) (value []byte, found bool) {
	tags.Each(func(tag uint32, v []byte) {
		if tag == finishedTag {
			value, found = v, true
		}
	})
	return value, found
}
