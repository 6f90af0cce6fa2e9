package topics

import (
	"testing"

	"github.com/quorate/quorate/core/cluster/settings"
)

func TestPlainValue(t *testing.T) {
	for _, tc := range [][3]string{
		{"retention.ms", "7 Days", "604800000"},
		{"retention.ms", "1.5h", "5400000"},
		{"retention.ms", "250ms", "250"},
		{"retention.ms", "2 s", "2000"},
		{"retention.ms", "9007199254740993", "9007199254740993"},
		{"retention.ms", "-1", "-1"},
		{"retention.ms", "-1 d", "-1 d"},
		{"retention.ms", "1e30 d", "1e30 d"},
		{"retention.ms", "1 GiB", "1 GiB"},
		{"retention.bytes", "1 GiB", "1073741824"},
		{"retention.bytes", "2mb", "2000000"},
		{"cleanup.policy", "1 d", "1 d"},
		{"", "", ""},
	} {
		if got := plainValue(tc[0], tc[1]); got != tc[2] {
			t.Errorf("%s=%s: got %q, want %q", tc[0], tc[1], got, tc[2])
		}
	}
}

func TestChangesThatLoseRecords(t *testing.T) {
	for _, tc := range []struct {
		name, from, to string
		loses          bool
	}{
		{"retention.ms", "2000", "1000", true},
		{"retention.ms", "-1", "9000000000000", true},
		{"retention.ms", "1000", "-1", false},
		{"retention.bytes", "-1", "0", true},
		{"retention.bytes", "10", "20", false},
		{"cleanup.policy", "delete", "compact", true},
		{"cleanup.policy", "compact", "compact,delete", true},
		{"cleanup.policy", "compact,delete", "delete", false},
		{"unclean.leader.election.enable", "false", "true", true},
		{"segment.ms", "2000", "1000", false},
	} {
		if loss := (setting{Setting: settings.Setting{Name: tc.name}, Value: tc.from}).loss(tc.to); (loss != "") != tc.loses {
			t.Errorf("%s from %s to %s loses %q", tc.name, tc.from, tc.to, loss)
		}
	}
}
