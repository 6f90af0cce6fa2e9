package replica

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/protocol"
)

// HighWatermarkOffset makes DeleteRecords delete all committed records.
const HighWatermarkOffset int64 = -1

// lowWatermarkPoll is how often AwaitLowWatermark checks without being woken. Fencing a broker outside
// the ISR causes no wake-up.
const lowWatermarkPoll = 200 * time.Millisecond

// DeleteRecords starts to advance the log start to offset and returns it, with HighWatermarkOffset
// resolved. An offset at or before the start changes nothing. AwaitLowWatermark waits until the replicas
// have advanced theirs durably; files are removed in the background.
//
// The errors are NOT_LEADER_OR_FOLLOWER, POLICY_VIOLATION if the topic is only compacted or a mirror,
// OFFSET_OUT_OF_RANGE for an offset that is negative or above the high watermark, and
// KAFKA_STORAGE_ERROR.
func (p *Partition) DeleteRecords(ctx context.Context, offset int64) (before int64, err error) {
	l, err := p.leading(-1)
	if err != nil {
		return -1, err
	}
	if l.mirrored && !p.passesLostChunk(offset) {
		return -1, p.readOnly()
	}
	if l.settings.compacts && !l.settings.deletes {
		return -1, protocol.Errorf(protocol.PolicyViolation, "records of %s cannot be deleted: cleanup.policy is compact; add delete to the policy first", p)
	}
	mark := p.highWatermark.Load()
	if offset == HighWatermarkOffset {
		offset = mark
	}
	if offset < 0 || offset > mark {
		return -1, protocol.Errorf(protocol.OffsetOutOfRange, "records of %s can be deleted up to the high watermark, %d, not to %d", p, mark, offset)
	}
	if err := p.raiseStart(ctx, l, offset); err != nil {
		return -1, err
	}
	level := slog.LevelInfo
	if strings.HasSuffix(p.topic, "-repartition") { // Kafka Streams purges these every 30 seconds
		level = slog.LevelDebug
	}
	p.logger.Log(ctx, level, "deleted records", "before", offset, "start", max(offset, p.start()))
	return offset, nil
}

// raiseStart starts to move the log start to a committed offset.
func (p *Partition) raiseStart(ctx context.Context, l *leadership, offset int64) error {
	if err := p.deleteTiered(ctx, offset); err != nil {
		return err
	}
	deadline, _ := ctx.Deadline()
	_, err := p.write(l, nil, deadline, func(l *leadership) error { return l.via.DeleteRecords(l, offset) })
	return err
}

// DeleteRecords moves the leader's start durably. Followers move theirs when they fetch.
func (r *inSyncReplicas) DeleteRecords(_ *leadership, offset int64) error {
	if err := r.beginWrite(); err != nil {
		return err
	}
	defer r.writing.Add(-1)
	if err := r.discarder.deleteBefore(offset); err != nil {
		return r.logError("delete records of", err)
	}
	return nil
}

// AwaitLowWatermark waits until the start of every live or electable replica has reached
// offset, and returns the smallest start. The error is NOT_LEADER_OR_FOLLOWER if
// leadership is lost meanwhile. When ctx ends, it returns REQUEST_TIMED_OUT with the
// current low watermark.
func (p *Partition) AwaitLowWatermark(ctx context.Context, offset int64) (low int64, err error) {
	c := make(chan struct{}, 1)
	p.waiters.start.add(c, offset)
	defer p.waiters.start.remove(c)
	tick := time.NewTicker(lowWatermarkPoll)
	defer tick.Stop()
	for {
		low, err := p.via().LowWatermark(offset)
		if err == nil && low >= offset && p.start() < offset { // the partition has become tiered meanwhile
			err = p.deleteTiered(ctx, offset)
		}
		if low = min(low, p.start()); err != nil || low >= offset {
			return low, err
		}
		select {
		case <-c:
		case <-tick.C:
		case <-ctx.Done():
			return low, protocol.Errorf(protocol.RequestTimedOut, "some replicas of %s have not yet deleted the records before offset %d; the slowest replica still starts at offset %d and will catch up once its broker runs", p, offset, low)
		}
	}
}

func (r *inSyncReplicas) LowWatermark(int64) (int64, error) {
	l := r.leadership.Load()
	if _, err := r.checkLeader(l, -1); err != nil {
		return -1, err
	}
	img := r.host.images.Current()
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.leader.followers.LowWatermark(r.log.Start(), img, slices.Concat(l.isr, l.elr)), nil
}

// announceStart reports whether the log start is new to a follower; see isr.Tracker.AnnounceStart.
func (lr *leaderRole) announceStart(id int32, start int64) (news bool) {
	lr.mu.Lock()
	defer lr.mu.Unlock()
	return lr.followers.AnnounceStart(id, start)
}
