package stored

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensustest/conformance"
	"github.com/quorate/quorate/test/slow"
)

func runKit(t *testing.T, newDriver func() Driver[struct{}], only ...string) *conformance.Report {
	t.Helper()
	front := conformance.InProcess{New: func() consensus.Backend { return New(newDriver()) }}
	o := conformance.Options{Level: 2, Quick: true, Seed: 1, Dir: t.TempDir(), Topics: conformance.TopicsChecked, OnlyAny: only, Parallel: 4}
	report, err := conformance.Run(t.Context(), front, o, func(conformance.Result) {})
	if err != nil {
		t.Fatal(err)
	}
	return report
}

// Every process is refused once, so a kit that starts a new one each time would never succeed.
func TestKitRepeatsAStart(t *testing.T) {
	slow.Test(t)
	m := newMemory(0)
	report := runKit(t, func() Driver[struct{}] {
		d, refused := m.driver(1<<20), false
		d.Connect = func(context.Context, struct{}) (Store, error) {
			if !refused {
				refused = true
				return nil, errBroken
			}
			return m, nil
		}
		return d
	}, "04 sizes", "38 store: logs")
	if !report.Passed() || len(m.keys()) > 0 {
		t.Errorf("the store has %q after:\n%s", m.keys(), report.Text())
	}
}

// The store takes each entry, but no batch of two, and the driver does not say so.
func TestKitFindsAStoreThatRefusesLargeBatches(t *testing.T) {
	slow.Test(t)
	m := newMemory(0)
	m.maxValue = 1536 << 10
	m.largePut = 200 * time.Millisecond // entries share a batch only if they arrive while the store is busy
	report := runKit(t, func() Driver[struct{}] { return m.driver(8 << 20) }, "39")
	if strings.Contains(report.Results[0].Skipped, "stalls") {
		t.Skip(report.Results[0].Skipped)
	}
	if !slices.Equal(report.Results[0].BrokenRules(), []string{"T8"}) {
		t.Errorf("want T8 broken:\n%s", report.Text())
	}
}
