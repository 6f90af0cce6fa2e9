package bench

import (
	"errors"
	"strconv"
	"strings"

	"github.com/quorate/quorate/cmd/internal/cli"
)

// byteSize is a flag for a number of bytes: 1000, 64KiB, 1MiB.
type byteSize int

var byteUnits = []struct {
	suffix string
	size   int
}{{"MiB", 1 << 20}, {"KiB", 1 << 10}, {"MB", 1e6}, {"KB", 1e3}, {"B", 1}, {"", 1}}

func (b *byteSize) String() string {
	for _, u := range byteUnits[:2] {
		if n := int(*b); n >= u.size && n%u.size == 0 {
			return strconv.Itoa(n/u.size) + u.suffix
		}
	}
	return strconv.Itoa(int(*b))
}

func (*byteSize) Type() string { return "bytes" }

func (b *byteSize) Set(s string) error {
	for _, u := range byteUnits {
		digits, ok := strings.CutSuffix(cli.Keyword(s), strings.ToLower(u.suffix))
		if !ok {
			continue
		}
		n, err := strconv.Atoi(strings.TrimSpace(digits))
		if err != nil || n < 1 || n > (1<<30)/u.size {
			return errors.New("not a size between 1 and 1024MiB (examples: 1000, 16KiB, 1MiB)")
		}
		*b = byteSize(n * u.size)
		return nil
	}
	return nil
}
