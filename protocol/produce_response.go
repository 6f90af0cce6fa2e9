package protocol

// ProduceResponse is a Produce response, version 0 to 13. It takes little memory for each
// partition, however many a request names.
type ProduceResponse struct {
	Version        int16
	ThrottleMillis int32
	Topics         Pieces[ProducedTopic]
	Brokers        []Endpoint // v10
}

// ProduceByID is the first version of Produce that names topics by id.
const ProduceByID = 13

// ProducedTopic is one topic of a ProduceResponse: by name, and from ProduceByID on by id.
type ProducedTopic struct {
	Name       string
	Partitions Pieces[ProducedPartition]
	ID         [16]byte
}

// ProducedPartition is one partition of a ProduceResponse.
type ProducedPartition struct {
	Partition  int32
	ErrorCode  int16
	BaseOffset int64
	// AppendTime is -1 if the records keep their producer's timestamps.
	AppendTime int64
	LogStart   int64
	// Leader and LeaderEpoch identify the leader to ask instead (KIP-951), or are -1.
	Leader, LeaderEpoch int32
	Fault               *ProduceFault // nil: no detail beyond the code
}

// ProduceFault explains why records were rejected (KIP-467).
type ProduceFault struct {
	Message *string
	Records []RejectedRecord
}

// RejectedRecord is one record that caused its batch to be rejected.
type RejectedRecord struct {
	Index  int32 // in the batch
	Reason string
}

// NewProducedPartition returns a response without offsets.
func NewProducedPartition(partition int32) ProducedPartition {
	return ProducedPartition{Partition: partition, BaseOffset: -1, AppendTime: -1, LogStart: -1, Leader: -1, LeaderEpoch: -1}
}

// Key is 0.
func (*ProduceResponse) Key() int16 { return KeyProduce }

// SetVersion sets the version to encode.
func (r *ProduceResponse) SetVersion(version int16) { r.Version = version }

// IsFlexible reports whether the version has tagged fields.
func (r *ProduceResponse) IsFlexible() bool { return r.Version >= flexibleProduce }

// Throttle returns throttle_time_ms, and whether the client pauses on its own (KIP-219).
func (r *ProduceResponse) Throttle() (millis int32, afterwards bool) {
	return r.ThrottleMillis, r.Version >= 6
}

// SetThrottle sets throttle_time_ms.
func (r *ProduceResponse) SetThrottle(millis int32) { r.ThrottleMillis = millis }

// AppendTo appends the response without its header.
func (r *ProduceResponse) AppendTo(dst []byte) []byte {
	e := encoder{dst: dst, version: r.Version, flexible: r.IsFlexible()}
	e.length(r.Topics.Len())
	for t := range r.Topics.All {
		if r.Version >= ProduceByID {
			e.dst = append(e.dst, t.ID[:]...)
		} else {
			e.string(t.Name)
		}
		e.length(t.Partitions.Len())
		for p := range t.Partitions.All {
			e.produced(p)
		}
		e.noTags()
	}
	if e.version >= 1 {
		e.int32(r.ThrottleMillis)
	}
	if e.flexible {
		e.brokers(r.Brokers, produceHintsSince)
	}
	return e.dst
}

func (e *encoder) produced(p *ProducedPartition) {
	e.int32(p.Partition)
	e.int16(p.ErrorCode)
	e.int64(p.BaseOffset)
	if e.version >= 2 {
		e.int64(p.AppendTime)
	}
	if e.version >= 5 {
		e.int64(p.LogStart)
	}
	if e.version >= 8 {
		e.fault(p.Fault)
	}
	if e.flexible {
		e.leader(p.Leader, p.LeaderEpoch)
	}
}

func (e *encoder) fault(f *ProduceFault) {
	if f == nil {
		f = &ProduceFault{}
	}
	e.length(len(f.Records))
	for i := range f.Records {
		e.int32(f.Records[i].Index)
		e.string(f.Records[i].Reason)
		e.noTags()
	}
	e.nullableString(f.Message)
}

// produceHintsSince is the first version of Produce whose tags name new leaders (KIP-951).
const produceHintsSince = 10

// leader appends the tags of a partition.
func (e *encoder) leader(id, epoch int32) {
	if (id == -1 && epoch == -1) || e.version < produceHintsSince {
		e.noTags()
		return
	}
	e.dst = append(e.dst, 1, 0, 9) // one tag, number 0, and its size
	e.int32(id)
	e.int32(epoch)
	e.noTags()
}
