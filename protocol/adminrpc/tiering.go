package adminrpc

import (
	"cmp"
	"slices"
	"time"
)

// ListTiered returns the partitions of a tiered topic that the broker leads.
const ListTiered Call[string, []TieredPartition] = "tiering.list"

// MaxUploadLag is how long an upload may be due before the partition counts as troubled.
const MaxUploadLag = 15 * time.Minute

// ObjectStore is the result of a broker's latest check of its store.
type ObjectStore struct {
	// Marks identify the store. Two brokers that use the same one have a mark in common, if both report any.
	Marks []string `json:"marks,omitempty"`
	Error string   `json:"error,omitempty"`
	// Hazard describes a rule by which the service takes objects away.
	Hazard string `json:"hazard,omitempty"`
}

// TieredPartition says where a partition's records are, as its leader knows it. The offsets from LocalStart up to
// RemoteEnd are in both places.
type TieredPartition struct {
	Topic       string `json:"topic"`
	Partition   int32  `json:"partition"`
	LocalStart  int64  `json:"local_start"`
	RemoteEnd   int64  `json:"remote_end"`
	LocalBytes  int64  `json:"local_bytes"`
	RemoteBytes int64  `json:"remote_bytes"`
	// LagBytes is the size of the records after RemoteEnd. LagMillis is how long an upload has been due.
	LagBytes  int64 `json:"upload_lag_bytes"`
	LagMillis int64 `json:"upload_lag_ms"`
	// Error says why the partition cannot be uploaded or read.
	Error string `json:"error,omitempty"`
}

// Lag returns LagMillis in whole seconds.
func (p TieredPartition) Lag() time.Duration {
	return (time.Duration(p.LagMillis) * time.Millisecond).Round(time.Second)
}

// Tiering sums up tiered partitions.
type Tiering struct {
	// Store is nil if the broker has none.
	Store       *ObjectStore `json:"store,omitempty"`
	Partitions  int          `json:"partitions"`
	LocalBytes  int64        `json:"local_bytes"`
	RemoteBytes int64        `json:"remote_bytes"`
	LagBytes    int64        `json:"upload_lag_bytes"`
	LagMillis   int64        `json:"upload_lag_ms"` // the longest
	// Troubled counts the partitions that have an error or exceed MaxUploadLag. Worst lists a few of them.
	Troubled int               `json:"troubled_partitions"`
	Worst    []TieredPartition `json:"worst,omitempty"`
	// Withheld is set while the broker keeps expired objects, and is the remote.log.delete.inherited that frees them.
	Withheld string `json:"withheld,omitempty"`
}

// SumTiered adds up partitions.
func SumTiered(all []TieredPartition) (t Tiering) {
	for _, p := range all {
		t.LocalBytes += p.LocalBytes
		t.RemoteBytes += p.RemoteBytes
		t.LagBytes += p.LagBytes
		t.LagMillis = max(t.LagMillis, p.LagMillis)
		if p.Error != "" || p.Lag() > MaxUploadLag {
			t.Worst = append(t.Worst, p)
		}
	}
	slices.SortFunc(t.Worst, func(a, b TieredPartition) int {
		return cmp.Or(cmp.Compare(b.LagBytes, a.LagBytes), cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	t.Partitions, t.Troubled, t.Worst = len(all), len(t.Worst), t.Worst[:min(len(t.Worst), summarized)]
	return t
}
