package tiering

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol/adminrpc"
	"github.com/quorate/quorate/test/must"
)

// Chunks 2 and 5 end the pages, and chunk 6 is the newest.
func TestLostObjects(t *testing.T) {
	const all = "..............."
	for name, tt := range map[string]struct {
		lost       []int
		flip       int64
		localStart int64
		want       string
	}{
		"the oldest":                   {[]int{0}, 0, 14, "!!............."},
		"one in the middle":            {[]int{3}, 0, 14, "......!!......."},
		"a page":                       {[]int{2}, 0, 14, "....!!........."},
		"a whole page":                 {[]int{3, 4, 5}, 0, 14, "......!!!!!!..."},
		"the newest":                   {[]int{6}, 0, 14, "............!!."},
		"the newest two":               {[]int{5, 6}, 0, 14, "..........!!!!."},
		"the newest and another":       {[]int{1, 6}, 0, 14, "..!!........!!."},
		"all":                          {[]int{0, 1, 2, 3, 4, 5, 6}, 0, 10, "!!!!!!!!!!....."},
		"a damaged batch":              {[]int{1}, 70, 14, "..!!..........."},
		"a damaged page":               {[]int{5}, -20, 14, "..........!!..."},
		"the newest, on the disk":      {[]int{6}, 0, 8, all},
		"a page, on the disk":          {[]int{5}, 0, 8, all},
		"all, on the disk":             {[]int{0, 1, 2, 3, 4, 5, 6}, 0, 0, all},
		"a damaged batch, on the disk": {[]int{4}, 70, 8, all},
		"half on the disk":             {[]int{3}, 0, 7, "......!........"},
	} {
		for _, remedy := range []string{"put back", "skip"} {
			run(t, name+"/"+remedy, func(r *rig) {
				r.write(all)
				r.settle()
				must.NoError(r.t, r.log.SetStart(tt.localStart))
				putBack := r.lose(tt.flip, tt.lost...)
				r.policy.LocalRetentionBytes = 0
				r.want(tt.want)
				r.write("........")
				r.sweep()
				r.start() // what the leader has found must not be needed
				r.want(tt.want + "........")
				cured := "_"
				if remedy == "put back" {
					cured = "."
					putBack()
				} else {
					for _, d := range r.service.Losses("t") {
						r.service.Skip(d.PartitionRange)
						r.settle()
					}
				}
				r.sweep()
				r.want(strings.ReplaceAll(tt.want, "!", cured) + "........")
				if s := r.service.Status()[0]; s.Err != "" || s.LocalStart != 23 {
					r.t.Errorf("got %+v, want all records in the store", s)
				}
			})
		}
	}
}

func TestSkipNeedsEveryReplicaAndTheWholeRange(t *testing.T) {
	for name, tt := range map[string]struct {
		replicas []int32
		last     int64
		want     string
	}{
		"as advised":        {[]int32{1}, 3, "..__..."},
		"a wider range":     {[]int32{1}, 6, "..__..."},
		"a narrower range":  {[]int32{1}, 2, "..!!..."},
		"a replica is down": {[]int32{1, 2}, 3, "..!!..."},
	} {
		run(t, name, func(r *rig) {
			r.commit(metadata.PartitionChangeRecord{TopicID: testKey.Topic, Replicas: tt.replicas})
			r.policy.LocalRetentionBytes = 0
			r.write(".......")
			r.settle()
			r.lose(0, 1)
			r.want("..!!...")
			r.service.Skip(adminrpc.PartitionRange{Topic: "t", First: 2, Last: tt.last})
			r.want(tt.want)
		})
	}
}

// Without a new record, only a skip of the newest chunk lets the catalog be recorded.
func TestSkipsOfAQuietPartition(t *testing.T) {
	run(t, "in the reported order", func(r *rig) {
		r.policy.LocalRetentionBytes = 0
		r.write("........")
		r.sweep()
		r.lose(0, 1, 3)
		r.want("..!!..!!")
		for range 2 {
			if all := r.service.Losses("t"); len(all) > 0 {
				r.service.Skip(all[0].PartitionRange)
				r.settle()
			}
		}
		r.want("..__..__")
	})
}
