package controller

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

// round holds the decisions made between two proposals. Through delta, each decision sees the
// committed image and the round's earlier decisions.
type round struct {
	t     *term
	cfg   Config
	delta *metadata.Delta
	now   time.Time
	// random chooses where placement begins; the choice is in the records.
	random *rand.Rand

	steps   [][]metadata.Record // each is committed atomically
	sizes   []int               // encoded size of each step
	bytes   int
	replies []reply
	broken  error
	// returned is how many leaderships went back to preferred replicas.
	returned int
}

// reply is a response that is sent when the steps [from, to) are committed. Once
// the steps are packed, from and to count proposals.
type reply struct {
	ask      *ask
	resp     kmsg.Response
	err      error
	from, to int
	// visible is called with the index, before the response is sent. May be nil.
	visible func(index uint64)
}

func newRound(t *term, img *metadata.Image, now time.Time) *round {
	return &round{t: t, cfg: t.c.cfg, delta: metadata.NewDelta(img), now: now, random: rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64()))}
}

// brokerConfig is this broker's configuration, including the round's decisions so far.
func (r *round) brokerConfig() metadata.BrokerConfig {
	return r.delta.BrokerConfig(r.cfg.BrokerID, r.cfg.Static)
}

// topicConfig is a topic's configuration on this broker.
func (r *round) topicConfig(topic string) metadata.TopicConfig {
	return r.delta.TopicConfig(topic, r.brokerConfig())
}

// decideAll decides asks in order until the round is full, and returns the rest.
func (r *round) decideAll(asks []*ask) (rest []*ask) {
	for n, a := range asks {
		if r.bytes >= maxProposalBytes {
			return append(rest, asks[n:]...)
		}
		if (elector{r}).postpones(a.req) {
			rest = append(rest, a)
			continue
		}
		from := len(r.steps)
		var d decision
		switch {
		case a.report != nil:
			d.err = r.takeReport(a.report)
		case a.resignation != nil:
			d.err = a.resignation.decide(r)
		default:
			d = r.decide(a.req)
		}
		r.replies = append(r.replies, reply{ask: a, resp: d.resp, err: d.err, from: from, to: len(r.steps), visible: d.visible})
	}
	return rest
}

// stage adds records that belong together, so that later decisions see them. The error, a
// *protocol.Error, means that the records cannot be written; nothing has changed in that case.
func (r *round) stage(records ...metadata.Record) error {
	size := 0
	for n, rec := range records {
		records[n] = r.complete(rec)
		size += metadata.EncodedSize(records[n])
	}
	if size > maxStepBytes {
		return protocol.Errorf(protocol.PolicyViolation, "the request needs %d bytes of metadata at once, but the limit is %d: split the request", size, maxStepBytes)
	}
	if len(records) == 0 {
		return nil
	}
	if err := r.allowed(records); err != nil {
		return err
	}
	// A string from a client may be invalid UTF-8. In payloads, that would fail the whole round.
	if _, err := metadata.EncodeRecords(records); err != nil {
		return protocol.Errorf(protocol.InvalidRequest, "names and values must be valid UTF-8: %v", err)
	}
	if err := r.delta.ReplayAll(records); err != nil {
		r.broken = errors.Join(r.broken, err)
		return fmt.Errorf("cannot replay a decision: %w", err)
	}
	r.steps, r.sizes, r.bytes = append(r.steps, records), append(r.sizes, size), r.bytes+size
	return nil
}

// complete adds what every record of its kind must carry, whichever decision it comes from.
func (r *round) complete(rec metadata.Record) metadata.Record {
	switch rec := rec.(type) {
	case metadata.PartitionChangeRecord:
		return elector{r}.withELR(rec)
	case metadata.RegisterBrokerRecord:
		rec.Stamp = r.t.live.stampOf(r.delta, rec.ID)
		return rec
	case metadata.BrokerChangeRecord:
		rec.Stamp = r.t.live.stampOf(r.delta, rec.ID)
		return rec
	}
	return rec
}

// payloads packs the steps into proposals.
func (r *round) payloads() ([][]byte, error) {
	if r.broken != nil {
		return nil, r.broken
	}
	var (
		payloads [][]byte
		records  []metadata.Record
		bytes    int
		at       = make([]int, len(r.steps)+1) // proposals finished before the step
	)
	flush := func() error {
		if len(records) == 0 {
			return nil
		}
		payload, err := metadata.EncodeRecords(records)
		payloads, records, bytes = append(payloads, payload), nil, 0
		return err
	}
	for n, step := range r.steps {
		if bytes+r.sizes[n] > maxProposalBytes {
			if err := flush(); err != nil {
				return nil, err
			}
		}
		at[n] = len(payloads)
		records, bytes = append(records, step...), bytes+r.sizes[n]
	}
	if err := flush(); err != nil {
		return nil, err
	}
	for n := range r.replies {
		r.replies[n].count(at)
	}
	return payloads, nil
}

// count turns the reply's steps into proposals. A reply without steps still waits for the earlier
// ones, because its decision may depend on them.
func (p *reply) count(at []int) {
	switch {
	case p.from < p.to:
		p.from, p.to = at[p.from], at[p.to-1]+1
	case p.from > 0:
		p.to = at[p.from-1] + 1
		p.from = p.to
	}
}

// answer sends every reply according to the outcome of the proposals. index is used for replies
// that depend on none of them.
func (r *round) answer(f flight, index uint64) {
	for _, p := range r.replies {
		switch {
		case p.to == 0:
			p.give(index, f.held)
		case p.to <= len(f.indexes):
			p.give(f.indexes[p.to-1], f.held)
		case p.from == p.to, errors.Is(f.err, errLost) && p.from >= len(f.indexes):
			p.ask.reply(nil, 0, errNotController())
		default:
			p.ask.reply(nil, 0, protocol.Errorf(protocol.RequestTimedOut, "the controller lost leadership while processing the request; the outcome is unknown"))
		}
	}
}

func (p reply) give(index uint64, held time.Duration) {
	if p.visible != nil && p.err == nil {
		p.visible(index)
	}
	p.ask.answer <- answer{resp: p.resp, index: index, err: p.err, held: held}
}

// answerAll gives every reply the same error.
func (r *round) answerAll(err error) {
	for _, p := range r.replies {
		p.ask.reply(nil, 0, err)
	}
}
