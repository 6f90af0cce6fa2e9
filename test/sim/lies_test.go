//go:build integration

package sim

import "testing"

// TestLies has a backend give one broker other entries than the rest. Every broker must stop that log, also after a
// power cut, and the topics of a stopped loglet must come back with all acknowledged records.
//
//test:gate -seeds=42
//test:long -seeds=700
func TestLies(t *testing.T) {
	suite{"TestLies", 50, []string{"-lies", "-only", *only}}.run(t, *from, *seeds)
}
