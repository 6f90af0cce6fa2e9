package loglet

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/logchecksum"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol/record"
)

// proposer writes entries with checksums.
type proposer struct{ sum logchecksum.Sum }

func (p *proposer) entry(index, term, sequence uint64, ops ...op) consensus.Entry {
	d := newDraft(term, sequence, 0)
	d.reserveChecksum()
	for _, o := range ops {
		d.add(o)
	}
	p.sum = d.fillChecksum(p.sum)
	return consensus.Entry{Index: index, Term: term, Data: d.data}
}

// batchOfSize returns a batch with a valid length and CRC.
func batchOfSize(size int) record.Batch {
	b := record.Batch(make([]byte, size))
	binary.BigEndian.PutUint32(b[8:], uint32(size-record.LogOverhead))
	b.SetMaxTimestamp(1)
	return b
}

// strict is a Partition that checks CRCs, like a real one.
type strict struct{ *diary }

func (s strict) Commit(batches []byte) (int64, error) {
	for b, err := range record.Split(batches) {
		if err == nil && !b.CheckCRC() {
			return 0, errBroken
		}
	}
	return s.diary.Commit(batches)
}

func wantMismatch(t *testing.T, err error, index uint64) {
	t.Helper()
	if m, ok := errors.AsType[*logchecksum.Mismatch](err); !ok || m.Index != index {
		t.Fatalf("got %v, want a mismatch at %d", err, index)
	}
}

// Whichever byte of a payload changes, no partition gets wrong records.
func TestEveryByteIsChecked(t *testing.T) {
	var p proposer
	first := p.entry(1, 1, 1, op{kind: opSeal, slot: 2})
	second := p.entry(2, 1, 2, op{opAppend, 1, slices.Concat(batchOfSize(70), batchOfSize(80))}, op{kind: opCheckpoint})
	for at := len(consensus.Envelope{}.Append(nil)); at < len(second.Data); at++ {
		m, partitions := machineWith(t, 2)
		m.slots[1].Partition = strict{partitions[0]}
		mustApply(t, m, first)
		changed := second
		changed.Data = slices.Clone(second.Data)
		changed.Data[at] ^= 1
		wantMismatch(t, m.apply(changed), 2)
		partitions[0].want(t, "cut 10 in 1")
	}
}

func TestMissedEntryShowsBeforeTheNextTerm(t *testing.T) {
	var p proposer
	log := []consensus.Entry{
		entry(1, 1, 1, appendOf(1, "from an earlier release")), p.entry(2, 1, 2, appendOf(1, "a")), p.entry(3, 1, 3, appendOf(1, "b")),
		noop(4, 2), p.entry(5, 2, 1, appendOf(1, "c")),
	}
	honest, _ := machineWith(t, 1)
	mustApply(t, honest, log...)
	log[2] = noop(3, 1)
	deceived, _ := machineWith(t, 1)
	mustApply(t, deceived, log[:4]...)
	equal(t, "comparison", honest.trail.Compare(deceived.trail.Points()), logchecksum.Comparison{Differs: 3, Agreed: 2})
	wantMismatch(t, deceived.apply(log[4]), 5)
	wantMismatch(t, Salvage(leftovers{entries: log}, func(uint32, []byte) error { return nil }), 5)
	wantMismatch(t, honest.apply(entry(6, 2, 2, appendOf(1, "without a checksum"))), 6)
	wantMismatch(t, honest.apply(noop(7, 2)), 6)
}

func TestMemberThatMissedEveryProposalDiffers(t *testing.T) {
	honest, _ := machineWith(t, 1)
	mustApply(t, honest, noop(1, 1), new(proposer).entry(2, 1, 1, appendOf(1, "a")))
	deceived, _ := machineWith(t, 1)
	mustApply(t, deceived, noop(1, 1), noop(2, 1))
	equal(t, "comparison", honest.trail.Compare(deceived.trail.Points()), logchecksum.Comparison{Differs: 2, Agreed: 1})
}

func TestCheckedFormats(t *testing.T) {
	got := hex.EncodeToString(new(proposer).entry(0, 2, 3, appendOf(5, "ab")).Data)
	if want := strings.ReplaceAll("01 0000000000000002 0000000000000003 01 00000005 06 00000000 00000008 7ac82f6ee353eee5 01 00000005 00000002 6162", " ", ""); got != want {
		t.Errorf("entry is %s, want %s", got, want)
	}
	snap := snapshot{index: 5, sum: 9, slots: []slotState{{7, 8, 9, 10}}}
	read := func(data []byte) (snapshot, error) {
		return readSnapshot(consensus.SnapshotMeta{Index: 5, Format: snap.format()}, io.NopCloser(bytes.NewReader(data)), nil)
	}
	again, err := read(snap.encode())
	is(t, err, nil)
	equal(t, "snapshot", again, snap)
	for at := range snap.encode() {
		changed := snap.encode()
		changed[at] ^= 1
		_, err = read(changed)
		wantMismatch(t, err, 5)
		_, err = read(snap.encode()[:at])
		wantMismatch(t, err, 5)
	}
}

// Only a checkpoint that the leader has had too lets the backend trim its log, or holds a seal.
func TestSyncedNeedsTheLeadersChecksum(t *testing.T) {
	r := newLed(1, 2, 3)
	report := func(id int32, index uint64, sum logchecksum.Sum) {
		r.hear(Progress{Broker: id, Replica: uint64(id), Applied: index, Synced: index, Checksum: sum}, r.now)
	}
	want := func(stable uint64, holders ...int32) {
		t.Helper()
		got, _, _ := r.holders(1, 20, r.now)
		equal(t, "stable index and holders", fmt.Sprint(r.outlook(r.now).Stable, got), fmt.Sprint(stable, holders))
	}
	r.addCheckpoint(position{index: 10, sum: 1})
	for id := range int32(3) {
		report(id+1, 10, 1)
	}
	report(2, 20, 2) // ahead of the leader
	want(10)
	r.addCheckpoint(position{index: 20, sum: 2})
	report(1, 20, 2)
	for _, wrong := range []checkpointSum{{20, 3}, {20, 0}, {15, 2}, {21, 2}, {21, 0}} {
		report(3, wrong.index, wrong.sum)
		want(10, 1, 2)
	}
	report(3, 20, 2)
	want(20, 1, 2, 3)
}

// withLineage runs a test on a broker whose metadata log has checksums.
func withLineage(t *testing.T, leader int32, test func(*broker)) {
	onBroker(t, func(b *broker) {
		b.img.Lineage, b.cfg.Findings = 1, logchecksum.NewRegistry(logchecksum.Findings{})
		b.startUnder(leader)
		test(b)
	})
}

func TestRepeatedProposalKeepsItsChecksum(t *testing.T) {
	withLineage(t, 1, func(b *broker) {
		b.produce(1, "a")
		b.fail("propose", consensus.ErrOverloaded)
		b.produce(1, "b")
		b.produce(1, "c")
		b.fail("propose", nil)
		b.pass(interval)
		equal(t, "committed", b.partitions[1].Committed(), 3)
		equal(t, "stops", b.cfg.Findings.Current().Stops, "[]")
		equal(t, "the trail's end", b.set.Trails()[theLoglet].Last(), b.lastIndex())
	})
}

func TestStoppedMemberOnlyOffersItsPartitions(t *testing.T) {
	withLineage(t, 2, func(b *broker) {
		var p proposer
		b.cluster.AppendRaw(p.entry(0, 10, 1, appendOf(1, "a"), op{kind: opCheckpoint}))
		p.sum++
		index := b.cluster.AppendRaw(p.entry(0, 10, 2, appendOf(1, "b")))
		synctest.Wait()
		stop, _ := b.cfg.Findings.Current().Stop(1, theLoglet)
		equal(t, "stop", []any{stop.Backend, stop.Index, stop.Broker}, []any{"raft", index, 1})
		equal(t, "the partition's end", b.partitions[1].Copy().End, 1)
		equal(t, "suspects", len(b.cfg.Findings.Current().Suspects), 2)

		for range 2 {
			b.change(func(l *metadata.Loglet) { l.Leader = metadata.NoLeader })
			b.took("peers")
			b.took("process")
			b.locked(func() { b.stable = index })
			b.pass(2 * b.cfg.MaxLagTime)
			s := b.state()
			equal(t, "state", []any{s.Leads, s.Abandoned, s.Unread, s.Ending, len(s.Copies)}, []any{false, false, false, "", 2})
			b.want("peers")
			b.want("snapshots")
			b.want("process")
			b.stop()
			b.start()
			b.want("group")
		}
	})
}

// A crash just after the stop may have taken records from the partitions.
func TestMemberThatStopsEarlySearchesItsLog(t *testing.T) {
	withLineage(t, 2, func(b *broker) {
		var p proposer
		b.stop()
		b.cluster.AppendRaw(p.entry(0, 10, 1, appendOf(1, "acknowledged")))
		p.sum++
		b.cluster.AppendRaw(p.entry(0, 10, 2, appendOf(1, "wrong")))
		b.cfg.Findings.Add(logchecksum.Stop{Lineage: 1, Group: theLoglet})
		b.start()
		b.pass(4 * interval)
		s := b.state()
		equal(t, "unread, and the end", []any{s.Unread, s.Copies[0].End}, []any{false, len("acknowledged")})
		b.took("disk")
		b.dissolve(true)
		b.want("disk", "set aside")
	})
}

func TestLeaderObeysAnotherMembersStop(t *testing.T) {
	withLineage(t, 1, func(b *broker) {
		b.cfg.Findings.Add(logchecksum.Stop{Lineage: 1, Group: theLoglet, Backend: "raft", Index: 1})
		b.took("slot 1")
		b.pass(interval)
		b.want("slot 1", "sync 0")
		b.pass(3 * interval)
		equal(t, "view", b.view(1), View{Terms: 1, Leader: metadata.NoLeader})
		if s := b.state(); s.Leads || s.Loglet != theLoglet {
			t.Errorf("the controller was told %+v, want that there is no leader", s)
		}
		b.want("leadership")
	})
}

// BenchmarkDigest measures the checksum of a full entry, which the leader computes once and each member checks once.
func BenchmarkDigest(b *testing.B) {
	for _, size := range []int{128, 16 << 10} {
		b.Run(fmt.Sprint("batches of ", size), func(b *testing.B) {
			e := new(proposer).entry(1, 1, 1, slices.Repeat([]op{{opAppend, 1, batchOfSize(size)}}, maxEntryBytes/(size+opHeader))...)
			envelope, err := consensus.ParseEnvelope(e.Data)
			is(b, err, nil)
			b.SetBytes(int64(len(e.Data)))
			for b.Loop() {
				digest(envelope.Payload)
			}
		})
	}
}
