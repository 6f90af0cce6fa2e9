package cluster

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/replication/partitiondirs"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/wal"
	"github.com/quorate/quorate/protocol/record"
)

// This file has the episodes that test what a replica does by itself about a store that goes back.

// loseShrink lets two replicas acknowledge a record just after the third has left the ISR. They are killed before they have saved
// their position in the metadata log, and the store loses that change. The third then leads.
func (n *narrator) loseShrink(ctx context.Context) {
	t := target{plainTopic, 0}
	n.idle(ctx)
	leader := n.writeSoon(ctx, n.machines, t)
	followers := slices.DeleteFunc(n.shuffled(n.machines), func(m *machine) bool { return m == leader })
	absent, rest := followers[0], []*machine{leader, followers[1]}
	n.trace.add("FAULT", anyPartition, "%v is suspended", absent)
	absent.pause(time.Hour)

	dump := n.dumpBefore(ctx, leader, func() bool {
		return slices.ContainsFunc(rest, func(m *machine) bool { return !slices.Contains(m.isrOf(t), int32(absent.host)) })
	})
	_, _ = n.write(ctx, leader, t, record.NewBuilder(), nil) // it may not have seen the change yet
	n.stopBy(ctx, rest, time.Millisecond, killBroker)
	n.putBack(dump)
	n.chronicle.doubtRecordsAfter(dump.copied)
	n.trace.add("FAULT", anyPartition, "%v wakes up", absent)
	absent.process.Load().Resume()
	n.start(ctx, rest)
	n.outlast(ctx)
	n.writeSoon(ctx, n.machines, t)
	n.wait(ctx, lease)
	n.stop(ctx, n.machines)
	n.restoreAll(ctx)
}

// dumpBefore returns a dump from just before something has happened. It keeps changing the metadata, because a node saves its
// position at once after a pause, and otherwise only five times a second.
func (n *narrator) dumpBefore(ctx context.Context, via *machine, happened func() bool) *database {
	const step = 20 * time.Millisecond
	dump := n.dump()
	for deadline := time.Now().Add(patience); time.Now().Before(deadline) && ctx.Err() == nil; {
		next := n.database.copyAs(dump.name)
		sleep.For(ctx, step)
		if happened() {
			break
		}
		dump = next
		soon, cancel := context.WithTimeout(ctx, step)
		_ = n.setQuota(soon, via) // the controller may be the suspended node
		cancel()
	}
	return dump
}

// isrOf returns the ISR in the machine's image.
func (m *machine) isrOf(t target) []int32 {
	if img, _ := m.site.image.Get(); img != nil {
		if known, ok := img.Topic(t.topic); ok {
			return known.Partitions[t.partition].ISR
		}
	}
	return nil
}

// returnWithOtherRecords gives a stopped replica a batch in the leader epoch in which the others have written another. They may
// have compacted theirs. Like compactOtherRecords, the episode writes that batch itself.
func (n *narrator) returnWithOtherRecords(ctx context.Context) {
	const otherValue = valuePrefix + "of another history."
	t := target{keyedTopic, 0}
	n.beginKeyed(ctx, isr, n.machines[0])
	var absent *machine
	n.insist(ctx, func(ctx context.Context) (err error) {
		absent, err = n.leaderOf(ctx, n.machines[0], t) // its stop begins the leader epoch
		return err
	})
	if ctx.Err() != nil {
		return
	}
	others := slices.DeleteFunc(n.shuffled(n.machines), func(m *machine) bool { return m == absent })
	n.stopBy(ctx, []*machine{absent}, time.Millisecond, stopBroker)
	n.writeKeyed(ctx, others[0], compactablePadding, "later")
	n.writeKeyed(ctx, others[0], "outdated", "last")
	if ctx.Err() != nil {
		return
	}
	all := others[0].intactRecords(t.String())
	later := slices.IndexFunc(all, func(e entry) bool { return e.value == "later" })
	err := absent.editLog(t, func(l *log.Log) error {
		_, err := l.AppendAsLeader(all[later].epoch, valuesOfOneKey("outdated", otherValue).Bytes(), log.AppendOptions{})
		return err
	})
	if n.chance(2) {
		n.stopBy(ctx, others, time.Millisecond, stopBroker)
		for _, m := range others {
			err = errors.Join(err, m.editLog(t, func(l *log.Log) error { return compact(ctx, l) }))
		}
	}
	if err != nil {
		n.history.violate(clusterRecovers, anyPartition, "cannot prepare %v: %v", t, err)
	}
	n.start(ctx, n.machines)
	n.insist(ctx, func(context.Context) error { return n.isWhole(false) })
	if err := n.wantHolders(t, otherValue, 0); err != nil {
		n.history.violate(replicasAgree, anyPartition, "all replicas are in sync, but only %v", err)
	}
	if ctx.Err() == nil && !n.chronicle.census()[otherValue] {
		n.history.violate(nothingIsDestroyed, anyPartition, "%v has removed its record of another history from %v", absent, t)
	}
}

// moveOntoStoreSlowly writes to a topic while it moves onto the store. A sync then takes longer than a commit in the database.
func (n *narrator) moveOntoStoreSlowly(ctx context.Context) {
	t := target{"moved", 0}
	n.trace.add("FAULT", anyPartition, "all disks are slow")
	for _, m := range n.machines {
		m.drive.slow.extend(2 * lease)
	}
	n.insist(ctx, func(ctx context.Context) error {
		return existing(n.create(ctx, t.topic, 1, replicationSetting, databaseBackend))
	})
	for i, deadline := 0, time.Now().Add(2*lease); time.Now().Before(deadline) && sleep.For(ctx, time.Millisecond); i++ {
		m := n.machines[i%len(n.machines)]
		if !m.standpoint(t).carries() {
			continue
		}
		if _, err := n.send(ctx, m, t, valuesOfOneKey("first"), kmsg.ProduceRequest{Acks: -1}); err == nil {
			n.checkDispute(m, t)
			return
		}
	}
}

// checkDispute fails unless a leader that is killed now would know that a store may lose its records.
func (n *narrator) checkDispute(m *machine, t target) {
	cfg := partitiondirs.Config{BrokerID: int32(m.host), DataDir: dataDir, FS: m.drive, Commit: partitiondirs.CommitConfig(dataDir, wal.CommitConfig{})}
	copies, err := partitiondirs.Histories(cfg, slog.New(slog.DiscardHandler))
	forgets := slices.ContainsFunc(copies, func(c partitiondirs.Copy) bool { return filepath.Base(c.Dir) == t.String() && !c.Disputed })
	if err == nil && forgets && m.standpoint(t).carries() { // a running broker may remove a file that was being read
		n.history.violate(disputesAreDurable, anyPartition, "%v has acknowledged a record of %v, but its disk has no dispute", m, t)
	}
}
