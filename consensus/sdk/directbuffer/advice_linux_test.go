//go:build !portable

package directbuffer

import (
	"bytes"
	"fmt"
	"os"
	"regexp"
	"testing"
)

func TestAllocateAsksForHugePages(t *testing.T) {
	if _, err := os.Stat("/sys/kernel/mm/transparent_hugepage"); err != nil {
		t.Skipf("SKIPPED huge pages: %v", err)
	}
	at := address(Allocate(pageSize))
	maps, err := os.ReadFile("/proc/self/smaps")
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range regexp.MustCompile(`(?ms)^([0-9a-f]+-[0-9a-f]+) .*?^VmFlags:(.*?)$`).FindAllSubmatch(maps, -1) {
		var from, to uintptr
		if _, err := fmt.Sscanf(string(m[1]), "%x-%x", &from, &to); err != nil {
			t.Fatal(err)
		}
		if from <= at && at+pageSize <= to && bytes.Contains(m[2], []byte(" hg")) {
			return
		}
	}
	t.Errorf("no mapping at %x has the flag hg", at)
}
