package loglet

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/quarantine"
	"github.com/quorate/quorate/protocol/record"
)

// beginThirdJoin shows the broker that a third partition is joining.
func (b *broker) beginThirdJoin() {
	l := b.loglet()
	b.record(metadata.PartitionRecord{
		TopicID: theTopic, Partition: 2, Replicas: l.Brokers(), ISR: l.InSync, Leader: l.Leader,
		Slot: &metadata.Slot{Loglet: theLoglet, Stage: metadata.Joining},
	})
}

func (b *broker) writeThird() {
	b.commit(op{kind: opAppend, slot: 3, data: record.NewPlaceholder(5, 0, 7)})
}

var thirdJoins = metadata.PartitionChangeRecord{TopicID: theTopic, Partition: 2, Slot: &metadata.Slot{Loglet: theLoglet, Stage: metadata.Carried, Number: 3}}

func leaves(partition int32, unclean bool) metadata.Record {
	return metadata.PartitionChangeRecord{TopicID: theTopic, Partition: partition, Slot: &metadata.Slot{}, MinLeaderEpoch: 2000, Unclean: unclean}
}

// Invariant 6. The third partition's only record is in the backend's log.
func TestRecordsWithoutALabelAreKept(t *testing.T) {
	type step = func(*broker)
	image := func(records ...metadata.Record) step { return func(b *broker) { b.record(records...) } }
	fault := func(operation string, err error) step { return func(b *broker) { b.fail(operation, err) } }
	var (
		elected, sealed = leaves(2, true), leaves(2, false)
		removal         = metadata.RemoveLogletRecord{ID: theLoglet}
		end             = image(leaves(0, false), leaves(1, false), removal)
		skipToEnd       = func(third metadata.Record) step {
			return image(thirdJoins, leaves(0, false), leaves(1, false), third, removal)
		}
		write, stop, start = (*broker).writeThird, (*broker).stop, (*broker).start
		loseLabels         = func(b *broker) { b.groups[0].Labels = nil }
		discarded          = []string{"discard"}
		setAside           = []string{"set aside"}
		copied             = []string{"copy aside", "discard"}
	)
	for name, tt := range map[string]struct {
		steps []step
		want  []string
		reads int
	}{
		"stalled until the end":     {[]step{write, skipToEnd(elected)}, setAside, 0},
		"stalled until it left":     {[]step{write, image(thirdJoins, elected), end}, setAside, 0},
		"stalled, and then stopped": {[]step{write, fault("set aside", errBroken), skipToEnd(elected), stop, start}, append(setAside, copied...), 1},
		"stalled over a seal":       {[]step{write, skipToEnd(sealed)}, discarded, 0},
		"elected before the join":   {[]step{image(elected), end}, discarded, 0},

		"on a full disk":      {[]step{fault("label", errBroken), image(thirdJoins), write, image(elected), end}, setAside, 0},
		"full, and stopped":   {[]step{fault("label", errBroken), image(thirdJoins), write, stop, image(elected), end, start}, copied, 1},
		"full, with a seal":   {[]step{fault("label", errBroken), image(thirdJoins), write, image(sealed), end}, discarded, 0},
		"with damaged labels": {[]step{image(thirdJoins), write, stop, loseLabels, image(elected), end, start}, copied, 1},

		"killed":                  {[]step{write, stop, skipToEnd(elected), start}, copied, 1},
		"killed, loglet goes on":  {[]step{write, stop, image(thirdJoins, elected), start}, copied[:1], 1},
		"killed, and no room":     {[]step{write, stop, skipToEnd(elected), fault("copy aside", errBroken), start}, []string{"copy aside", "set aside"}, 1},
		"killed before the write": {[]step{stop, skipToEnd(elected), start}, discarded, 1},
		"killed before a seal":    {[]step{write, stop, skipToEnd(sealed), start}, discarded, 0},

		"a damaged log":         {[]step{stop, skipToEnd(elected), fault("read", errBroken), start}, copied, 1},
		"a log without reader":  {[]step{stop, skipToEnd(elected), fault("read", consensus.ErrUnsupported), start}, copied, 0},
		"a group without a log": {[]step{stop, skipToEnd(elected), fault("read", consensus.ErrGroupNotFound), start}, discarded, 1},

		"an election, then the join": {[]step{image(elected), write, stop, image(thirdJoins), start}, nil, 0},
		"an election, and no join":   {[]step{image(elected), stop, start}, nil, 0},
		"a join beside a missed one": {[]step{write, stop, image(thirdJoins, elected), (*broker).joinFourth, start}, copied[:1], 1},
		"only that join was written": {[]step{(*broker).writeFourth, stop, image(thirdJoins, elected), (*broker).joinFourth, start}, nil, 1},
	} {
		t.Run(name, func(t *testing.T) {
			ledBy(t, 2, func(b *broker) {
				b.commit(op{kind: opAppend, slot: 2, data: record.NewPlaceholder(9, 0, 7)})
				b.beginThirdJoin()
				for _, do := range tt.steps {
					do(b)
				}
				b.want("disk", tt.want...)
				equal(b, "reads of the log", strings.Count(fmt.Sprint(b.took("process")), "read"), tt.reads)
			})
		})
	}
}

func (b *broker) writeFourth() {
	b.commit(op{kind: opAppend, slot: 4, data: record.NewPlaceholder(5, 0, 7)})
}

func (b *broker) joinFourth() {
	l := b.loglet()
	b.record(metadata.PartitionRecord{
		TopicID: theTopic, Partition: 3, Replicas: l.Brokers(), ISR: l.InSync, Leader: l.Leader,
		Slot: &metadata.Slot{Loglet: theLoglet, Stage: metadata.Carried, Number: 4},
	})
}

func TestRecordsWithoutALabelAreKeptInAStore(t *testing.T) {
	for unclean, want := range map[bool][]string{false: {"destroy 2"}, true: nil} {
		onBroker(t, func(b *broker) {
			dir := b.TempDir()
			b.aside = quarantine.New(disk.OS{}, dir, slog.New(slog.DiscardHandler))
			b.startUnder(2)
			b.beginThirdJoin()
			b.writeThird()
			b.record(thirdJoins, leaves(0, false), leaves(1, false), leaves(2, unclean), metadata.RemoveLogletRecord{ID: theLoglet})
			b.pass(3 * savePause)
			b.want("disk", want...)
			if unclean {
				b.elect(1) // only a leader sets the record aside
				b.pass(3 * savePause)
				equal(b, "set aside", offsetsAside(b.T, b.aside, dir), "[5]")
				b.want("disk", "destroy 2")
			}
		})
	}
}
