package sample

import "testing"

func equal[T comparable](t *testing.T, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestComparisons(t *testing.T) {
	equal(t, sign(0), "zero")
	equal(t, larger(1, 2), 2)
	equal(t, larger(2, 2), 2)
	equal(t, within(1, 1, 5), true)
}

func TestArithmetic(t *testing.T) {
	equal(t, mask(3), 7)
	equal(t, arithmetic(3, 7), [5]int{10, 21, 2, 1, -3})
	equal(t, arithmetic(3, 0), [5]int{3, 0, 0, 0, -3})
	equal(t, count([]string{"a", "a"})["as"], 2)
	unchecked(1)
}
