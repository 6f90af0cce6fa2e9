//go:build integration

package sim

import (
	"cmp"
	"testing"
)

// TestLies has a backend give one broker other entries than the rest. Every broker must stop that log, also after a
// power cut, and the topics of a stopped loglet must come back with all acknowledged records.
//
//test:gate -every=5
//test:long
//test:stress -from=${SEED} -seeds=210
func TestLies(t *testing.T) {
	suite{"TestLies", 50, []string{"-lies", "-only", *only}}.run(t, *from, cmp.Or(*seeds, 42))
}
