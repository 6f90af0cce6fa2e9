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

func TestSlowestAcknowledgementNamesItsLimit(t *testing.T) {
	ms := func(values ...float64) map[string]samples { return map[string]samples{"ms max": values} }
	seen := map[string]table{
		smallRecords: {kafkaOS: ms(100), "always": ms(200), "os": ms(50), minimal: ms(70, 90), writeTwice: ms(120)},
		burst:        {kafkaOS: ms(80), "always": ms(90), minimal: ms(60), writeTwice: ms(150)},
	}
	expect := func(mode, want string) {
		t.Helper()
		if got := slowest("one node", seen, mode); len(got) != 1 || got[0].Seen != want {
			t.Errorf("got %+v, want %q", got, want)
		}
	}
	expect("always", "2.00 x: 200 and 100; minimal broker 0.90 x, writing twice 1.50 x")
	expect("os", "0.50 x: 50 and 100")
	delete(seen[burst], writeTwice)
	expect("always", "2.00 x: 200 and 100; minimal broker 0.90 x")
}
