package wal

import (
	"fmt"
	"strings"
	"testing"
)

func TestValidateReportsEveryZeroLimit(t *testing.T) {
	err := CommitConfig{Dir: "/wal", SegmentBytes: block, SizeBytes: 2 * block}.Validate()
	if n := strings.Count(fmt.Sprint(err), "not 0"); n != 9 {
		t.Errorf("%d problems, want 9:\n%v", n, err)
	}
}
