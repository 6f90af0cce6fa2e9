package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/protocol/record"
)

// This file has the episodes in which the metadata does not show that there are two histories.

// continueUnnoticed is like continueWithoutLease while no user changes the metadata. The lone node may write less or more than the
// others, and may delete its records.
func (n *narrator) continueUnnoticed(ctx context.Context) {
	stored, plain := target{storedTopic, 1}, target{plainTopic, 0}
	n.idle(ctx)
	sleep.For(ctx, 2*lease) // the last changes reach every node's copy
	order := n.shuffled(n.machines)
	lone, others := order[:1], order[1:]
	early := n.chance(3) // the dump then has the lone node in the ISRs, so it can lead them
	dump := n.dump()
	n.stopBy(ctx, lone, time.Millisecond, killBroker)
	n.writeSoon(ctx, others, stored)
	if !early {
		dump = n.dump()
	}
	for range 1 + n.rand.IntN(4) {
		n.writeSoon(ctx, others, stored)
		n.writeSoon(ctx, others, plain)
	}
	n.wait(ctx, oneOf(n.rand, lease/10, 2*lease))
	n.stopBy(ctx, others, time.Millisecond, killBroker, killBroker, cutPower) // a clean stop would leave a trace
	n.putBack(dump)

	n.runWithoutLease(ctx, lone[0], func() {
		n.outlast(ctx)
		for range 1 + n.rand.IntN(8) {
			n.writeSoon(ctx, lone, stored)
		}
		_, _ = n.send(ctx, lone[0], plain, valuesOfOneKey("unreplicated"), kmsg.ProduceRequest{Acks: 1}) // it may not lead
		if !n.chance(4) {
			_ = n.trim(ctx, lone[0], stored) // it is carried out, even if it is not acknowledged
		}
		n.wait(ctx, lease)
	})
	n.restore(ctx, n.machines)
}

// compactOtherRecords gives one node another last batch in the same leader epoch, and compacts it. The episode writes that batch
// itself, because the brokers repeat an epoch only after power cuts at rare moments.
func (n *narrator) compactOtherRecords(ctx context.Context) {
	const otherValue = "of another history"
	t, order := target{keyedTopic, 0}, n.shuffled(n.machines)
	n.beginKeyed(ctx, oneOf(n.rand, isr, databaseBackend, databaseBackend), order[1])
	n.stopBy(ctx, order[:1], time.Millisecond, stopBroker)
	if !n.chance(3) {
		n.writeKeyed(ctx, order[1], "outdated", "later")
	}
	n.stop(ctx, order[1:])
	if ctx.Err() != nil {
		return
	}
	if err := order[0].replaceLastBatch(ctx, t, otherValue); err != nil {
		n.history.violate(restoresSucceed, anyPartition, "cannot prepare %v on %v: %v", t, order[0], err)
	}
	n.restore(ctx, n.machines)
	n.start(ctx, n.machines)
	n.insist(ctx, func(context.Context) error { return n.isWhole(false) })
	n.insist(ctx, func(context.Context) error {
		if n.wantHolders(t, otherValue, 0) != nil && n.wantHolders(t, otherValue, len(n.machines)) != nil {
			return &violation{replicasAgree, anyPartition, fmt.Sprintf("only some replicas of %v have the record %q", t, otherValue)}
		}
		return nil
	})
}

// keyedTopic is compacted only by the episodes.
const keyedTopic = "keyed"

// compactablePadding fills a segment, because a smaller one is not compacted at once.
var compactablePadding = string(make([]byte, 100<<10))

// beginKeyed creates keyedTopic, and gives all its replicas one batch.
func (n *narrator) beginKeyed(ctx context.Context, replication string, via *machine) {
	n.insist(ctx, func(ctx context.Context) error {
		return existing(n.create(ctx, keyedTopic, 1, replicationSetting, replication))
	})
	n.outlast(ctx)
	n.writeKeyed(ctx, via, "outdated", "common")
	n.insist(ctx, func(context.Context) error { return n.wantHolders(target{keyedTopic, 0}, "common", len(n.machines)) })
}

func (n *narrator) writeKeyed(ctx context.Context, via *machine, values ...string) {
	t := target{keyedTopic, 0}
	n.insist(ctx, func(ctx context.Context) error {
		leader, err := n.leaderOf(ctx, via, t)
		if err == nil {
			_, err = n.send(ctx, leader, t, valuesOfOneKey(values...), kmsg.ProduceRequest{Acks: -1})
		}
		return err
	})
}

func valuesOfOneKey(values ...string) *record.Builder {
	batch := record.NewBuilder()
	for _, value := range values {
		batch.Add(time.Now().UnixMilli(), []byte("key"), []byte(value))
	}
	return batch
}

// wantHolders fails unless so many replicas of a partition have a value.
func (n *narrator) wantHolders(t target, value string, want int) error {
	holders := slices.DeleteFunc(slices.Clone(n.machines), func(m *machine) bool {
		batches, _ := m.drive.batches(filepath.Join(dataDir, t.String())) // a partition that is missing has no records
		return !bytes.Contains(batches, []byte(value))
	})
	if len(holders) != want {
		return fmt.Errorf("nodes %s have %q in %v", hostsOf(holders), value, t)
	}
	return nil
}

// replaceLastBatch rewrites the last two records of a stopped broker's partition, and compacts the first of them away.
func (m *machine) replaceLastBatch(ctx context.Context, t target, value string) error {
	return m.editLog(t, func(l *log.Log) error {
		epoch := l.EpochAt(l.End() - 1)
		if err := l.Truncate(l.End() - 2); err != nil {
			return err
		}
		if _, err := l.AppendAsLeader(epoch, valuesOfOneKey(compactablePadding, value).Bytes(), log.AppendOptions{}); err != nil {
			return err
		}
		return compact(ctx, l)
	})
}

// editLog opens a stopped broker's partition.
func (m *machine) editLog(t target, edit func(*log.Log) error) error {
	m.drive.Kill() // accept writes again
	l, err := log.Open(filepath.Join(dataDir, t.String()), log.DefaultConfig(), slog.New(slog.DiscardHandler), log.WithFS(m.drive))
	if err != nil {
		return err
	}
	return errors.Join(edit(l), l.Close())
}

func compact(ctx context.Context, l *log.Log) error {
	_, err := l.Clean(ctx, log.CleanPolicy{UpTo: l.End(), Urgent: true, MapBytes: 1 << 20})
	return err
}
