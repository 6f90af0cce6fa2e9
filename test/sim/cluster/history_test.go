package cluster

import (
	"cmp"
	"errors"
	"testing"
	"time"
)

func TestHistory(t *testing.T) {
	during := func(member string, from, to int64) tenure {
		return tenure{member, time.Unix(from, 0), time.Unix(to, 0)}
	}
	a, b := entry{0, 1, "a"}, entry{1, 2, "b"}
	tests := []struct {
		name string
		then func(*history)
		want invariant
	}{
		{"the expected log", func(h *history) { h.checkLog(0, []entry{a, b}) }, ""},
		{"an empty log", func(h *history) { h.checkLog(0, nil) }, acknowledgedIsDurable},
		{"an offset is reused", func(h *history) { h.promised(consumedIsDurable, 0, 0, "c") }, acknowledgedIsDurable},
		{"a consumed record is replaced", func(h *history) { h.checkLog(0, []entry{a, {1, 2, "c"}}) }, consumedIsDurable},
		{"a duplicate", func(h *history) { h.checkLog(0, []entry{a, b, {2, 2, "a"}}) }, writtenOnce},
		{"a gap", func(h *history) { h.checkLog(0, []entry{a, b, {3, 2, "c"}}) }, offsetsGrow},
		{"an older epoch", func(h *history) { h.checkLog(0, []entry{a, b, {2, 1, "c"}}) }, offsetsGrow},
		{"a second leader", func(h *history) { h.led(0, 2, 1) }, oneLeaderPerEpoch},
		{"a second writer", func(h *history) { h.sent(0, "b", 1); h.checkLog(0, []entry{a, b}) }, oneLeaderPerEpoch},
		{"a handover", func(h *history) { h.committed(0, 8, during("y", 21, 30)) }, ""},
		{"two owners", func(h *history) { h.committed(0, 8, during("y", 19, 30)) }, groupsNeverShare},
		{"a commit in doubt", func(h *history) { h.mayHaveCommitted(0, 9); h.checkCommit(0, 9) }, ""},
		{"a lost commit", func(h *history) { h.checkCommit(0, 6) }, commitsAreDurable},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			var got invariant
			h := newHistory(func(err error) {
				if v, ok := errors.AsType[*violation](err); ok {
					got = cmp.Or(got, v.invariant)
				}
			})
			h.promised(acknowledgedIsDurable, 0, a.offset, a.value)
			h.promised(consumedIsDurable, 0, b.offset, b.value)
			h.led(0, b.epoch, 3)
			h.committed(0, 7, during("x", 10, 20))
			tt.then(h)
			if got != tt.want {
				t.Errorf("got violation %q, want %q", got, tt.want)
			}
		})
	}
}
