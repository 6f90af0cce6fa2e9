package aside

import (
	"testing"

	"github.com/quorate/quorate/protocol/adminrpc"
)

func TestUncheckedReplicaIsRemovedOnlyByName(t *testing.T) {
	inv := &inventory{entries: []entry{{Name: "cut"}, {Name: "moved", Reason: adminrpc.AwaitsCheck}}}
	if chosen, err := inv.choose(nil); err == nil {
		t.Errorf("--all chose %v", chosen)
	}
	if chosen, err := inv.choose([]string{"cut", "moved"}); len(chosen) != 2 {
		t.Errorf("two names chose %v: %v", chosen, err)
	}
}
