package main

import (
	"cmp"
	"strings"
)

// softwareVersion returns a version in the form that Apache Kafka requires in ApiVersions (KIP-511): ASCII letters
// and digits, with dots and hyphens only between them.
func softwareVersion(v string) string {
	allowed := strings.Map(func(r rune) rune {
		if r == '.' || '0' <= r && r <= '9' || 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' {
			return r
		}
		return '-'
	}, v)
	return cmp.Or(strings.Trim(allowed, ".-"), "unknown")
}
