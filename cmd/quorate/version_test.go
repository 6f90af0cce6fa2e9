package main

import "testing"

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
