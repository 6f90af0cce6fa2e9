package health

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/view/switching"
)

func TestHandOverIsNoFailure(t *testing.T) {
	none := errors.New("no leader")
	led := quorumAnswer{partition: &kmsg.DescribeQuorumResponseTopicPartition{LeaderID: 1}}
	handedOver := quorumAnswer{err: none, log: &switching.Overview{Switch: switching.Status{Step: "begin"}}}
	for _, tt := range []struct {
		name    string
		answers []quorumAnswer // the last one is repeated
		want    error
	}{
		{"the new backend takes over", []quorumAnswer{handedOver, handedOver, led}, nil},
		{"it never does", []quorumAnswer{handedOver}, none},
		{"no switch is running", []quorumAnswer{{err: none, log: &switching.Overview{}}, led}, none},
		{"no word of the log", []quorumAnswer{{err: none}, led}, none},
	} {
		synctest.Test(t, func(t *testing.T) {
			asked := 0
			got := awaitQuorum(t.Context(), func() quorumAnswer {
				asked++
				return tt.answers[min(asked, len(tt.answers))-1]
			})
			if !errors.Is(got.err, tt.want) {
				t.Errorf("%s: got %v, want %v", tt.name, got.err, tt.want)
			}
		})
	}
}
