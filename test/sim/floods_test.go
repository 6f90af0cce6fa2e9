//go:build integration

package sim

import (
	"cmp"
	"testing"
)

// TestFloods has a producer keep small disks full during the faults of a seed. No broker may exit, and the cluster must
// recover once the producer's topic is trimmed or deleted, or the disks grow.
//
//test:long
//test:stress -from=${SEED} -seeds=100
func TestFloods(t *testing.T) {
	suite{"TestFloods", 20, []string{"-floods", "-only", *only}}.run(t, *from, cmp.Or(*seeds, 20))
}
