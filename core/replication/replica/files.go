package replica

import (
	"math"
	"runtime/debug"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/core/storage/log/filecache"
)

// minOpenFiles is the lower bound for the default of MaxOpenFiles.
const minOpenFiles = 64

// maxOpenFiles returns the limit on open partition files. The default leaves half of the process's
// descriptors for connections.
func (c Config) maxOpenFiles() int {
	if c.MaxOpenFiles > 0 {
		return c.MaxOpenFiles
	}
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &limit); err != nil {
		return minOpenFiles
	}
	return int(max(minOpenFiles, min(limit.Cur/2, math.MaxInt32)))
}

// maxBurstBytes returns a quarter of the memory that the process may use. The kernel cannot reclaim the pool, as it can the page cache.
func maxBurstBytes() int64 {
	limit := uint64(debug.SetMemoryLimit(-1))
	for _, source := range []memlimit.Provider{memlimit.FromCgroup, memlimit.FromSystem} {
		if bytes, err := source(); err == nil { // an error means that this source has no limit
			limit = min(limit, bytes)
		}
	}
	return int64(limit / 4)
}

// countFiles registers the file cache's metrics.
func countFiles(files *filecache.Cache, reg prometheus.Registerer) {
	reg.MustRegister(
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "quorate_log_open_files", Help: "Open partition files."},
			func() float64 { return float64(files.Stats().Open) }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "quorate_log_open_files_limit", Help: "Maximum number of open partition files."},
			func() float64 { return float64(files.Stats().Limit) }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "quorate_log_pool_bytes", Help: "Memory that holds the newest records of a burst."},
			func() float64 { return float64(files.Stats().PoolBytes) }),
		prometheus.NewCounterFunc(prometheus.CounterOpts{Name: "quorate_log_file_opens_total", Help: "Times that a partition file was opened."},
			func() float64 { return float64(files.Stats().Opens) }),
		prometheus.NewCounterFunc(prometheus.CounterOpts{Name: "quorate_log_file_evictions_total", Help: "Partition files closed to open others."},
			func() float64 { return float64(files.Stats().Evictions) }),
		prometheus.NewCounterFunc(prometheus.CounterOpts{Name: "quorate_log_file_eviction_syncs_total", Help: "Files that had to be synced before they could be closed to open others."},
			func() float64 { return float64(files.Stats().Syncs) }),
	)
}
