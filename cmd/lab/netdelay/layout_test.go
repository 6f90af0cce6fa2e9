package netdelay

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

const ms = time.Millisecond

func TestBetween(t *testing.T) {
	for l, want := range map[Layout][3]time.Duration{
		{RTT: 2 * ms}:               {2 * ms, 2 * ms, 2 * ms},
		{Far: 40 * ms}:              {0, 40 * ms, 40 * ms},
		{RTT: 2 * ms, Far: 40 * ms}: {2 * ms, 40 * ms, 40 * ms},
	} {
		if got := [3]time.Duration{l.Between(1, 2), l.Between(1, 3), l.Between(3, 2)}; got != want {
			t.Errorf("%v: got %v, want %v", l, got, want)
		}
	}
}

func TestCheckFlags(t *testing.T) {
	for l, want := range map[Layout]string{
		{}:                         "<nil>",
		{RTT: minRTT, Far: maxRTT}: "<nil>",
		{RTT: -ms}:                 "--rtt is -1ms; use a time from",
		{Far: time.Second}:         "--far is 1s; use a time from",
		{RTT: 2 * ms, Far: ms}:     "--far is 1ms; use a longer time",
	} {
		if got := fmt.Sprint(l.CheckFlags()); !strings.HasPrefix(got, want) {
			t.Errorf("%v: got %q, want %q", l, got, want)
		}
	}
}
