package wal

import (
	"fmt"
	"slices"
	"testing"
)

func TestPlacesAreOrderedBySegmentThenPosition(t *testing.T) {
	places := []Place{{0, 0}, {0, 5}, {10, 0}, {10, 5}}
	for i, p := range places {
		for j, q := range places {
			equal(t, fmt.Sprint(p, " before ", q), p.Before(q), i < j)
		}
	}
}

func TestOwnersAreOrderedByTopicThenPartition(t *testing.T) {
	var want []Owner
	points := map[Owner]Point{}
	for n := range int32(20) {
		o := Owner{TopicID: [16]byte{byte(n / 10)}, Partition: n % 10}
		want, points[o] = append(want, o), Point{}
	}
	if got := SortedOwners(points); !slices.Equal(got, want) {
		t.Errorf("got %v", got)
	}
}
