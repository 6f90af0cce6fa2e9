package load

import "testing"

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
			l := newLedger(1)
			for _, s := range tt.steps {
				s(l)
			}
			if got := l.broken(); got != tt.want || l.open() != tt.open {
				t.Errorf("got %+v and %d open, want %+v and %d", got, l.open(), tt.want, tt.open)
			}
		})
	}
}
