package adminrpc

import (
	"math"
	"strings"
	"testing"
)

func TestFutureTimestampIsDescribed(t *testing.T) {
	for want, f := range map[string]FutureTimestamp{
		"offsets 4 to 7 has the future timestamp 4102444800000 (2100-01-01T00:00:00Z)": {Start: 4, End: 8, Timestamp: 4102444800000},
		"1800000000000000 (probably not in milliseconds)":                              {Timestamp: 18e14},
		"quorate topic trim --partition 2 --before-offset 8 t":                         {Topic: "t", Partition: 2, End: 8},
		"--before-offset 8 -- -t":                                                      {Topic: "-t", End: 8},
		"including records that have not expired, run: quorate topic trim":             {},
		"waiting is enough if the records may stay until 2100-01-01T00:00:00Z":         {Until: 4102444800000},
		"waiting will not help":                                                        {Until: math.MaxInt64},
		"set min.compaction.lag.ms=0":                                                  {Stops: Compaction},
	} {
		if got := f.Describe(); !strings.Contains(got, want) {
			t.Errorf("got %q, want it to contain %q", got, want)
		}
	}
}
