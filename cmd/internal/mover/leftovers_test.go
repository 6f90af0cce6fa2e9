package mover

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/core/view/storage"
)

func TestOnlyChecksThatProgressAreAwaited(t *testing.T) {
	type left = storage.Leftovers
	for _, tt := range []struct {
		at   func(second int) left
		want string
	}{
		{func(s int) left { return left{Unchecked: 1, Steps: s / 9} }, "1000 <nil>"},
		{func(s int) left { return left{Unchecked: 1000 - s/9} }, "1000 <nil>"},
		{func(s int) left { return left{Unchecked: 2, Steps: s, Failing: s % 2} }, "1000 <nil>"},
		{func(s int) left { return left{Unchecked: 2, Steps: s, Failing: 1} }, "11 the checks of 1 partition keep failing"},
		{func(s int) left { return left{Unchecked: 2, Index: uint64(s)} }, "71 the checks of 2 partitions make no progress"},
	} {
		p, second := checkPatience{timeout: 10 * time.Second}, 0
		var err error
		for ; second < 1000 && err == nil; second++ {
			err = p.observe(time.Unix(int64(second), 0), tt.at(second))
		}
		if got := fmt.Sprint(second, err); !strings.HasPrefix(got, tt.want) {
			t.Errorf("got %s, want %s", got, tt.want)
		}
	}
}
