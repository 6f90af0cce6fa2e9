package topics

import (
	"strings"
	"testing"
)

func TestSettingsAsPasted(t *testing.T) {
	got, err := parseSettings("\ufeff# a week\r\n ! old\r\n#segment.ms=1\r\nretention.ms = 7 Days # a=b\r\ncleanup.policy=\"compact\"\u00a0\n")
	if err != nil || len(got) != 2 || *got["retention.ms"] != "604800000" || *got["cleanup.policy"] != "compact" {
		t.Errorf("got %v, %v", got, err)
	}
	if _, err := parseSettings("retention.ms=6M"); err == nil || !strings.Contains(err.Error(), "6 months") {
		t.Errorf("6M: got %v, want both readings", err)
	}
}

func TestRetentionWithoutAUnit(t *testing.T) {
	for typed, refused := range map[string]bool{"7": true, "86400": true, "604800": true, "": false, "-1": false, "7ms": false, "60000": false, "99999999999": false} {
		if err := checkRetention(typed); (err != nil) != refused {
			t.Errorf("%q: got %v", typed, err)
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
		if loss := (setting{Name: tc.name, Value: tc.from}).loss(tc.to); (loss != "") != tc.loses {
			t.Errorf("%s from %s to %s loses %q", tc.name, tc.from, tc.to, loss)
		}
	}
}
