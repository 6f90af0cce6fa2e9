package group

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestSharesAreEvenAndStay(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		count, had := rapid.IntRange(1, 12).Draw(t, "partitions"), map[int][]int32{}
		for _, members := range rapid.SliceOfN(rapid.IntRange(1, 20), 1, 5).Draw(t, "members") {
			assign := func() (map[int][]int32, []int) {
				given, readers := map[int][]int32{}, make([]int, count)
				for m, p := range pairUp(members, count, members, func(m int) []int32 { return had[m] }) {
					given[m] = append(given[m], int32(p))
					readers[p]++
				}
				return given, readers
			}
			given, readers := assign()
			loads := make([]int, members)
			for m := range loads {
				loads[m] = len(given[m])
			}
			for _, sizes := range [][]int{readers, loads} {
				if slices.Min(sizes) == 0 || slices.Max(sizes)-slices.Min(sizes) > 1 {
					t.Fatalf("readers per partition %v, partitions per member %v", readers, loads)
				}
			}
			had = given
			again, _ := assign()
			for m := range members {
				if !slices.Equal(again[m], given[m]) {
					t.Fatalf("member %d moves from %v to %v although nothing has changed", m, given[m], again[m])
				}
			}
		}
	})
}
