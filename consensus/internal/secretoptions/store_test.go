package secretoptions

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/internal/wire"
)

// A password may erase any words of a reason.
func TestRedactionKeepsTheKindOfAStoreProblem(t *testing.T) {
	var g Guard
	g.redactor.Store(newRedactor([]string{"longer"}))
	for _, kind := range []consensus.StoreProblemKind{
		"", consensus.StoreUnreachable, consensus.StoreSlow, consensus.StoreRefusing, consensus.StoreDamaged, consensus.StoreLost,
	} {
		sent := kind.Wrap(fmt.Errorf("%w: it no longer has the log", consensus.ErrStoreUnreachable))
		got := wire.FromStatus(g.redactError(wire.ToStatus(sent)))
		if consensus.StoreProblemKindOf(got) != kind || !errors.Is(got, consensus.ErrStoreUnreachable) || strings.Contains(got.Error(), "longer") {
			t.Errorf("sent the kind %q, and got %q in: %v", kind, consensus.StoreProblemKindOf(got), got)
		}
	}
}
