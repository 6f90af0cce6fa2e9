package broker_test

import (
	"errors"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/ops/timeseries"
	"github.com/quorate/quorate/protocol/grouplag"
	"github.com/quorate/quorate/test/must"
)

// commit sets a group's offsets in the first partitions of a topic.
func (p *pair) commit(t *testing.T, group, topic string, offsets ...int64) {
	t.Helper()
	var all kadm.Offsets
	for partition, offset := range offsets {
		all.AddOffset(topic, int32(partition), offset, -1)
	}
	until(p.ctx, t, "the commit succeeds", func() bool { return p.adm.CommitAllOffsets(p.ctx, group, all) == nil })
}

// lags returns the lag once every node has its groups and has read their timestamps.
func (p *pair) lags(t *testing.T) (lags timeseries.Lags) {
	t.Helper()
	until(p.ctx, t, "the lag is complete", func() bool {
		var err error
		lags, err = p.brokers[0].History().Lag(p.ctx, root)
		must.NoError(t, err)
		return len(lags.Missing) == 0 && !slices.ContainsFunc(slices.Collect(maps.Values(lags.Groups)), func(g timeseries.GroupLag) bool { return g.Unknown+g.Undated > 0 })
	})
	return lags
}

func TestHistoryOfTwoBrokers(t *testing.T) {
	t.Parallel()
	p := startPair(t, nil)
	h, written := p.brokers[0].History(), time.Now().Add(-time.Hour).Truncate(time.Millisecond) // as in a record: no monotonic reading
	p.fill(t, "orders", 5, written)
	p.fill(t, "secret", 1, written.Add(-time.Hour))
	p.setACLs(t, rule(acl.Allow, acl.Describe, acl.Topic, "orders"), rule(acl.Allow, acl.Describe, acl.Group, "billing"))
	p.commit(t, "billing", "orders", 4, 2)
	p.commit(t, "billing", "secret", 0)
	p.commit(t, "audit\xff", "orders", 5, 9)
	isAge := func(age time.Duration, of time.Time) bool {
		return age >= written.Add(time.Hour).Sub(of) && age <= time.Since(of)
	}

	t.Run("rates", func(t *testing.T) {
		// Rates decay, so the traffic is renewed until it is seen.
		consumer := p.client(t, root, upTo(12))
		until(p.ctx, t, "both brokers report traffic", func() bool {
			must.NoError(t, errors.Join(p.fetchError(t, consumer, 1), p.fetchError(t, consumer, 2)))
			all, err := h.Throughput(p.ctx, root)
			must.NoError(t, err)
			rates, _ := h.TopicRates(p.ctx, alice)
			if _, leaked := rates["secret"]; leaked {
				t.Fatalf("alice sees %v", rates)
			}
			return all.Brokers[2].BytesOut > 0 && all.Now.BytesOut > all.Brokers[2].BytesOut && rates["orders"].BytesOut > 0
		})
		if _, err := h.Throughput(p.ctx, alice); !errors.Is(err, timeseries.ErrForbidden) {
			t.Errorf("alice: got %v", err)
		}
	})
	t.Run("lag", func(t *testing.T) {
		all := p.lags(t).Groups
		if g := all["billing"]; g.Records != 6 || !isAge(g.Age, written.Add(-time.Hour)) || g.Counted != 4 {
			t.Errorf("billing: got %+v", g)
		}
		if g, ok := all["audit\xff"]; !ok || g.Lag != (grouplag.Lag{Counted: 2}) {
			t.Errorf("a group at and beyond the end: got %+v", all)
		}
		hers, err := h.Lag(p.ctx, alice)
		must.NoError(t, err)
		if g := hers.Groups["billing"]; len(hers.Groups) != 1 || g.Records != 4 || !isAge(g.Age, written.Add(2*time.Minute)) || g.Counted != 2 {
			t.Errorf("alice sees %+v", hers)
		}
	})
	t.Run("lag history", func(t *testing.T) {
		until(p.ctx, t, "there is a sample", func() bool {
			all, hers := h.LagHistory(root, "billing"), h.LagHistory(alice, "billing")
			return len(all) > 0 && all[len(all)-1].Records == 6 && len(hers) > 0 && hers[len(hers)-1].Records == 4
		})
		if got := h.LagHistory(alice, "audit\xff"); got != nil {
			t.Errorf("alice sees %v", got)
		}
	})
	t.Run("a marker has no age, and a later record has", func(t *testing.T) {
		producer := p.client(t, root, kgo.TransactionalID("checkout"), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.RequestRetries(100))
		transact := func(end int64) {
			must.NoError(t, producer.BeginTransaction())
			must.NoError(t, producer.ProduceSync(p.ctx, &kgo.Record{Topic: "secret", Timestamp: written}).FirstErr())
			must.NoError(t, producer.EndTransaction(p.ctx, kgo.TryCommit))
			until(p.ctx, t, "the marker is written", func() bool { return p.lags(t).Groups["eos"].Topics[0].Committed[0].End == end })
		}
		p.commit(t, "eos", "secret", 2, 1)
		transact(3)
		if got := p.lags(t).Groups["eos"].Lag; got != (grouplag.Lag{Records: 1, Counted: 2}) {
			t.Errorf("got %+v", got)
		}
		transact(5)
		if got := p.lags(t).Groups["eos"].Lag; !isAge(got.Age, written) {
			t.Errorf("got %+v", got)
		}
	})
}
