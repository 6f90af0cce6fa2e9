package cluster

import (
	"context"
	"encoding/binary"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/protocol/record"
)

// A run lasts a minute, and the cluster keeps records and offsets for a week. So none of them may expire, whatever one
// node's clock or config file says.
const nothingGoesEarly invariant = "nothing is deleted early"

// trimmedTopics lose records at the request of a client.
var trimmedTopics = []string{recycledTopic, archiveTopic, floodTopic, mirroredTopic}

// inviteEarlyDeletions makes the brokers look for expired records and offsets every second, and has the run check that
// they find none.
func (p *plan) inviteEarlyDeletions() {
	p.invitesDeletions = true
	p.settings["log.retention.check.interval.ms"] = "1000"
	p.settings["offsets.retention.check.interval.ms"] = "1000"
}

// watchEarlyDeletions inspects every good disk, because a follower's early deletion is invisible to clients until it leads.
func (c *cluster) watchEarlyDeletions(ctx context.Context) {
	for c.plan.invitesDeletions && sleep.For(ctx, time.Second) {
		img := c.auditor.newest()
		for _, m := range c.all() {
			if m.recovered.Load() && !m.spoiled.Load() {
				m.checkLogStarts(img)
				m.checkOffsetsAreKept()
			}
		}
	}
}

func (m *machine) checkLogStarts(img *metadata.Image) {
	for t := range img.Topics() {
		if strings.HasPrefix(t.Name, "__") || slices.Contains(trimmedTopics, t.Name) {
			continue
		}
		for p := range int32(len(t.Partitions)) {
			of := target{t.Name, p}
			start := m.drive.firstOffset(of)
			if tier := img.Tier(t.ID, p); tier != nil { // the disks need not have what the store has
				start = tier.Start
			}
			if start > 0 {
				m.c.history.violate(nothingGoesEarly, of.traced(), "%v starts at offset %d on %v", of, start, m)
			}
		}
	}
}

// firstOffset returns the base offset of a partition's oldest segment, or 0 if the drive has none.
func (d *drive) firstOffset(of target) int64 {
	names, _ := d.ReadDir(filepath.Join(dataDir, of.String())) // the machine need not have a replica
	for _, name := range names {
		if base, ok := logfile.ParseName(name, logfile.LogSuffix); ok {
			return base
		}
	}
	return 0
}

// checkOffsetsAreKept looks for the tombstone of a committed offset. No client deletes one.
func (m *machine) checkOffsetsAreKept() {
	const offsetKeyVersion = 1
	for _, b := range m.offsetBatches() {
		for r, err := range b.Records(record.DefaultDecompressLimits()) {
			isTombstone := err == nil && r.Value == nil && len(r.Key) >= 2
			if isTombstone && binary.BigEndian.Uint16(r.Key) == offsetKeyVersion {
				m.c.history.violate(nothingGoesEarly, groupPartition, "%v has the tombstone of the committed offset %q at offset %d", m, r.Key, r.Offset)
			}
		}
	}
}

// offsetBatches returns the intact batches of the group coordinator. Other invariants cover the rest.
func (m *machine) offsetBatches() (intact []record.Batch) {
	batches, _ := m.drive.batches(filepath.Join(dataDir, target{offsetsTopic, 0}.String()))
	for b, err := range record.Split(batches) {
		if err != nil || !b.CheckCRC() {
			break
		}
		if !b.IsControl() {
			intact = append(intact, b)
		}
	}
	return intact
}
