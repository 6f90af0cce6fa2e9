package cluster

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/loglet"
)

const (
	replicationSetting = "quorate.replication"
	isr                = metadata.InSyncReplicas

	longestLag        = 2 * time.Second // the highest loglet.Config.MaxLagTime outside ordeals
	longestCheckpoint = time.Second     // the highest loglet.Config.CheckpointInterval
)

// The steps of a partition's way onto a loglet and back.
const (
	stepForm   = "form"   // a loglet is recorded
	stepJoin   = "join"   // the partition's leader is to hold its appends
	stepCarry  = "carry"  // the loglet takes over
	stepLeave  = "leave"  // the loglet's leader is to seal the partition
	stepSeal   = "seal"   // an entry of the loglet
	stepReturn = "return" // the in-sync replicas take over
	stepEnd    = "end"    // a loglet is removed
)

var (
	moveSteps     = []string{stepForm, stepJoin, stepCarry, stepLeave, stepSeal, stepReturn, stepEnd}
	stepsOfStages = [...]string{0: stepReturn, metadata.Joining: stepJoin, metadata.Carried: stepCarry, metadata.Leaving: stepLeave}
)

var (
	carrierFaults = []faultKind{
		{"the topics' plugins of BROKER are killed and stay down for TIME", oneMachine, (*machine).killCarriers},
		{"the topics' plugins of BROKER are paused for TIME", oneMachine, func(m *machine, d time.Duration) { m.process.Load().carriers.paused.extend(d) }},
		{"the topics' plugins of BROKER are cut off for TIME", oneMachine, func(m *machine, d time.Duration) { m.process.Load().carriers.cut.extend(d) }},
	}
	logletFaults = []faultKind{
		{"the topics' plugins of BROKER fail, and cannot be launched for TIME", oneMachine, (*machine).failCarriers},
		{"BROKER receives no entries of loglets for TIME", oneMachine, func(m *machine, d time.Duration) { m.logletsLagging.extend(d) }},
		{"the loglets lose their leaders", anyMachine, func(m *machine, _ time.Duration) { m.c.quorum.depose(true) }},
	}
)

func (m *machine) killCarriers(d time.Duration) {
	m.process.Load().carriers.down.extend(d)
	for _, p := range m.c.quorum.find(func(p *plugin) bool { return p.m == m && p.isLoglet() }) {
		p.kill(d)
	}
}

func (m *machine) failCarriers(d time.Duration) {
	m.process.Load().carriers.down.extend(d)
	for _, c := range m.groups.running() {
		c.fail(errors.New("exit status 74"))
	}
}

// moves is the part of a plan that puts topics on backends. It is zero if they stay on in-sync replicas.
type moves struct {
	limits *loglet.Config
	// lazy is set if wal.sync is not always. The topics are then on a backend from before the first fault.
	lazy         bool
	pace         time.Duration // the longest time between two changes
	recycling    bool          // a further topic is trimmed, deleted and created again
	transactions bool
}

func (m moves) planned() bool { return m.limits != nil }

func (m moves) String() string {
	return fmt.Sprintf("topics move every %v at most, recycling %t, transactions %t, limits %+v", m.pace, m.recycling, m.transactions, *m.limits)
}

// addMoves lets the topics move, within limits so small that members fall behind and batches are split.
func (p *plan) addMoves(r *rand.Rand) {
	limits := loglet.DefaultConfig()
	limits.EntryBytes = oneOf(r, 200, 200, limits.EntryBytes)
	limits.WindowBytes = max(limits.EntryBytes, oneOf(r, 1000, limits.WindowBytes))
	limits.CheckpointBytes = oneOf(r, 500, limits.CheckpointBytes)
	limits.CheckpointInterval = oneOf(r, 200*time.Millisecond, longestCheckpoint)
	limits.MaxLagBytes = max(4*limits.CheckpointBytes, oneOf(r, 4000, limits.MaxLagBytes))
	limits.MaxLagTime = oneOf(r, longestLag/2, longestLag, longestLag)
	limits.ReportInterval = oneOf(r, 100*time.Millisecond, 250*time.Millisecond)
	p.moves = moves{
		limits: &limits, lazy: r.IntN(3) == 0, pace: oneOf(r, time.Second, 4*time.Second, 20*time.Second),
		recycling: r.IntN(3) == 0, transactions: r.IntN(4) == 0,
	}
	if p.moves.lazy {
		p.settings["wal.sync"] = oneOf(r, "interval", "os")
	}
	p.settings["transaction.state.log.num.partitions"] = "1"
	p.settings["transaction.state.log.replication.factor"] = "3"
	for _, b := range p.good() {
		b.habits = newHabits(r)
	}
}

// addMoveFaults turns some faults into those of loglets, and has some wait for a step of a move.
func (p *plan) addMoveFaults(r *rand.Rand) {
	all := slices.Concat(carrierFaults, logletFaults, []faultKind{cutAllPower})
	kinds := []faultKind{oneOf(r, all...), oneOf(r, all...)}
	for i := range p.faults {
		if f := &p.faults[i]; r.IntN(3) == 0 {
			f.faultKind, f.machine = oneOf(r, kinds...), r.IntN(brokers)
		}
	}
	for range r.IntN(4) {
		p.ambushes = append(p.ambushes, ambush{
			faultKind: oneOf(r, p.faults...).faultKind, point: point{oneOf(r, moveSteps...), moment(r.IntN(int(saving)))},
			skip: r.IntN(4), machine: r.IntN(brokers), lasts: duration(r),
		})
	}
	if p.moves.lazy && r.IntN(2) == 0 {
		p.faults[0].faultKind = cutAllPower // it finds what was not synced when the topics joined
	}
	if f := &p.faults[r.IntN(len(p.faults))]; !p.switching && r.IntN(4) == 0 {
		f.faultKind = loseDisk
	}
}

// allPartitions returns the partitions of all topics.
func allPartitions(img *metadata.Image) (all []*metadata.Partition) {
	for t := range img.Topics() {
		all = append(all, t.Partitions...)
	}
	return all
}

// stepsOfMoves returns the steps that an entry of the metadata log takes.
func stepsOfMoves(data []byte) (steps []string) {
	for _, rec := range metadataRecordsOf(data) {
		switch rec := rec.(type) {
		case metadata.LogletRecord:
			if rec.Terms == 0 {
				steps = append(steps, stepForm)
			}
		case metadata.PartitionChangeRecord:
			if rec.Slot != nil {
				steps = append(steps, stepsOfStages[rec.Slot.Stage])
			}
		case metadata.RemoveLogletRecord:
			steps = append(steps, stepEnd)
		}
	}
	return steps
}

// sealsOf returns stepSeal for each seal in an entry of a loglet. See docs/formats/loglet.md.
func sealsOf(data []byte) (steps []string) {
	const entryHeader, opHeader, opSeal = 5, 9, 4
	envelope, err := consensus.ParseEnvelope(data)
	if err != nil {
		return nil // an internal entry
	}
	for ops := envelope.Payload[entryHeader:]; len(ops) > 0; ops = ops[opHeader+binary.BigEndian.Uint32(ops[5:]):] {
		if ops[0] == opSeal {
			steps = append(steps, stepSeal)
		}
	}
	return steps
}

// metadataRecordsOf returns the records in an entry of the metadata log.
func metadataRecordsOf(data []byte) []metadata.Record {
	envelope, err := consensus.ParseEnvelope(data)
	if err != nil {
		return nil // an internal entry
	}
	records, err := metadata.DecodeRecords(envelope.Payload)
	if err != nil {
		return nil // a part of a switch
	}
	return records
}
