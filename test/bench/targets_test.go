package main

import "testing"

func TestConsumerIsJudgedByItsFirstRead(t *testing.T) {
	load := func(cpu, steal float64) table { return table{"always": {"CPU-s/GB": {cpu}, "% steal": {steal}}} }
	got := judgeConsumer("one node", map[string]table{largeRecords: load(2, 7), consuming: load(1, 3), rereading: load(0.5, 9)})
	const want = "0.50 x: 1.00 and 2.00; steal time 3 % and 7 %; second read 0.25 x"
	if len(got) != 1 || got[0].Seen != want || *got[0].Reached {
		t.Errorf("got %+v, want %q, not reached", got, want)
	}
	if got := judgeConsumer("one node", nil); len(got) > 0 {
		t.Errorf("got %+v for a load that did not run", got)
	}
}
