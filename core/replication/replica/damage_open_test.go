package replica

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/test/must"
)

// Followers delete up to their leader's start, so a replica must not take a missing first segment for retention.
func TestALostFirstSegmentDoesNotSpread(t *testing.T) {
	for name, tt := range map[string]struct {
		unsafe           bool
		damaged, removed []string
		start            int64 // a segment before it is gone by right
		aside            bool
	}{
		"alone":                     {},
		"with --unsafe-truncate":    {unsafe: true},
		"with damaged epochs":       {damaged: []string{logfile.EpochsFile}, aside: true},
		"with a damaged checkpoint": {damaged: []string{logfile.CheckpointFile}, aside: true},
		"with all three":            {unsafe: true, damaged: []string{logfile.CheckpointFile, logfile.EpochsFile}, aside: true},
		"after retention":           {damaged: []string{logfile.CheckpointFile}, start: 1},
		"without a checkpoint":      {unsafe: true, removed: []string{logfile.CheckpointFile}, start: 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := testCluster(t, 2, func(cfg *Config) { cfg.Commit.UnsafeTruncate = tt.unsafe })
				topic := c.topic("t", 1, []int32{2, 1}, untieredSettings...)
				values := slices.Repeat([]string{strings.Repeat("x", 300)}, 3) // a segment each
				for _, v := range values {
					c.awaitMark(1, topic, c.mustProduce(c.on(2, topic), AcksAll, v).End)
				}
				for id := range c.nodes {
					must.NoError(t, c.on(id, topic).log.SetStart(tt.start))
				}
				c.nodes[1].halt()
				c.fence(1)
				dir := filepath.Join(c.nodes[1].dir, "t-0")
				must.NoError(t, os.RemoveAll(logfile.Name(dir, 0, logfile.LogSuffix)))
				for _, file := range tt.damaged {
					must.NoError(t, os.WriteFile(filepath.Join(dir, file), []byte("noise"), 0o600))
				}
				for _, file := range tt.removed {
					must.NoError(t, os.Remove(filepath.Join(dir, file)))
				}
				c.start(1)
				if damage := c.on(1, topic).log.Damage(); tt.start > 0 && len(damage) > 0 {
					t.Errorf("an intact log has the damage %v", damage)
				}
				c.awaitISR(topic, 1, 2)
				pass(time.Second)
				c.elect(topic, 1)
				c.mustProduce(c.on(1, topic), AcksAll, "last")
				pass(time.Second)
				for id := range c.nodes {
					if l := c.on(id, topic).log; l.Start() != tt.start || l.End() != 4 || len(l.Damage()) > 0 {
						t.Errorf("broker %d has the offsets [%d, %d) and the damage %v, want [%d, 4)", id, l.Start(), l.End(), l.Damage(), tt.start)
					}
				}
				if entries, err := c.nodes[1].m.aside.List(); err != nil || len(entries) > 0 != tt.aside {
					t.Errorf("aside: got %v, %v", entries, err)
				}
			})
		})
	}
}

// The log has four segments of one record, and the second is damaged.
func TestUnsafeTruncateWithoutRoom(t *testing.T) {
	value := strings.Repeat("x", 300)
	for name, tt := range map[string]struct {
		replicas []int32
		room     int   // for so many segments
		end      int64 // of the log
		aside    []int64
	}{
		"later segments are linked":    {[]int32{1}, 1, 1, []int64{2, 3}},
		"a lone replica stays damaged": {[]int32{1}, 0, 4, nil},
		"so does one of two":           {[]int32{1, 2}, 0, 4, nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := testCluster(t, 2, nil)
				topic := c.topic("t", 1, tt.replicas, untieredSettings...)
				for range 4 {
					c.mustProduce(c.on(1, topic), AcksAll, value)
				}
				c.nodes[1].halt()
				second := logfile.Name(filepath.Join(c.nodes[1].dir, "t-0"), 1, logfile.LogSuffix)
				content, err := os.ReadFile(second)
				must.NoError(t, err)
				content[len(content)-10]++
				must.NoError(t, os.WriteFile(second, content, 0o600))
				c.config = func(cfg *Config) {
					cfg.Commit.UnsafeTruncate, cfg.FS = true, crampedFS{free: int64(1<<20 + tt.room*len(content))}
				}
				c.start(1)
				p := c.on(1, topic)
				if end := p.log.End(); end != tt.end {
					t.Errorf("the log ends at %d, want %d", end, tt.end)
				}
				if got := offsetsAside(t, c.nodes[1].m, 0); !slices.Equal(got, tt.aside) {
					t.Errorf("aside: got %v, want %v", got, tt.aside)
				}
			})
		})
	}
}
