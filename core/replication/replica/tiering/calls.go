package tiering

import (
	"context"
	"fmt"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/remotelog"
	"github.com/quorate/quorate/protocol"
)

// The calls between brokers. Each has a lane of its own.
const (
	ProducersCall = "tier.producers"
	OwnsCall      = "tier.owns"
	SuspectCall   = "tier.suspect"
	UploadCall    = "tier.upload"
	StartCall     = "tier.start"
)

// call sends a request to another broker. Its timeout is too short for requests that use the store.
func (s *shared) call(ctx context.Context, broker int32, name string, args, result any) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	if _, err := s.Cluster.Call(ctx, broker, name, name, args, result); err != nil {
		return fmt.Errorf("ask broker %d: %w", broker, err)
	}
	return nil
}

var errNotCurrent = protocol.Errorf(protocol.ReplicaNotAvailable, "its replica has not caught up")

func (s *Service) task(key metadata.TierKey) *Task {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.tasks[key]
}

// Owns answers OwnsCall: it reports whether this broker owns the objects of an era.
func (s *Service) Owns(_ context.Context, era int64) (bool, error) {
	r := s.shared.ownership.claimTo(era).role
	if r == unchecked && s.shared.Store != (noStore{}) {
		return false, protocol.Errorf(protocol.BrokerNotAvailable, "it has not reached the object store yet")
	}
	return r == owner, nil
}

// SuspectRequest tells a leader that a follower has found a chunk missing or damaged.
type SuspectRequest struct {
	metadata.TierKey
	Damaged string // the chunk's name, unless it is missing
}

// Suspect answers SuspectCall.
func (s *Service) Suspect(_ context.Context, req SuspectRequest) (none struct{}, _ error) {
	if t := s.task(req.TierKey); t != nil {
		t.losses.suspect(req.Damaged)
	}
	return none, nil
}

// UploadRequest asks a replica to upload the offsets [From, Name.End) again. It uploads only the last segment among them.
type UploadRequest struct {
	metadata.TierKey
	From, Birth int64
	Name        remotelog.Name
	Mark        string // an object in the leader's store
}

// Upload answers UploadCall with the new chunk, or with a zero Entry if the replica has none of the offsets.
func (s *Service) Upload(ctx context.Context, req UploadRequest) (remotelog.Entry, error) {
	t := s.task(req.TierKey)
	if t == nil {
		return remotelog.Entry{}, errNotCurrent
	}
	e, err := t.uploadAgain(ctx, req)
	if err != nil {
		return e, protocol.Errorf(protocol.KafkaStorageError, "%v", err)
	}
	return e, nil
}

// StartRequest asks a replica where its log starts, after tiering has been turned off.
type StartRequest struct {
	metadata.TierKey
	// Final, if it is set, is the log start from which the replica must have all records.
	Final *int64
}

// LocalStart answers StartCall.
func (s *Service) LocalStart(_ context.Context, req StartRequest) (int64, error) {
	if t := s.task(req.TierKey); t != nil {
		return t.trimmer.localStart(req)
	}
	return 0, errNotCurrent
}
