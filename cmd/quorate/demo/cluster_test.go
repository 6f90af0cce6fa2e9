package demo

import "testing"

func TestSuccessors(t *testing.T) {
	led := func(by ...int32) (out []partitionState) {
		for _, id := range by {
			out = append(out, partitionState{leader: id})
		}
		return out
	}
	for _, tt := range []struct {
		before, after []partitionState
		want          string
	}{
		{led(1, 2, 3), led(1, 3, 3), "node 3 took over after 0.25 s"},
		{led(2, 2, 3), led(3, 1, 3), "nodes 1 and 3 took over after 0.25 s"},
		{led(1, 1, 3), led(1, 1, 3), "it led no partition, and the longest wait for an acknowledgement was 0.25 s"},
	} {
		if got := successors(2, tt.before, tt.after, 250e6); got != tt.want {
			t.Errorf("got %q, want %q", got, tt.want)
		}
	}
}

func TestRestartDoesNotHealPartition(t *testing.T) {
	c := &cluster{conditions: map[int]condition{}, isolated: map[int]condition{}}
	for _, to := range []condition{cutOff, killed, up} {
		c.setCondition(3, to)
	}
	if got := c.condition(3); got != cutOff {
		t.Errorf("the node is %v, want %v", got, cutOff)
	}
}

func TestMoves(t *testing.T) {
	before := []partitionState{{leader: 1}, {leader: 2}, {leader: 2}}
	const wait = "the longest wait for an acknowledgement was 0.25 s"
	for want, after := range map[string][]partitionState{
		"no leader changed, and " + wait:            before,
		"node 2 is replaced as leader, and " + wait: {{leader: 1}, {leader: 3}, {leader: 1}},
		wait: nil,
	} {
		if got := moves(before, after, 250e6); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
