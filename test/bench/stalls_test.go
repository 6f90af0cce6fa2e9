package main

import (
	"fmt"
	"testing"
	"time"
)

func TestStallIsTheLongestMeanWriteTime(t *testing.T) {
	var s stalls
	for _, c := range [][2]int{{1, 5000}, {11, 5010}, {11, 5010}, {13, 5610}, {23, 5620}} {
		s.observe(fmt.Sprintf("7 0 0 9000 %d 0 0 %d 1 0 0\n", c[0], c[1]))
	}
	if want := 300 * time.Millisecond; s.longest != want {
		t.Errorf("got %v, want %v", s.longest, want)
	}
}
