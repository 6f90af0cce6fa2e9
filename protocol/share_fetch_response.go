package protocol

import (
	"encoding/binary"
	"fmt"
	"math"
)

// ShareFetchResponse is a ShareFetch response, version 1 or 2.
type ShareFetchResponse struct {
	Version        int16
	ThrottleMillis int32
	ErrorCode      int16
	ErrorMessage   *string
	LockMillis     int32 // how long the acquired records stay locked
	// Partitions of one topic should be adjacent, so that they share its entry on the wire.
	Partitions []SharedPartition
	Brokers    []Endpoint
}

// SharedPartition is one partition of a ShareFetchResponse.
type SharedPartition struct {
	TopicID      [16]byte
	Partition    int32
	ErrorCode    int16
	ErrorMessage *string
	// AckErrorCode and AckErrorMessage answer the request's acknowledgements.
	AckErrorCode    int16
	AckErrorMessage *string
	// Leader and LeaderEpoch identify the leader to ask instead, or are -1.
	Leader, LeaderEpoch int32
	// Records are whole batches in ascending order. They may contain more than Acquired.
	Records  []Records
	Acquired []AcquiredRecords
}

// AcquiredRecords is a range of offsets that is locked for the member, with the number of this delivery.
type AcquiredRecords struct {
	First, Last int64
	Deliveries  int16
}

// Key is 78.
func (*ShareFetchResponse) Key() int16 { return 78 }

// SetVersion sets the version to encode.
func (r *ShareFetchResponse) SetVersion(version int16) { r.Version = version }

// IsFlexible is true for all versions.
func (*ShareFetchResponse) IsFlexible() bool { return true }

// Throttle returns throttle_time_ms, and that the client pauses on its own (KIP-219).
func (r *ShareFetchResponse) Throttle() (millis int32, afterwards bool) {
	return r.ThrottleMillis, true
}

// SetThrottle sets throttle_time_ms.
func (r *ShareFetchResponse) SetThrottle(millis int32) { r.ThrottleMillis = millis }

// Release releases all records.
func (r *ShareFetchResponse) Release() {
	for i := range r.Partitions {
		for _, records := range r.Partitions[i].Records {
			records.Release()
		}
		r.Partitions[i].Records = nil
	}
}

// RecordsSize returns the total size of the records in bytes.
func (r *ShareFetchResponse) RecordsSize() (n int) {
	for i := range r.Partitions {
		n += r.Partitions[i].recordsSize()
	}
	return n
}

func (p *SharedPartition) recordsSize() (n int) {
	for _, records := range p.Records {
		n += records.Size()
	}
	return n
}

// AppendFrame appends the length-prefixed response without the records, and returns their positions.
func (r *ShareFetchResponse) AppendFrame(dst []byte, correlationID int32) ([]byte, []Insert, error) {
	e := fetchEncoder{dst: dst, version: r.Version, flexible: true}
	e.int32(0) // the length
	e.int32(correlationID)
	e.noTags()
	e.int32(r.ThrottleMillis)
	e.int16(r.ErrorCode)
	e.nullableString(r.ErrorMessage)
	e.int32(r.LockMillis)
	var topics [][]SharedPartition
	for from, i := 0, 1; i <= len(r.Partitions); i++ {
		if i == len(r.Partitions) || r.Partitions[i].TopicID != r.Partitions[from].TopicID {
			topics, from = append(topics, r.Partitions[from:i]), i
		}
	}
	e.length(len(topics))
	for _, partitions := range topics {
		e.dst = append(e.dst, partitions[0].TopicID[:]...)
		e.length(len(partitions))
		for i := range partitions {
			e.sharedPartition(&partitions[i])
		}
		e.noTags()
	}
	e.endpoints(r.Brokers)
	e.noTags()
	size := len(e.dst) - len(dst) - 4 + r.RecordsSize()
	if size > math.MaxInt32 {
		return dst, nil, fmt.Errorf("a share fetch response of %d bytes does not fit into a frame", size)
	}
	binary.BigEndian.PutUint32(e.dst[len(dst):], uint32(size))
	return e.dst, e.inserts, nil
}

func (e *fetchEncoder) sharedPartition(p *SharedPartition) {
	e.int32(p.Partition)
	e.int16(p.ErrorCode)
	e.nullableString(p.ErrorMessage)
	e.int16(p.AckErrorCode)
	e.nullableString(p.AckErrorMessage)
	e.int32(p.Leader)
	e.int32(p.LeaderEpoch)
	e.noTags()
	e.length(p.recordsSize())
	for _, records := range p.Records {
		e.inserts = append(e.inserts, Insert{len(e.dst), records})
	}
	e.length(len(p.Acquired))
	for _, a := range p.Acquired {
		e.int64(a.First)
		e.int64(a.Last)
		e.int16(a.Deliveries)
		e.noTags()
	}
	e.noTags()
}
