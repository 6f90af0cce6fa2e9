package replica

import (
	"time"

	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/minfreespace"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
)

// Append writes record batches as the leader, in call order, and returns before they are durable. It
// may modify batches in place and does not retain them. It waits while the partition changes its
// replication, or its backend has no room.
//
// The error is a *protocol.Error: NOT_LEADER_OR_FOLLOWER; NOT_ENOUGH_REPLICAS if a disk is full, or if acks is -1 and the
// ISR is below min.insync.replicas; CORRUPT_MESSAGE, MESSAGE_TOO_LARGE, INVALID_RECORD or
// INVALID_TIMESTAMP, where a *record.RejectedError names the records; a producer sequence error;
// POLICY_VIOLATION on a mirror; or KAFKA_STORAGE_ERROR. Only the last may leave a partial write.
func (p *Partition) Append(batches []byte, acks int16, opts AppendOptions) (Appended, error) {
	l, err := p.leading(-1)
	if err != nil {
		return Appended{}, err
	}
	if opts.LeaderEpoch != nil && *opts.LeaderEpoch != l.epoch {
		return Appended{}, p.notLeader()
	}
	if l.mirrored && !p.endsTransaction(opts) {
		return p.refuseOnMirror(l, opts)
	}
	if err := p.admit(l, batches, acks, opts.Internal); err != nil {
		return Appended{}, err
	}
	arrived := time.Now()
	if err := p.validate(batches, l.settings, opts); err != nil {
		return Appended{}, err
	}
	stored, release, err := p.storedForm(batches, l.settings, opts)
	defer release()
	if err != nil {
		return Appended{}, err
	}
	validating := time.Since(arrived)
	var a log.Appended
	internal := opts.Internal
	l, err = p.write(l, opts.LeaderEpoch, opts.Deadline, func(l *leadership) (err error) {
		admit := func(batches []byte) error { return p.admitBatches(l, batches, internal) }
		a, err = l.via.Append(l, stored, log.AppendOptions{Guard: opts.Transaction, DeferSync: opts.DeferSync, Admit: admit})
		return err
	})
	if err == nil && a.Duplicate && !opts.Internal {
		err = p.confirmDuplicate(stored, a, l.settings.decompressLimits())
	}
	if err != nil {
		return Appended{}, err
	}
	p.host.metrics.appended(len(batches), validating, time.Since(arrived)-validating)
	if !opts.Internal && !a.Duplicate {
		p.countProduced(len(batches), a.Last+1-a.First)
		p.timeCommit(l, a.Last+1, arrived.Add(validating))
	}
	a.LogStart = p.start()
	return appended(a, l.epoch), nil
}

// CheckSize returns the error that Append would return for a batch of this size, so that an oversized
// batch need not be read.
func (p *Partition) CheckSize(bytes int) error {
	l, err := p.leading(-1)
	if err != nil {
		return err
	}
	if limit := l.settings.maxMessageBytes; limit > 0 && bytes > limit {
		return protocol.Errorf(protocol.MessageTooLarge, "records of %d bytes are larger than max.message.bytes, %d", bytes, limit)
	}
	return nil
}

// IsFull reports whether this broker leads the partition, and refuses its clients' records because a disk is full.
func (p *Partition) IsFull() bool {
	l, err := p.leading(-1)
	if err != nil {
		return false
	}
	_, full := p.fullReplica(l, minfreespace.Full)
	return full
}

func appended(a log.Appended, epoch int32) Appended {
	return Appended{
		First: a.First, Last: a.Last, End: a.Last + 1, LeaderEpoch: epoch,
		LogStart: a.LogStart, MaxTimestamp: a.MaxTimestamp, AppendTime: a.AppendTime, Duplicate: a.Duplicate,
	}
}

// validate checks every record from a client. Coordinators are trusted, and may append markers and
// several batches.
//
// It holds no lock, so slow decompression delays only its own producer. Followers and consumers rely
// on this check.
func (p *Partition) validate(batches []byte, s *settings, opts AppendOptions) error {
	limit := s.maxMessageBytes
	if opts.Internal {
		limit = 0 // a coordinator cannot split an atomic change; the log's own limit applies
	}
	err := record.Validate(batches, record.Limits{
		MaxBatchBytes: limit,
		SingleBatch:   !opts.Internal,
		AllowControl:  opts.Internal,
	})
	if err != nil || opts.Internal {
		return err
	}
	batch := record.Batch(batches)
	if batch.IsTransactional() && opts.Transaction == nil {
		return protocol.Errorf(protocol.InvalidTxnState, "a transactional batch needs a request with a transactional id")
	}
	if p.host.cfg.SkipRecordCheck {
		return nil
	}
	latest, err := batch.CheckRecords(s.recordRules(p.host.cfg.Clock.Bounds()))
	if err == nil && latest != batch.MaxTimestamp() {
		batch.SetMaxTimestamp(latest) // the time index relies on it
	}
	return err
}

// storedForm returns batches that have passed validate as the log gets them. Call release once they are appended.
func (p *Partition) storedForm(batches []byte, s *settings, opts AppendOptions) (out record.Batch, release func(), err error) {
	out, release, err = p.host.encoding.stored(batches, s, opts)
	if err == nil && !opts.Internal && !p.host.cfg.SkipRecordCheck {
		out, err = out.DeclareSize(s.decompressLimits())
	}
	return out, release, err
}

// InTransaction reports whether a producer has written here in its current transaction.
func (p *Partition) InTransaction(producerID int64, epoch int16) bool {
	return p.log.InTransaction(producerID, epoch)
}

// KnowsProducer reports whether the log checks the sequence of a producer's next batch.
func (p *Partition) KnowsProducer(producerID int64) bool { return p.log.KnowsProducer(producerID) }

// Producers returns the idempotent producers that have written here recently. The errors are those
// of Read.
func (p *Partition) Producers() ([]log.Producer, error) {
	if _, err := p.leading(-1); err != nil {
		return nil, err
	}
	return p.log.Producers(), nil
}
