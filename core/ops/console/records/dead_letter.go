package records

import (
	"github.com/quorate/quorate/core/adminclient/records"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/coordinator/share/deadletter"
)

// origin is the record that a dead letter stands for.
type origin struct {
	Topic string
	records.Place
}

// URL returns the address of the record's page.
func (o origin) URL() string { return recordURL(o.Topic, o.Partition, o.Offset) }

// originOf returns nil unless the headers are a dead letter's. Any producer can write them, so they are checked.
func originOf(headers records.Headers) *origin {
	var topic, partition, offset []byte
	for name, value := range headers.All() {
		switch string(name) {
		case deadletter.TopicHeader:
			topic = value
		case deadletter.PartitionHeader:
			partition = value
		case deadletter.OffsetHeader:
			offset = value
		}
	}
	at, err := records.ParsePlace(string(partition) + "." + string(offset))
	if err != nil || !metadata.IsTopicName(string(topic)) {
		return nil
	}
	return &origin{string(topic), at}
}
