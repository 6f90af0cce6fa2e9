package identity

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyAMemberRetiresAReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, accuser := witnessOf(helloOf(1)), helloOf(4)
		accuser.Observer, accuser.Seen = true, helloOf(1).memory
		accuser.Seen.History = history{}.started("a", 0)
		want := func(third peerState, want string) {
			t.Helper()
			s := among(current, third, nil)
			s.self = w.helloFor(0)
			if got := outcome(s.mayResume()); got != want || s.self.Retired {
				t.Errorf("got %q and retired %t, want %q", got, s.self.Retired, want)
			}
		}
		w.meet(accuser)
		want(down, "waits")
		want(current, "now")
		time.Sleep(observerReportTTL + time.Second)
		want(down, "after 1")

		accuser.Observer = false
		w.meet(accuser)
		if !w.helloFor(0).Retired {
			t.Error("a member's accusation has not retired the replica")
		}
	})
}
