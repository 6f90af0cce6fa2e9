package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/sleep"
)

// editor changes the metadata throughout a switch. Each change sets the quota of a new user, so no
// later change can hide its loss.
type editor struct {
	*client
	sent         int
	acknowledged []string
}

// run is busiest just before and during a freeze, where a change is most likely to be lost.
func (e *editor) run(ctx context.Context) {
	for turn := 0; sleep.For(ctx, between(e.rand, time.Millisecond, 60*time.Millisecond)); turn++ {
		if s := e.auditor.newest().Switch; s.Frozen() || s.Step == metadata.Prepared && turn%3 == 0 || turn%20 == 0 {
			_ = e.change(ctx) // faults make requests fail; checkChanges judges the others
		}
	}
}

func (e *editor) change(ctx context.Context) error { return e.changeOn(ctx, oneOf(e.rand, e.all()...)) }

func (e *editor) changeOn(ctx context.Context, m *machine) error {
	e.sent++
	user := fmt.Sprint("u", e.sent)
	resp, err := call[*kmsg.AlterClientQuotasResponse](ctx, e.client, int32(m.host), 1, &kmsg.AlterClientQuotasRequest{
		Entries: []kmsg.AlterClientQuotasRequestEntry{{
			Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: &user}},
			Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 1 << 20}},
		}},
	})
	if err == nil {
		err = errorOf(resp.Entries[0].ErrorCode)
	}
	if err != nil {
		e.trace.add(e.name, anyPartition, "the quota of %s is not acknowledged: %v", user, err)
		return err
	}
	e.trace.add(e.name, anyPartition, "the quota of %s is acknowledged", user)
	e.acknowledged = append(e.acknowledged, user)
	return nil
}

// checkChanges fails until every broker shows all acknowledged changes, and the cluster takes another.
func (e *editor) checkChanges(ctx context.Context) error {
	for _, m := range e.all() {
		resp, err := call[*kmsg.DescribeClientQuotasResponse](ctx, e.client, int32(m.host), 1, kmsg.NewPtrDescribeClientQuotasRequest())
		if err := cmp.Or(err, errorOf(resp.ErrorCode)); err != nil {
			return err
		}
		for _, user := range e.acknowledged {
			if !slices.ContainsFunc(resp.Entries, func(q kmsg.DescribeClientQuotasResponseEntry) bool { return *q.Entity[0].Name == user }) {
				return &violation{changesAreDurable, anyPartition, fmt.Sprintf("%v has lost the quota of %s", m, user)}
			}
		}
	}
	return e.change(ctx)
}
