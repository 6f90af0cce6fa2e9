package health

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient/diagnosis"
)

func TestClocksAgree(t *testing.T) {
	const month = 30 * 24 * time.Hour
	for name, tt := range map[string]struct {
		skews []time.Duration // of the brokers from 1 on
		want  string
	}{
		"no answers":            {nil, ""},
		"a single node":         {[]time.Duration{month}, ""},
		"slow answers":          {[]time.Duration{0, viewPatience, 0}, ""},
		"one is ahead":          {[]time.Duration{month, 0, 0}, "the clock of broker 1 is 30 days ahead of the cluster's: correct it"},
		"one is behind":         {[]time.Duration{0, 0, -time.Minute}, "the clock of broker 3 is 1m0s behind the cluster's: correct it"},
		"one of four":           {[]time.Duration{0, time.Hour, 0, 0}, "the clock of broker 2 is 1h0m0s ahead of the cluster's: correct it"},
		"two that do not agree": {[]time.Duration{time.Hour, 0}, "the clocks of brokers [1] are 1h0m0s ahead of those of brokers [2], and neither are a majority: correct the wrong ones"},
	} {
		views := map[int32]diagnosis.View{9: {}} // of an earlier release
		for i, skew := range tt.skews {
			views[int32(i+1)] = diagnosis.View{Clock: time.Unix(1e9, 0).Add(skew)}
		}
		if got := strings.Join(clocksAgree(Facts{Evidence: diagnosis.Evidence{Views: views}}), "; "); got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

func TestServingBrokerWithoutTheTimeIsNamed(t *testing.T) {
	f := Facts{
		Brokers:  []kmsg.DescribeClusterResponseBroker{{NodeID: 1}, {NodeID: 2, IsFenced: true}, {NodeID: 3}},
		Evidence: diagnosis.Evidence{Views: map[int32]diagnosis.View{1: {LacksTime: true}, 2: {LacksTime: true}, 3: {}}},
	}
	if got := clocksAgree(f); len(got) != 1 || !strings.HasPrefix(got[0], "broker 1 deletes nothing by age") {
		t.Errorf("got %q", got)
	}
	f.Brokers, f.Evidence.Views = f.Brokers[:1], map[int32]diagnosis.View{1: {LacksTime: true, Clock: time.Now()}}
	if got := clocksAgree(f); len(got) > 0 {
		t.Errorf("right after the others were unregistered: got %q", got)
	}
}

func TestClocksThatAreWrongTogether(t *testing.T) {
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	for name, tt := range map[string]struct {
		broker, asker time.Time
		want          string
	}{
		"nearly right":       {now.Add(-30 * time.Second), now, ""},
		"behind":             {now.Add(-3 * time.Hour), now, "the cluster's clocks are 3h0m0s behind this machine's"},
		"ahead":              {now.Add(time.Hour), now, "the cluster's clocks are 1h0m0s ahead of this machine's"},
		"never set":          {time.Unix(60, 0), time.Unix(60, 0), "the cluster's clocks show 1970-01-01"},
		"asked by a console": {now, time.Time{}, ""},
	} {
		f := Facts{Began: tt.asker, Ended: tt.asker, Evidence: diagnosis.Evidence{Views: map[int32]diagnosis.View{1: {Clock: tt.broker}}}}
		if got, _, _ := strings.Cut(strings.Join(clocksAgree(f), ""), ": "); got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}
