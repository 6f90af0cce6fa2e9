package coordinator

import (
	"context"
	"errors"

	"github.com/quorate/quorate/protocol"
)

// Errors for events that cannot run. Clients retry all of them; the first makes them look for the
// coordinator again.
var (
	ErrNotCoordinator = protocol.Errorf(protocol.NotCoordinator, "this broker does not lead the requested partition")
	ErrLoading        = protocol.Errorf(protocol.CoordinatorLoadInProgress, "the coordinator is loading its partition")
	ErrBusy           = protocol.Errorf(protocol.CoordinatorNotAvailable, "the coordinator is overloaded")
	// ErrUncertain is returned for records that may or may not be committed.
	ErrUncertain = protocol.Errorf(protocol.CoordinatorNotAvailable, "the write was not committed in time; it may still be committed")
)

// verdict is what a partition error means for the shard.
type verdict int

const (
	refused   verdict = iota // the records are certainly not in the log; nothing else is lost
	deposed                  // another broker leads, or this one leads in another epoch
	uncertain                // the records may be in the log
)

// refusals are the partition errors that mean nothing was written.
var refusals = map[protocol.ErrorCode]bool{
	protocol.NotEnoughReplicas:        true,
	protocol.MessageTooLarge:          true,
	protocol.RecordListTooLarge:       true,
	protocol.InvalidRecord:            true,
	protocol.InvalidTimestamp:         true,
	protocol.CorruptMessage:           true,
	protocol.PolicyViolation:          true,
	protocol.UnsupportedVersion:       true,
	protocol.UnknownTopicOrPartition:  true,
	protocol.UnknownTopicID:           true,
	protocol.LeaderNotAvailable:       true,
	protocol.ThrottlingQuotaExceeded:  true,
	protocol.TopicAuthorizationFailed: true,
}

// producerRefusals mean that nothing was written because of the transactional producer that the
// records belong to. They are passed on to that producer.
var producerRefusals = map[protocol.ErrorCode]bool{
	protocol.InvalidProducerEpoch:         true,
	protocol.InvalidTxnState:              true,
	protocol.TransactionCoordinatorFenced: true,
}

func classifyAppendError(err error) verdict {
	switch code := protocol.CodeOf(err); {
	case isDeposed(code):
		return deposed
	case refusals[code], producerRefusals[code]:
		return refused
	}
	return uncertain
}

func isDeposed(code protocol.ErrorCode) bool {
	switch code {
	case protocol.NotLeaderOrFollower, protocol.FencedLeaderEpoch, protocol.UnknownLeaderEpoch:
		return true
	}
	return false
}

// isSlow reports whether the records are in the log and may still be committed.
func isSlow(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) ||
		protocol.CodeOf(err) == protocol.NotEnoughReplicasAfterAppend ||
		protocol.CodeOf(err) == protocol.RequestTimedOut
}

// answerFor maps a refused append to the client's error: either a retriable error or a report
// that the write was too large.
func answerFor(err error) error {
	switch code := protocol.CodeOf(err); {
	case code == protocol.MessageTooLarge, code == protocol.RecordListTooLarge, producerRefusals[code]:
		return err
	}
	return protocol.Errorf(protocol.CoordinatorNotAvailable, "the coordinator's partition is not accepting writes: %v", err)
}
