package txn

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestListFilters(t *testing.T) {
	scenario(t, func(t *testing.T, b *broker) {
		b.begin("old", true, 0)
		time.Sleep(10 * time.Second)
		b.begin("new", true, 0)
		time.Sleep(time.Second)
		for _, tt := range []struct {
			version int16
			millis  int64
			pattern string
			want    []string
		}{
			{0, 5000, "", []string{"new", "old"}},
			{1, 5000, "n.*", []string{"old"}},
			{1, math.MaxInt64, "", nil},
			{2, -1, "", []string{"new", "old"}},
			{2, -1, "n.*", []string{"new"}},
			{2, -1, "n", nil},
		} {
			req := &kmsg.ListTransactionsRequest{Version: tt.version, DurationFilterMillis: tt.millis, TransactionalIDPattern: &tt.pattern}
			var got []string
			for _, s := range b.ListTransactions(t.Context(), req).TransactionStates {
				got = append(got, s.TransactionalID)
			}
			slices.Sort(got)
			if !slices.Equal(got, tt.want) {
				t.Errorf("%+v: got %v, want %v", tt, got, tt.want)
			}
		}
	})
}
