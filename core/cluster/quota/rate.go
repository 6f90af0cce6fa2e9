package quota

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/quorate/quorate/core/parse"
)

// ParseRate reads a rate as a person types it: 10 MiB/s, 50%, 2.5.
func (k Kind) ParseRate(value string) (float64, error) {
	text := strings.ReplaceAll(parse.Clean(value), " ", "")
	if k == Produce || k == Fetch {
		rate, err := parse.Rate(text)
		if err != nil {
			return 0, fmt.Errorf("%s: %w", k, err)
		}
		return float64(rate), k.Check(float64(rate))
	}
	text = strings.TrimSuffix(strings.ToLower(text), "/s")
	if k == Request {
		text = strings.TrimSuffix(text, "%")
	}
	rate, err := strconv.ParseFloat(text, 64)
	if err != nil {
		return 0, fmt.Errorf("%s is %q: use a number", k, value)
	}
	return rate, k.Check(rate)
}
