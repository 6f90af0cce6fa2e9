package audit

import (
	"fmt"
	"math"
	"strings"
)

// LiveHeap returns the bytes in use in a heap profile of the text format, less those allocated below a function.
func LiveHeap(profile, without string) (int64, error) {
	var total, twiceRate float64
	head, stacks, _ := strings.Cut(profile, "\n")
	_, rate, _ := strings.Cut(head, "@ heap/")
	_, stats, _ := strings.Cut(stacks, "\n# HeapAlloc = ")
	if _, err := fmt.Sscan(rate+" "+stats, &twiceRate, &total); err != nil {
		return 0, fmt.Errorf("read the heap profile %q: %w", head, err)
	}
	for stack := range strings.SplitSeq(stacks, "\n\n") {
		if !strings.Contains(stack, without+"+") {
			continue
		}
		var objects, size float64
		if _, err := fmt.Sscanf(stack, "%f: %f", &objects, &size); err != nil {
			return 0, fmt.Errorf("read the heap sample %.40q: %w", stack, err)
		}
		if objects > 0 {
			chanceOfSample := 1 - math.Exp(-size/objects/(twiceRate/2))
			total -= size / chanceOfSample
		}
	}
	return int64(total), nil
}
