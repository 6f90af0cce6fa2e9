package api

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/protocol"
)

// listOffsets answers ListOffsets (key 2), v1 to v11.
//
//	timestamp -1  the latest offset visible at the isolation level
//	          -2  the earliest offset
//	          -3  the offset of the largest timestamp (v7, KIP-734)
//	          -4  the earliest local offset (v8, KIP-405)
//	          -5  the last offset in remote storage (v9, KIP-1005)
//	          -6  the first offset to be copied there (v11, KIP-1023)
//	    0 and up  the first offset with a timestamp at or after it
//
// Finding a timestamp may require decompressing a batch. As in Kafka, a partition that is listed
// twice is refused; otherwise a one-megabyte request could cause minutes of decompression.
func (a *partitionAPI) listOffsets(ctx context.Context, s *Session, req *kmsg.ListOffsetsRequest) (*kmsg.ListOffsetsResponse, error) {
	img := a.images.Current()
	resp := kmsg.NewPtrListOffsetsResponse()
	named := timesNamed(req)
	var downloads []tieredLookup
	for i, t := range req.Topics {
		out := kmsg.NewListOffsetsResponseTopic()
		out.Topic = t.Topic
		topic, ok := img.Topic(t.Topic)
		for j, p := range t.Partitions {
			part := kmsg.NewListOffsetsResponseTopicPartition()
			part.Partition = p.Partition
			part.Offset, part.Timestamp, part.LeaderEpoch = -1, -1, -1
			err := error(protocol.Errorf(protocol.UnknownTopicOrPartition, "no topic %q", t.Topic))
			switch {
			case ok && a.self.dismisses(s) && a.self.checkContact(topic, p.Partition) != nil:
				err = errLost
			case ctx.Err() != nil:
				return nil, ctx.Err() // the client is no longer waiting
			case named[partitionName{t.Topic, p.Partition}] > 1:
				err = protocol.Errorf(protocol.InvalidRequest, "%s-%d is named more than once", t.Topic, p.Partition)
			case ok:
				err = a.listOffset(topic, req, &p, &part)
			}
			if a.settleLookup(req, &part, err) {
				downloads = append(downloads, tieredLookup{topic, i, j})
			}
			out.Partitions = append(out.Partitions, part)
		}
		resp.Topics = append(resp.Topics, out)
	}
	if len(downloads) > 0 {
		a.awaitLookups(ctx, req, resp, downloads)
	}
	return resp, nil
}

// settleLookup sets a partition's error code, and reports whether the lookup is waiting for the object store.
func (a *partitionAPI) settleLookup(req *kmsg.ListOffsetsRequest, out *kmsg.ListOffsetsResponseTopicPartition, err error) (waits bool) {
	code, _ := verdict(a.log, "list offsets", err)
	out.ErrorCode = listOffsetsCode(code, req.Version)
	return errors.Is(err, replica.ErrDownloading)
}

// maxLookupWait is how long a request waits for the object store. The downloads continue, so a retry gets further.
const maxLookupWait = 10 * time.Second

// tieredLookup locates a partition in a request and in its response.
type tieredLookup struct {
	topic *metadata.Topic
	i, j  int
}

// awaitLookups repeats lookups as their downloads arrive, so that all partitions wait at the same time (KIP-1075).
func (a *partitionAPI) awaitLookups(ctx context.Context, req *kmsg.ListOffsetsRequest, resp *kmsg.ListOffsetsResponse, lookups []tieredLookup) {
	wait := maxLookupWait
	if req.Version >= 10 && req.TimeoutMillis > 0 {
		wait = min(wait, time.Duration(req.TimeoutMillis)*time.Millisecond)
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	list, waiting := replica.NewWatchlist(), map[*replica.Watched]tieredLookup{}
	for _, l := range lookups {
		waiting[list.Add(nil)] = l
	}
	for len(waiting) > 0 && ctx.Err() == nil {
		select {
		case <-list.Changed():
		case <-ctx.Done():
		}
		for _, w := range list.Take() {
			l := waiting[w]
			in, out := &req.Topics[l.i].Partitions[l.j], &resp.Topics[l.i].Partitions[l.j]
			if p, err := a.replicas.Partition(l.topic.ID, in.Partition); err == nil {
				p.Watch(w)
			}
			w.Idle()
			if !a.settleLookup(req, out, a.listOffset(l.topic, req, in, out)) {
				w.Remove()
				delete(waiting, w)
			}
		}
		list.Finish()
	}
	for w := range waiting {
		w.Remove()
	}
}

// listOffsetsCode returns the error code that clients of that version understand (KIP-207).
func listOffsetsCode(code, version int16) int16 {
	if code == int16(protocol.OffsetNotAvailable) && version < 5 {
		return int16(protocol.LeaderNotAvailable)
	}
	return code
}

// sinceVersion maps each negative timestamp to the first ListOffsets version that supports it.
var sinceVersion = map[int64]int16{
	replica.LatestTimestamp:                1,
	replica.EarliestTimestamp:              1,
	replica.MaxTimestamp:                   7,
	replica.EarliestLocalTimestamp:         8,
	replica.LatestTieredTimestamp:          9,
	replica.EarliestPendingUploadTimestamp: 11,
}

// partitionName identifies a partition in a request.
type partitionName struct {
	topic     string
	partition int32
}

// timesNamed counts how often a request names each partition.
func timesNamed(req *kmsg.ListOffsetsRequest) map[partitionName]int {
	named := make(map[partitionName]int)
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			named[partitionName{t.Topic, p.Partition}]++
		}
	}
	return named
}

func (a *partitionAPI) listOffset(t *metadata.Topic, req *kmsg.ListOffsetsRequest, in *kmsg.ListOffsetsRequestTopicPartition, out *kmsg.ListOffsetsResponseTopicPartition) error {
	if since, known := sinceVersion[in.Timestamp]; in.Timestamp < 0 && (!known || req.Version < since) {
		return protocol.Errorf(protocol.UnsupportedVersion, "timestamp %d is not supported in ListOffsets v%d", in.Timestamp, req.Version)
	}
	p, err := a.replicas.Partition(t.ID, in.Partition)
	if err != nil {
		return a.self.notHere(t, in.Partition, err)
	}
	epoch := int32(-1)
	if req.Version >= 4 {
		epoch = in.CurrentLeaderEpoch
	}
	offset, timestamp, leaderEpoch, err := p.ListOffset(in.Timestamp, epoch, replica.Isolation(req.IsolationLevel))
	if err != nil {
		return err
	}
	out.Offset, out.Timestamp, out.LeaderEpoch = offset, timestamp, leaderEpoch
	return nil
}
