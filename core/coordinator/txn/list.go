package txn

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/coordinator"
	"github.com/quorate/quorate/protocol"
)

// ListTransactions answers ListTransactions (key 66), v0 to v2: the transactional ids of every
// partition that this broker leads. A client asks all brokers.
//
//	v1  a filter by duration (KIP-994)
//	v2  a filter by name (KIP-1152)
func (c *Coordinator) ListTransactions(ctx context.Context, req *kmsg.ListTransactionsRequest) *kmsg.ListTransactionsResponse {
	resp := kmsg.NewPtrListTransactionsResponse()
	f := filter{states: map[kmsg.TransactionState]bool{}, producerIDs: req.ProducerIDFilters}
	for _, name := range req.StateFilters {
		if s, ok := stateOf(name); ok {
			f.states[s] = true
		} else {
			resp.UnknownStateFilters = append(resp.UnknownStateFilters, name)
		}
	}
	f.anyState = len(req.StateFilters) == 0
	if req.Version >= 1 && req.DurationFilterMillis >= 0 {
		f.startedBefore = c.cfg.Shard.Clock.Now().Add(-metadata.Duration(req.DurationFilterMillis, time.Millisecond))
	}
	if p := req.TransactionalIDPattern; req.Version >= 2 && p != nil && *p != "" {
		var err error
		if f.pattern, err = regexp.Compile("^(?:" + *p + ")$"); err != nil {
			resp.ErrorCode = int16(protocol.InvalidRegularExpression)
			return resp
		}
	}
	for _, p := range c.shards.Partitions() {
		states, err := coordinator.Do(ctx, c.shards, p, "", func(m *machine, _ *coordinator.Turn, r coordinator.Reply[[]kmsg.ListTransactionsResponseTransactionState]) {
			r.Send(m.list(f))
		})
		switch protocol.CodeOf(err) {
		case protocol.None:
			resp.TransactionStates = append(resp.TransactionStates, states...)
		case protocol.NotCoordinator: // another broker lists them
		default:
			resp.ErrorCode = int16(c.codeOf(err))
		}
	}
	return resp
}

// filter selects the transactions to list.
type filter struct {
	anyState      bool
	states        map[kmsg.TransactionState]bool
	producerIDs   []int64
	startedBefore time.Time // zero: no limit
	pattern       *regexp.Regexp
}

func (f *filter) passes(id string, x *transaction) bool {
	return (f.anyState || f.states[x.state]) &&
		(len(f.producerIDs) == 0 || slices.Contains(f.producerIDs, x.producerID)) &&
		(f.startedBefore.IsZero() || (x.state == ongoing || x.decided()) && x.started.Before(f.startedBefore)) &&
		(f.pattern == nil || f.pattern.MatchString(id))
}

func (m *machine) list(f filter) []kmsg.ListTransactionsResponseTransactionState {
	var out []kmsg.ListTransactionsResponseTransactionState
	for id, p := range m.ids {
		if !f.passes(id, &p.transaction) {
			continue
		}
		s := kmsg.NewListTransactionsResponseTransactionState()
		s.TransactionalID, s.ProducerID, s.TransactionState = id, p.producerID, stateNames[p.state]
		out = append(out, s)
	}
	return out
}

// DescribeTransactions answers DescribeTransactions (key 65), v0.
func (c *Coordinator) DescribeTransactions(ctx context.Context, req *kmsg.DescribeTransactionsRequest) *kmsg.DescribeTransactionsResponse {
	resp := kmsg.NewPtrDescribeTransactionsResponse()
	for _, id := range req.TransactionalIDs {
		s, err := on(ctx, c, id, func(m *machine, t *coordinator.Turn, r coordinator.Reply[kmsg.DescribeTransactionsResponseTransactionState]) {
			r.SendCommitted(t, m.describe(id))
		})
		if err != nil {
			s = kmsg.NewDescribeTransactionsResponseTransactionState()
			s.TransactionalID, s.ErrorCode = id, int16(c.codeOf(err))
		}
		resp.TransactionStates = append(resp.TransactionStates, s)
	}
	return resp
}

func (m *machine) describe(id string) kmsg.DescribeTransactionsResponseTransactionState {
	s := kmsg.NewDescribeTransactionsResponseTransactionState()
	s.TransactionalID = id
	p := m.ids[id]
	if p == nil {
		s.ErrorCode = int16(protocol.TransactionalIDNotFound)
		return s
	}
	s.State, s.TimeoutMillis, s.StartTimestamp = stateNames[p.state], int32(p.timeout.Milliseconds()), millisOf(p.started)
	s.ProducerID, s.ProducerEpoch = p.producerID, p.epoch
	for _, pt := range p.topics() {
		t := kmsg.NewDescribeTransactionsResponseTransactionStateTopic()
		t.Topic, t.Partitions = pt.Topic, pt.Partitions
		s.Topics = append(s.Topics, t)
	}
	return s
}

// stateNames are Kafka's, as its tools show them.
var stateNames = map[kmsg.TransactionState]string{
	empty: "Empty", ongoing: "Ongoing",
	prepareCommit: "PrepareCommit", prepareAbort: "PrepareAbort",
	completeCommit: "CompleteCommit", completeAbort: "CompleteAbort",
}

func stateOf(name string) (kmsg.TransactionState, bool) {
	for s, n := range stateNames {
		if strings.EqualFold(n, name) {
			return s, true
		}
	}
	return 0, false
}
