package cluster

import (
	"context"
	"fmt"
	"io"
	"path"
	"slices"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/sleep"
)

const migratesFirst invariant = "old metadata is migrated before anything else"

// stepMigrate is the entry that raises the feature level.
const stepMigrate = "migrate"

// The levels at which a part of the stored data first appeared.
const (
	observersLevel  = 4
	identitiesLevel = 6
)

// releasedLevels are the levels of the releases whose data is migrated.
var releasedLevels = []int16{1, 3, 5, 6, 7, 8}

// An upgrade stops a working cluster, leaves its disks as an earlier release would have, and starts it amid crashes.
type upgrade struct {
	level int16
	// ambush strikes the migration itself.
	ambush ambush
	// latecomer is set if one node stays away until the others have migrated.
	latecomer bool
}

// Upgrades is like Run, for the series in which the cluster starts on the data of an earlier release.
func Upgrades(ctx context.Context, number uint64, w io.Writer, verbose bool) error {
	return run(ctx, seed(number), upgradePlan(seed(number)), w, verbose)
}

// upgradePlan takes the levels in turn.
func upgradePlan(s seed) plan {
	p, r := planWithoutMoves(s), s.stream("upgrades")
	p.ambushes, p.learner, p.switching, p.guest = nil, 0, false, ""
	p.upgrade = &upgrade{level: releasedLevels[int(s)%len(releasedLevels)], latecomer: r.IntN(4) == 0}
	p.upgrade.ambush = ambush{
		faultKind: oneOf(r, killBroker, cutPower, cutAllPower), point: point{stepMigrate, moment(r.IntN(int(saving)))},
		machine: r.IntN(brokers), lasts: duration(r),
	}
	if p.upgrade.level >= observersLevel {
		p.guest = oneOf(r, "", staysObserver)
	}
	if p.upgrade.level >= identitiesLevel && r.IntN(3) == 0 {
		p.addMoves(r)
	}
	for i := range p.faults {
		p.faults[i].faultKind, p.faults[i].machine = oneOf(r, killBroker, cutPower, cutAllPower), r.IntN(brokers)
	}
	return p
}

func (u *upgrade) String() string {
	text := fmt.Sprintf("from level %d, with a fault when the migration is %v", u.level, u.ambush.moment)
	if u.latecomer {
		text += ", with a latecomer"
	}
	return text
}

// run returns once the cluster has been migrated, and the plan's faults have struck it afterwards.
func (u *upgrade) run(ctx context.Context, c *cluster) {
	i := &incident{client: c.newClient(ctx, "upgrader"), mishap: &mishap{}}
	defer i.excuse()()
	sleep.For(ctx, between(i.rand, time.Second, 3*time.Second))
	// Nodes that stop one by one leave some replicas behind the others.
	i.stop(ctx, c.all(), oneOf(i.rand, time.Millisecond, 300*time.Millisecond, 3*time.Second))
	if ctx.Err() != nil {
		return
	}
	if err := u.ageDisks(c); err != nil {
		c.history.abort(err)
		return
	}
	c.ambushes.set(u.ambush)
	machines := i.shuffled(c.all())
	first, late := machines, []*machine(nil)
	if u.latecomer {
		first, late = machines[1:], machines[:1]
	}
	for _, m := range first {
		i.start(ctx, []*machine{m}, oneOf(i.rand, time.Millisecond, 150*time.Millisecond, together))
		if m.process.Load() != nil && i.rand.IntN(2) == 0 {
			sleep.For(ctx, between(i.rand, 0, 500*time.Millisecond))
			c.strike(oneOf(i.rand, killBroker, cutPower), m, duration(i.rand))
		}
	}
	i.insist(ctx, func(context.Context) error { return c.ambushes.allFired() })
	c.began.Store(new(time.Now()))
	c.injectFaults(ctx)
	i.start(ctx, late, time.Millisecond)
	c.outlastFaults(ctx)
}

// ageDisks gives the stopped machines the metadata of an earlier release, and removes the files which that release lacked.
func (u *upgrade) ageDisks(c *cluster) error {
	c.trace.add("FAULT", anyPartition, "the disks become those of feature level %d", u.level)
	entries, err := c.auditor.rewrite(u.oldRecords(c.auditor.newest()), u.level < identitiesLevel)
	if err != nil {
		return err
	}
	for _, m := range c.all() {
		if dir := m.stored.directories[0]; dir != nil {
			dir.replace(entries)
		}
		if u.level >= identitiesLevel {
			continue
		}
		m.stored.incarnation = ""
		for _, file := range []string{"identity", "identity.spare", "replica-state", "moved-here", "new-partitions", "scrub-progress"} {
			m.drive.Restore(path.Join(dataDir, file), nil)
		}
	}
	return nil
}

// oldRecords returns the records of an image, without what the earlier release could not write.
func (u *upgrade) oldRecords(img *metadata.Image) (old []metadata.Record) {
	hasIdentities := u.level >= identitiesLevel
	for _, rec := range img.Records() {
		kept := true
		switch r := rec.(type) {
		case metadata.FeatureLevelRecord:
			rec, kept = metadata.FeatureLevelRecord{Level: u.level}, u.level > metadata.FirstFeatureLevel
		case metadata.ClusterRecord:
			kept = hasIdentities || r.Founding == ""
		case metadata.ConfigRecord:
			kept = r.Resource != metadata.FilesResource
		case metadata.TombstoneRecord, metadata.OffersRecord:
			kept = hasIdentities
		case metadata.RegisterBrokerRecord:
			r.FeatureLevel = u.level
			if !hasIdentities {
				r.Directory, r.DiskEpoch, r.Sidelined, r.Sidelinings = metadata.UUID{}, 0, "", 0
			}
			rec = r
		case metadata.PartitionRecord:
			if !hasIdentities {
				r.ELR, r.Birth = nil, 0
			}
			rec = r
		}
		if kept {
			old = append(old, rec)
		}
	}
	return old
}

// rewrite replaces the history by one that has all records in its last entry, and returns its entries. Positions and terms
// stay, because the nodes remember them.
func (a *auditor) rewrite(records []metadata.Record, forgetFounding bool) (entries []consensus.Entry, err error) {
	payload, err := metadata.EncodeRecords(records)
	if err != nil {
		return nil, err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, p := range a.history[1:] {
		entries = append(entries, consensus.Entry{Index: p.entry.Index, Term: p.entry.Term, Internal: true})
	}
	last := entries[len(entries)-1]
	envelope := consensus.Envelope{ExpectedTerm: last.Term, Sequence: 1, Payload: payload}
	entries = append(entries, consensus.Entry{Index: last.Index + 1, Term: last.Term, Data: envelope.Append(nil)})
	a.history = a.history[:1]
	for _, e := range entries {
		img, err := replay(a.history[e.Index-1].image, e)
		if err != nil {
			return nil, fmt.Errorf("replay the metadata of an earlier release: %w", err)
		}
		a.history = append(a.history, position{entry: e, image: img})
	}
	if forgetFounding {
		a.founding = ""
	}
	return entries, nil
}

// replace makes entries the whole log. The members stay.
func (d *directory) replace(entries []consensus.Entry) {
	members := d.last().members
	d.log, d.snapshot, d.image = []stored{{}}, consensus.SnapshotMeta{}, nil
	for _, e := range entries {
		d.log = append(d.log, stored{e, members, time.Now()})
	}
	d.term, d.commit = max(d.term, d.last().Term), d.last().Index
}

// auditMigration requires the first proposal on old metadata to migrate it.
func (a *auditor) auditMigration(before, after *metadata.Image) {
	changed := after.Gate.Sequence > 0 && after.Gate != before.Gate
	if before.ClusterID != "" && changed && !after.IsServed() {
		a.c.history.violate(migratesFirst, anyPartition, "position %d is written at feature level %d", after.Index, after.FeatureLevel)
	}
}

// stepsOfUpgrade returns stepMigrate for the entry that raises the level.
func stepsOfUpgrade(data []byte) []string {
	raises := func(rec metadata.Record) bool {
		r, ok := rec.(metadata.FeatureLevelRecord)
		return ok && r.Level >= metadata.LowestServedLevel // the old entry names a lower one
	}
	if slices.ContainsFunc(metadataRecordsOf(data), raises) {
		return []string{stepMigrate}
	}
	return nil
}
