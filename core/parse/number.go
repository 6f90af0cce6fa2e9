package parse

import (
	"errors"
	"fmt"
	"math/big"
	"regexp"
	"strings"
)

// ErrTooLarge is returned, wrapped, for a duration or a size that does not fit into 64 bits.
var ErrTooLarge = errors.New("too large")

// number matches a number without a sign. Its lengths are bounded, because the arithmetic is exact.
const number = `((?:\d[\d_]{0,39}(?:\.\d{0,20})?|\.\d{1,20})(?:[eE][-+]?\d\d?)?)`

// times returns a match of number multiplied by unit. An empty match is 0.
func times(digits string, unit int64) *big.Rat {
	n, ok := new(big.Rat).SetString(strings.ReplaceAll(digits, "_", ""))
	if !ok {
		return new(big.Rat)
	}
	return n.Mul(n, big.NewRat(unit, 1))
}

// rounded returns the whole number nearest to n. It never rounds to 0, which often means "none" or "no limit".
func rounded(text string, n *big.Rat, unit string) (int64, error) {
	whole, _ := new(big.Int).SetString(n.FloatString(0), 10)
	switch {
	case !whole.IsInt64():
		return 0, fmt.Errorf("%q is %w", text, ErrTooLarge)
	case whole.Sign() == 0 && n.Sign() != 0:
		return 0, fmt.Errorf("%q is less than one %s", text, unit)
	}
	return whole.Int64(), nil
}

var countPattern = regexp.MustCompile(`^\+?` + number + ` ?([km]?)$`)

// Count reads a number of things, such as 500, 5k or 1.5M.
func Count(text string) (int64, error) {
	text = normalize(text)
	m := countPattern.FindStringSubmatch(strings.ToLower(text))
	if m == nil {
		return 0, invalid(text, "a count (examples: 500, 5k, 1.5M)")
	}
	if err := CheckDot(text); err != nil && m[2] == "" {
		return 0, err
	}
	n := times(m[1], map[string]int64{"": 1, "k": 1e3, "m": 1e6}[m[2]])
	if !n.IsInt() {
		return 0, fmt.Errorf("%q is not a whole number", text)
	}
	return rounded(text, n, "")
}

var sharePattern = regexp.MustCompile(`^\+?` + number + ` ?%$`)

// Share reads a percentage, such as 5%, and returns it as a fraction. It needs the sign, because 0.5 could be a half or
// half a percent.
func Share(text string) (float64, error) {
	text = normalize(text)
	m := sharePattern.FindStringSubmatch(text)
	if m == nil {
		return 0, invalid(text, "a percentage (examples: 5%, 2.5%)")
	}
	percent, _ := times(m[1], 1).Float64()
	return percent / 100, nil
}

var oneComma = regexp.MustCompile(`^(-?\d{1,3}),(\d{3})(\D*)$`)

// invalid returns the error for a value that is not what is wanted.
func invalid(text, wanted string) error {
	if m := oneComma.FindStringSubmatch(text); m != nil {
		return thousandsOr("a decimal comma", m)
	}
	return fmt.Errorf("%q is not %s", text, wanted)
}

var oneDot = regexp.MustCompile(`^(\+?[1-9]\d{0,2})\.(\d{3})(\D*)$`)

// CheckDot refuses a number such as 600.000 or "1.095 days", whose dot separates thousands in many countries.
func CheckDot(text string) error {
	text = normalize(text)
	if m := oneDot.FindStringSubmatch(text); m != nil {
		return thousandsOr("a decimal point", m)
	}
	return nil
}

// thousandsOr returns both readings of a match of oneComma or oneDot.
func thousandsOr(decimal string, m []string) error {
	fraction := strings.TrimSuffix(strings.TrimRight(m[1]+"."+m[2], "0"), ".")
	if !strings.HasSuffix(m[2], "0") { // three decimals would be ambiguous again
		fraction += "0"
	}
	return &AmbiguousError{m[0], Reading{"a thousands separator", m[1] + m[2] + m[3]}, Reading{decimal, fraction + m[3]}}
}
