package metadata

import (
	"strings"
	"testing"
)

func TestTopicNames(t *testing.T) {
	names := map[string]bool{"": false, ".": false, "..": false, "...": true, strings.Repeat("x", 249): true, strings.Repeat("x", 250): false}
	for r := range rune(256) {
		names["x"+string(r)] = strings.ContainsRune("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-", r)
	}
	for name, valid := range names {
		if err := ValidateTopicName(name); (err == nil) != valid {
			t.Errorf("%q: got %v, want valid = %v", name, err, valid)
		}
	}
}

func TestDotsCollideOnlyWithUnderscores(t *testing.T) {
	for name, want := range map[string]bool{"a_b.c": true, "a-b_c": false} {
		if got := TopicNamesCollide("a.b_c", name); got != want {
			t.Errorf("a.b_c and %s: got %v, want %v", name, got, want)
		}
	}
}
