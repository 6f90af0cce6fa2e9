// Package sample has operators in the places that are hard to rewrite.
package sample

import "time"

type flag bool

var table [2 * 4]int

func sign(n int) string {
	switch {
	case n < 0:
		return "negative"
	case n == 0:
		return "zero"
	}
	return "positive"
}

func larger(a, b int) int {
	if a > b {
		return a
	}
	return b
}

func within(n, low, high int) flag {
	return n >= low && n <= // a comment between the operands
		high
}

func mask(bits int) time.Duration { return 1<<bits - 1 }

func arithmetic(a, b int) [5]int { return [5]int{a + b, a * b, b / a, b % a, -a} }

func count(words []string) map[string]float64 {
	counts := map[string]float64{}
	for i := len(words); i != 0; i-- {
		counts[words[i-1]+"s"]++
	}
	return counts
}
