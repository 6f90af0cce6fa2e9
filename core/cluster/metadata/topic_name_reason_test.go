package metadata

import (
	"strings"
	"testing"
)

func TestInvalidTopicNamesGiveTheirReason(t *testing.T) {
	for name, want := range map[string]string{
		"": "empty string", ".": "'.' is not allowed", "..": "'..' is not allowed",
		strings.Repeat("a", maxTopicName+1): "is longer than",
		strings.Repeat("?", maxTopicName):   "characters other than",
	} {
		if err := ValidateTopicName(name); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", name, err, want)
		}
	}
}
