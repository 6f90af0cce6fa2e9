package kafka

import (
	"strings"
	"testing"
)

func TestConnectionCheck(t *testing.T) {
	tests := []struct {
		c    *Connection
		want string
	}{
		{&Connection{Bootstrap: []string{"a:9092", "b", "[::1]:9092", "::1"}, Timeout: 1}, ""},
		{&Connection{Bootstrap: []string{"a:9092 ", ""}, Timeout: 1}, ""},
		{&Connection{Bootstrap: []string{"", " "}, Timeout: 1}, "--bootstrap is empty"},
		{&Connection{Bootstrap: []string{"a:9092"}}, "--timeout is 0s"},
		{&Connection{Bootstrap: []string{"a:nine"}, Timeout: 1}, `--bootstrap: "a:nine" has no port`},
		{&Connection{Bootstrap: []string{"a:1", "b:0"}, Timeout: 1}, `--bootstrap: "b:0" has no port`},
		{&Connection{Bootstrap: []string{"a:65536"}, Timeout: 1}, `--bootstrap: "a:65536" has no port`},
	}
	for _, tt := range tests {
		_, _, err := tt.c.check()
		if tt.want == "" && err != nil || tt.want != "" && (err == nil || !strings.HasPrefix(err.Error(), tt.want)) {
			t.Errorf("%v: got %v, want %q", tt.c, err, tt.want)
		}
	}
}

func TestSoftwareVersionIsAcceptedByKafka(t *testing.T) {
	for version, want := range map[string]string{
		"v1.2.3":                 "v1.2.3",
		"v0.0.0-20260101+dirty":  "v0.0.0-20260101-dirty",
		"(devel)":                "devel",
		"1:2.0~RC1_9 (Zürich b)": "1-2.0-RC1-9--Z-rich-b",
		"+.":                     "unknown",
	} {
		if got := softwareVersion(version); got != want {
			t.Errorf("softwareVersion(%q) = %q, want %q", version, got, want)
		}
	}
}
