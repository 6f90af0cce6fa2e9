package verifiableload

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestLedger(t *testing.T) {
	type step func(l *ledger)
	ack := func(offset, number int64) step { return func(l *ledger) { l.acknowledge(0, offset, number) } }
	read := func(offset, number int64) step { return func(l *ledger) { l.consume(0, offset, number) } }
	for _, tt := range []struct {
		name  string
		steps []step
		want  Faults
		open  int
	}{
		{"acknowledged, then read", []step{ack(0, 0), ack(1, 3), read(0, 0), read(1, 3)}, Faults{}, 0},
		{"read before its acknowledgement came", []step{read(0, 0), read(1, 3), ack(1, 3), ack(0, 0)}, Faults{}, 0},
		{"not read yet", []step{ack(0, 0), ack(1, 3), read(0, 0)}, Faults{}, 1},
		{"never acknowledged", []step{read(0, 0), read(1, 3), ack(0, 0)}, Faults{}, 0},
		{"replaced after the acknowledgement", []step{ack(0, 0), read(0, 3)}, Faults{Lost: 1}, 0},
		{"replaced before the acknowledgement", []step{read(0, 3), ack(0, 0)}, Faults{Lost: 1}, 0},
		{"missing records", []step{ack(0, 0), ack(1, 3), ack(2, 6), read(2, 6)}, Faults{Lost: 2}, 0},
		{"stored twice", []step{ack(0, 0), read(0, 0), read(1, 0)}, Faults{Doubled: 1}, 0},
		{"read again after a change of leader", []step{ack(0, 0), ack(1, 3), read(0, 0), read(1, 3), read(0, 0)}, Faults{}, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			l := newLedger(1, 1)
			for _, s := range tt.steps {
				s(l)
			}
			if got := l.broken(); got != tt.want || l.open() != tt.open {
				t.Errorf("got %+v and %d open, want %+v and %d", got, l.open(), tt.want, tt.open)
			}
		})
	}
}

func TestAudit(t *testing.T) {
	type records [][2]int64 // offset and number; even numbers are from one producer, odd ones from another
	three := records{{0, 2}, {1, 1}, {2, 4}}
	for _, tt := range []struct {
		name        string
		acked, read records
		want        string
	}{
		{"producers interleave", three, three, "<nil>"},
		{"stored but not acknowledged", three[:1], three, "<nil>"},
		{"the start is lost", three, three[1:], "record 2 was acknowledged at offset 0"},
		{"the end is lost", three, three[:2], "record 4 was acknowledged at offset 2"},
		{"all is lost", three, nil, "3 lost"},
		{"moved", three, records{{0, 1}, {1, 2}, {2, 4}}, "2 lost"},
		{"one offset promised twice", records{{0, 0}, {0, 2}}, records{{0, 2}}, "record 0 was acknowledged at offset 0"},
		{"duplicated", nil, records{{0, 2}, {1, 1}, {2, 2}}, "record 2 at offset 2 is duplicated"},
		{"out of order", nil, records{{0, 4}, {1, 2}}, "follows record 4"},
		{"one offset read twice", nil, records{{0, 0}, {0, 0}}, "offset 0 follows offset 0"},
		{"foreign", nil, records{{0, -1}}, "did not produce"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			l := newLedger(1, 2)
			for _, r := range tt.acked {
				l.acknowledge(0, r[0], r[1])
			}
			var read []*kgo.Record
			for _, r := range tt.read {
				read = append(read, &kgo.Record{Offset: r[0], Value: fmt.Append(nil, valuePrefix, r[1])})
			}
			for range 2 { // an audit leaves the ledger as it was
				if got := fmt.Sprint(l.audit(0, read)); !strings.Contains(got, tt.want) {
					t.Errorf("got %s, want %s", got, tt.want)
				}
			}
		})
	}
}
