package stalediskguard

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyAMemberRetiresAReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, accuser := handlerOf(helloOf(1)), helloOf(4)
		accuser.Observer, accuser.Seen = true, helloOf(1).dirState
		accuser.Seen.History = history{}.started("a", 0)
		want := func(third peerState, want string) {
			t.Helper()
			s := among(current, third, nil)
			s.self = h.helloFor(0)
			if got := outcome(s.mayResume()); got != want || s.self.Retired {
				t.Errorf("got %q and retired %t, want %q", got, s.self.Retired, want)
			}
		}
		h.applyHello(accuser)
		want(down, "waits")
		want(current, "now")
		time.Sleep(observerReportTTL + time.Second)
		want(down, "after 1")

		accuser.Observer = false
		h.applyHello(accuser)
		if !h.helloFor(0).Retired {
			t.Error("a member's accusation has not retired the replica")
		}
	})
}
