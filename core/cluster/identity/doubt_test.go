package identity

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyAMemberRetiresAReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, accuser := witnessOf(cardOf(1)), cardOf(4)
		accuser.Observer, accuser.Seen = true, cardOf(1).memory
		accuser.Seen.History = history{}.started("a", 0)
		want := func(third standing, want string) {
			t.Helper()
			s := among(current, third, nil)
			s.self = w.cardFor(0)
			if got := outcome(s.mayResume()); got != want || s.self.Retired {
				t.Errorf("got %q and retired %t, want %q", got, s.self.Retired, want)
			}
		}
		w.meet(accuser)
		want(down, "waits")
		want(current, "now")
		time.Sleep(doubtTime + time.Second)
		want(down, "after 1")

		accuser.Observer = false
		w.meet(accuser)
		if !w.cardFor(0).Retired {
			t.Error("a member's accusation has not retired the replica")
		}
	})
}
