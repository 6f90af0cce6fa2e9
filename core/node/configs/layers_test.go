package configs

import (
	"fmt"
	"strings"
	"testing"
)

func TestDotBetweenThousands(t *testing.T) {
	for _, tt := range []struct {
		setting, says string
		refused       bool
	}{
		{setting: "log.retention.ms: 600.000", says: "write 600000", refused: true},
		{setting: "log.retention.bytes: 500.000", says: "write 500000", refused: true},
		{setting: "log.retention.hours: 1.000", says: "write 1000", refused: true},
		{setting: "max.connections: 5.000", says: "write 5000"},
		{setting: "log.retention.hours: 168.0"},
		{setting: "log.cleaner.min.cleanable.ratio: 1.000"},
	} {
		c, err := inImage(t, "kafka: {"+tt.setting+"}", "")
		said := fmt.Sprint(c.Warnings, err)
		if (err != nil) != tt.refused || !strings.Contains(said, tt.says) || tt.says == "" && strings.Contains(said, "ambiguous") {
			t.Errorf("%s: got %s", tt.setting, said)
		}
	}
}
