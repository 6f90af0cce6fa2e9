package cluster

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/protocol/record"
)

const (
	chunksCoverTheLog  invariant = "chunks cover the log"
	chunksAreKept      invariant = "needed chunks are kept"
	tiersAgree         invariant = "both tiers read alike"
	storeDelaysNoWrite invariant = "a failing store delays no write"
	storeErrorsPass    invariant = "errors of the store are retriable"
	storeIsFreed       invariant = "garbage is collected"
)

// tierPlan is the part of a plan that tiers all topics but the internal ones.
type tierPlan struct {
	settings []string // of each topic
	moods    []mood   // of the store, equally likely
	outage   mood     // from the middle of the faults until the cluster has recovered from them
	unclean  bool     // a further topic has unclean elections
}

// Tiers is like Run, for the series with tiered topics.
func Tiers(ctx context.Context, number uint64, w io.Writer, verbose bool) error {
	return run(ctx, seed(number), tieredPlan(seed(number)), w, verbose)
}

// tieredPlan adds tiering to the plan of an ordinary seed or, in a fifth of the runs, to one with bad disks.
func tieredPlan(s seed) plan {
	p, r := seedPlan(s), s.stream("tiers")
	t := &tierPlan{moods: make([]mood, 4)}
	if s%5 == 0 {
		p = diskPlan(s)
	} else {
		t.outage, t.unclean = oneOf(r, storeWorks, storeWorks, storeWorks, storeWorks, storeFails, storeHangs), r.IntN(2) == 0
	}
	for range r.IntN(4) {
		t.moods = append(t.moods, oneOf(r, storeIsSlow, storeFails, storeLosesAnswers, storeDamagesBytes, storeHangs))
	}
	t.settings = append([]string{"remote.storage.enable", "true"}, oneOf(r,
		[]string{"local.retention.bytes", "0"}, []string{"local.retention.bytes", "1000"}, []string{"local.retention.ms", "1500"})...)
	if !p.moves.planned() && (p.mishap == nil || !p.mishap.is(syncsLazily)) {
		p.moves.recycling, p.moves.transactions = r.IntN(3) == 0, r.IntN(3) == 0
		p.settings["transaction.state.log.num.partitions"], p.settings["transaction.state.log.replication.factor"] = "1", "3"
	}
	p.settings["remote.log.manager.task.interval.ms"] = oneOf(r, "100", "400")
	p.settings["remote.log.upload.interval.ms"] = oneOf(r, "300", "3000")
	p.settings["remote.log.delete.delay.ms"] = oneOf(r, "0", "2000")
	p.settings["log.retention.check.interval.ms"] = "1000"
	p.tiers, p.segmentBytes = t, "1000"
	return p
}

func (t *tierPlan) String() string {
	var text strings.Builder
	for _, part := range []struct {
		applies bool
		text    string
	}{
		{t.unclean, "with unclean elections"},
		{t.outage != storeWorks, "with an outage of the store"},
		{slices.Contains(t.moods, storeDamagesBytes), "with damaged bytes"},
		{slices.Contains(t.moods, storeLosesAnswers), "with lost answers"},
	} {
		if part.applies {
			text.WriteString(", " + part.text)
		}
	}
	return text.String()
}

// tierActors returns the clients that only runs with tiered topics have.
func (c *cluster) tierActors(ctx context.Context) []actor {
	if c.tiers == nil {
		return nil
	}
	if c.plan.tiers.outage != storeWorks {
		c.tiers.breakdown = time.AfterFunc(c.plan.faults[len(c.plan.faults)/2].at, func() {
			c.trace.add("FAULT", anyPartition, "the store goes down")
			c.tiers.store.down.Store(true)
		})
	}
	h, s := &historian{client: c.newClient(ctx, "historian")}, &sleeper{client: c.newClient(ctx, "sleeper"), id: -1, offset: -1}
	all := []actor{{h.client, 300 * time.Millisecond, h.step, nil}, {s.client, time.Second, s.step, nil}}
	if c.plan.tiers.unclean {
		a := &archivist{client: c.newClient(ctx, "archivist")}
		all = append(all, actor{a.client, 200 * time.Millisecond, a.step, a.check})
	}
	return all
}

// mendStore ends the faults of the store. If it is down, the cluster must first recover without it.
func (o operator) mendStore(ctx context.Context) {
	if o.tiers == nil {
		return
	}
	if o.tiers.breakdown != nil && !o.tiers.breakdown.Stop() {
		in := &inspector{client: o.client}
		o.insist(ctx, func(ctx context.Context) error {
			err := o.converged(ctx)
			for p := int32(0); p < partitions && err == nil; p++ {
				err = in.servesTail(ctx, p)
			}
			if err != nil {
				return &violation{storeDelaysNoWrite, anyPartition, err.Error()}
			}
			return nil
		})
	}
	o.trace.add("FAULT", anyPartition, "the store is mended")
	o.tiers.store.mended.Store(true)
	o.tiers.store.down.Store(false)
}

// servesTail writes a record, and reads it back.
func (in *inspector) servesTail(ctx context.Context, partition int32) error {
	leader, epoch, err := in.findLeader(ctx, partition)
	if err != nil {
		return err
	}
	in.sent++
	offset, err := in.produce(ctx, leader, target{topic, partition}, -1, record.NewBuilder(), fmt.Sprint("tail-", in.sent))
	if err != nil {
		return err
	}
	reader := &consumer{client: in.client, partition: partition, leader: leader, epoch: epoch, position: offset}
	if err := reader.fetch(ctx); err != nil || reader.position > offset {
		return err
	}
	return fmt.Errorf("broker %d returns nothing at offset %d of partition %d", leader, offset, partition)
}
