package health

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/core/view/causes"
)

func TestSameRetention(t *testing.T) {
	for third, want := range map[causes.Retention]string{
		{}:               "[]",
		{Millis: 1}:      "[log.retention.ms (or .minutes, .hours) differs between brokers [1,2] and [3]",
		{Bytes: 1}:       "[log.retention.bytes differs",
		{Deletes: true}:  "[log.cleanup.policy differs",
		{Compacts: true}: "[log.cleanup.policy differs",
	} {
		usual := causes.View{Retention: causes.Retention{}}
		f := Facts{Evidence: causes.Evidence{Views: map[int32]causes.View{1: usual, 2: usual, 3: {Retention: third}}}}
		if got := fmt.Sprint(sameRetention(f)); !strings.HasPrefix(got, want) {
			t.Errorf("%+v: got %s, want %s", third, got, want)
		}
	}
}
