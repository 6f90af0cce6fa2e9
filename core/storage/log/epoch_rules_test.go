package log

import (
	"slices"
	"testing"

	"github.com/quorate/quorate/core/storage/log/logfile"
)

func twoEpochs() *epochCache {
	c := &epochCache{}
	c.assign(0, 10)
	c.assign(2, 20)
	c.dirty.Store(false)
	return c
}

func TestEpochsAreDirtyOnlyAfterAChange(t *testing.T) {
	type starts = []logfile.EpochStart
	same := twoEpochs().all()
	for name, tt := range map[string]struct {
		change func(*epochCache)
		want   starts
	}{
		"same epoch":             {func(c *epochCache) { c.assign(2, 30) }, same},
		"empty epoch replaced":   {func(c *epochCache) { c.assign(3, 20) }, starts{same[0], {Epoch: 3, Start: 20}}},
		"end in the last":        {func(c *epochCache) { c.truncateEnd(21) }, same},
		"end at the last":        {func(c *epochCache) { c.truncateEnd(20) }, same[:1]},
		"start before the first": {func(c *epochCache) { c.truncateStart(9) }, same},
		"start at the first":     {func(c *epochCache) { c.truncateStart(10) }, same},
		"start in the first":     {func(c *epochCache) { c.truncateStart(11) }, starts{{Start: 11}, same[1]}},
		"start at the last":      {func(c *epochCache) { c.truncateStart(20) }, same[1:]},
	} {
		c := twoEpochs()
		tt.change(c)
		if !slices.Equal(c.all(), tt.want) || c.dirty.Load() == slices.Equal(tt.want, same) {
			t.Errorf("%s: got %v, dirty %t; want %v", name, c.all(), c.dirty.Load(), tt.want)
		}
	}
}

func TestEpochBoundaries(t *testing.T) {
	c := twoEpochs()
	for _, tt := range []struct {
		offset     int64
		at, mustBe int32
		begins     bool
	}{{9, -1, -1, false}, {10, 0, 0, true}, {19, 0, 0, false}, {20, 2, -1, true}, {21, 2, -1, false}} {
		b := batchOf(1, "r", 1)
		b.SetBaseOffset(tt.offset)
		epoch, ok := c.mustBe(tt.offset, false)
		if c.at(tt.offset) != tt.at || epoch != tt.mustBe || ok != (epoch >= 0) || c.beginsWith(b) != tt.begins {
			t.Errorf("%+v: at %d, must be %d (%t), begins %t", tt, c.at(tt.offset), epoch, ok, c.beginsWith(b))
		}
	}
	for asked, want := range map[int32][2]int64{-1: {-1, -1}, 0: {0, 20}, 1: {0, 20}, 2: {2, 30}, 3: {-1, -1}} {
		if epoch, end, ok := c.endOf(asked, 30); [2]int64{int64(epoch), end} != want || ok != (end >= 0) {
			t.Errorf("end of epoch %d: got %d, %d, %t; want %v", asked, epoch, end, ok, want)
		}
	}
}
