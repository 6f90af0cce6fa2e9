package api

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"
	"unsafe"

	"github.com/quorate/quorate/core/cluster/logratelimit"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
)

// maxFaultText bounds the bytes of error messages in one response; further errors carry only a
// code. It is below the maximum length of a string on the wire.
const maxFaultText = 16 << 10

// produceResults builds the response to a produce request while the request arrives.
//
// A partition takes far more memory here than it needs on the wire, so that memory is reserved from
// the server's budget. Reserving it before the append ensures that every appended partition has a
// result.
type produceResults struct {
	req   *protocol.ProduceRequest
	log   *slog.Logger
	quiet *logratelimit.Limiter
	hints leaderHints
	resp  protocol.ProduceResponse
	waits protocol.Pieces[produceWait]

	to   produceTopic            // the topic being read
	out  *protocol.ProducedTopic // its part of resp
	text int                     // bytes of messages in resp

	missing      int   // nonexistent partitions
	firstFailure error // only with acks=0, which has no response
}

// produceWait is a partition whose append is awaiting acknowledgement.
type produceWait struct {
	p     *replica.Partition
	topic *protocol.ProducedTopic
	out   *protocol.ProducedPartition
	end   int64 // end offset of the records
	epoch int32 // leader epoch in which they were appended
}

func (w *produceWait) appended() replica.Appended {
	return replica.Appended{Last: w.end - 1, End: w.end, LeaderEpoch: w.epoch}
}

// await waits for the acknowledgement. One sync usually covers many appends, so most calls need no timer.
func (w *produceWait) await(ctx context.Context, acks int16, deadline time.Time) error {
	if done, err := w.p.Acked(w.appended(), acks); done {
		return err
	}
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	return w.p.AwaitAcks(ctx, w.appended(), acks)
}

// appendFunc appends the records of one partition.
type appendFunc func(*produceTopic, *protocol.ProducePartition) (replica.Appended, *replica.Partition, error)

func newProduceResults(req *protocol.ProduceRequest, hints leaderHints, log *slog.Logger, limiter *logratelimit.Limiter) produceResults {
	return produceResults{req: req, log: log, quiet: limiter, hints: hints, resp: protocol.ProduceResponse{Version: req.Version}}
}

// collect calls find for each topic of the request and appendTo for each partition. It stops if
// the request cannot be read further; the server then sees the same error and closes the connection.
func (r *produceResults) collect(find func(*protocol.ProducePartition) produceTopic, appendTo appendFunc) {
	for {
		in, err := r.req.Next()
		if err != nil {
			return
		}
		if in.NewTopic {
			r.to = find(in)
		}
		if r.reserve(in) != nil {
			return
		}
		appended, p, err := appendTo(&r.to, in)
		switch {
		case r.req.Err() != nil:
			return
		case err == nil:
			r.addSuccess(in.Partition, appended, p)
		case r.addFailure(in.Partition, err) != nil:
			return
		}
	}
}

// reserve makes room for a partition's result, waiting for memory if necessary.
func (r *produceResults) reserve(in *protocol.ProducePartition) error {
	if r.req.Acks == 0 {
		return nil
	}
	if in.NewTopic {
		if err := r.reserveTopic(in.ToCome + 1); err != nil {
			return err
		}
	}
	if r.to.refused == nil {
		if err := grow(r.req, &r.waits, in.ToCome+1); err != nil {
			return err
		}
	}
	return grow(r.req, &r.out.Partitions, in.ToCome+1)
}

func (r *produceResults) reserveTopic(partitions int) error {
	each, name := int(unsafe.Sizeof(protocol.ProducedPartition{})), len(r.to.name)
	if r.to.refused == nil {
		each, name = each+int(unsafe.Sizeof(produceWait{})), 0 // the name belongs to the image
	}
	if err := r.req.Expect(partitions * each); err != nil {
		return err
	}
	if err := r.req.Keep(name); err != nil {
		return err
	}
	if err := grow(r.req, &r.resp.Topics, 1); err != nil {
		return err
	}
	r.out = r.resp.Topics.Add(protocol.ProducedTopic{Name: r.to.name, ID: r.to.id})
	return nil
}

// grow makes room for one more element in a list that expects about toCome more.
func grow[T any](req *protocol.ProduceRequest, list *protocol.Pieces[T], toCome int) error {
	var element T
	n := list.Next(toCome)
	if err := req.Keep(n * int(unsafe.Sizeof(element))); err != nil {
		return err
	}
	list.Grow(n)
	return nil
}

func (r *produceResults) addSuccess(partition int32, appended replica.Appended, p *replica.Partition) {
	if r.req.Acks == 0 {
		return
	}
	out := r.out.Partitions.Add(protocol.NewProducedPartition(partition))
	out.BaseOffset, out.LogStart, out.AppendTime = appended.First, appended.LogStart, appended.AppendTime
	r.waits.Add(produceWait{p, r.out, out, appended.End, appended.LeaderEpoch})
}

// addFailure returns an error if there is no memory for the failure's message.
func (r *produceResults) addFailure(partition int32, cause error) error {
	before := r.text
	out := r.failure(r.to.name, partition, cause)
	if r.req.Acks != 0 {
		r.out.Partitions.Add(out)
		return r.req.Keep(r.text - before)
	}
	if r.firstFailure == nil {
		r.firstFailure = fmt.Errorf("produce to %s-%d with acks=0 failed: %s", r.to.name, partition, protocol.CodeOf(cause))
	}
	return nil
}

// failure returns a partition's result for an error, with its leader if the client needs a hint.
func (r *produceResults) failure(topic string, partition int32, err error) protocol.ProducedPartition {
	out, code := protocol.NewProducedPartition(partition), protocol.CodeOf(err)
	out.ErrorCode, out.Fault = int16(code), r.fault(err)
	switch code {
	case protocol.UnknownTopicOrPartition, protocol.UnknownTopicID:
		r.missing++
	case protocol.UnknownServerError:
		r.log.Error("produce failed", "topic", topic, "partition", partition, "error", err)
	case protocol.InvalidTimestamp: // many clients show only the code, and it may be this broker's clock that is wrong
		if log, ok := r.quiet.Allow(r.log, "timestamp"); ok {
			log.Warn("records refused for their timestamps", "topic", topic, "partition", partition, "error", err)
		}
	case protocol.NotLeaderOrFollower:
		out.Leader, out.LeaderEpoch = r.hints.leader(topic, partition)
	}
	return out
}

// fault returns as many of an error's messages as still fit into maxFaultText.
func (r *produceResults) fault(err error) *protocol.ProduceFault {
	f := protocol.ProduceFault{Message: protocol.MessageOf(err)}
	if f.Message == nil || r.text+len(*f.Message) > maxFaultText {
		return nil
	}
	r.text += len(*f.Message)
	if rejected, ok := errors.AsType[*record.RejectedError](err); ok {
		for _, bad := range rejected.Records {
			size := len(bad.Reason) + int(unsafe.Sizeof(protocol.RejectedRecord{}))
			if r.text+size > maxFaultText {
				break
			}
			r.text += size
			f.Records = append(f.Records, protocol.RejectedRecord{Index: bad.Index, Reason: bad.Reason})
		}
	}
	return &f
}

func (r *produceResults) response() *protocol.ProduceResponse {
	r.resp.Brokers = r.hints.endpoints
	return &r.resp
}
