package minfreespace

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/core/storage/disk"
)

const (
	// sampleInterval bounds how long freed space, and the writes of other programs, go unnoticed.
	sampleInterval = 100 * time.Millisecond
	// surveyEvery is the number of samples after which the default floor is computed again, which visits every partition.
	surveyEvery = 20
	// copies is how often a record is written: to its partition, and to the commit log or a backend's log.
	copies = 2
)

// Config configures a Gauge. All fields are required.
type Config struct {
	FS                 disk.FS
	DataDir, CommitDir string
	// Records returns the bytes in the broker's partitions.
	Records func() int64
	// Used returns the bytes in DataDir. It is called only under a limit, and may be slow.
	Used func() int64
}

// A Policy is the part of a Gauge's configuration that changes at run time. The zero value refuses nothing.
type Policy struct {
	Floor int64 // in bytes, or Automatic
	// Limit is the most that the data directory may hold, in bytes; 0 means no limit.
	Limit int64
}

// A Reading is one measurement.
type Reading struct {
	Policy Policy
	Level  Level
	// Dir is the data directory, or the commit log's if only that is full. The other fields describe its disk, in bytes.
	Dir         string
	Free, Floor int64
	// Resume is the free space from which a full broker takes records again.
	Resume int64
	// Limited reports that Free is what Policy.Limit leaves, because the disk has more.
	Limited bool
	// CommitLog reports that Dir is the commit log's.
	CommitLog bool

	thresholds thresholds
	written    int64 // Gauge.written before the measurement
	borrowable int64 // zero without a floor
}

// survey holds what changes too slowly to be measured with each Reading.
type survey struct {
	defaultFloor int64
	separate     bool // the commit log has its own disk
}

// A Gauge measures a broker's free space. Samples alone would be too slow for a fast producer, so it also counts the bytes
// written since the last one, and measures again before they could reach the next level. It is safe for concurrent use.
type Gauge struct {
	cfg     Config
	log     *slog.Logger
	written atomic.Int64
	limiter limiter
	policy  atomic.Pointer[Policy]
	survey  atomic.Pointer[survey]
	reading atomic.Pointer[Reading]
}

// New returns a gauge with the zero Policy. It touches no file.
func New(cfg Config, log *slog.Logger) *Gauge {
	g := &Gauge{cfg: cfg, log: log}
	g.limiter.used, g.limiter.written = cfg.Used, &g.written
	g.policy.Store(&Policy{})
	g.survey.Store(&survey{})
	g.reading.Store(&Reading{Dir: cfg.DataDir, Free: limitless})
	return g
}

// FS returns Config.FS, except that its free space respects the limit.
func (g *Gauge) FS() disk.FS {
	return disk.Limited{FS: g.cfg.FS, Dir: g.cfg.DataDir, Left: g.limiter.left}
}

// Limit returns the policy's limit and the bytes that it leaves, or false if there is none.
func (g *Gauge) Limit() (limit, left int64, ok bool) {
	limit = g.limiter.limit.Load()
	return limit, g.limiter.left(), limit > 0
}

// Configure returns once a policy is in force.
func (g *Gauge) Configure(p Policy) {
	if *g.policy.Load() == p {
		return
	}
	g.limiter.set(p.Limit)
	g.takeSurvey()
	g.policy.Store(&p)
	for g.measure().Policy != p {
		continue // a measurement that began earlier was published first
	}
}

// Run takes samples until ctx ends, and then returns nil.
func (g *Gauge) Run(ctx context.Context) error {
	var counting sync.WaitGroup
	defer counting.Wait()
	counting.Go(func() { g.limiter.run(ctx, g.Reading) })
	tick := time.NewTicker(sampleInterval)
	defer tick.Stop()
	for n := 1; ; n++ {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		if n%surveyEvery == 0 {
			g.takeSurvey()
		}
		g.measure()
	}
}

// Reading returns the last measurement.
func (g *Gauge) Reading() Reading { return *g.reading.Load() }

// Level returns the level of the last measurement.
func (g *Gauge) Level() Level { return g.reading.Load().Level }

// Admit reports whether a write of n bytes may proceed, and counts it if so. It may not at the level stop, nor if it is so
// large that it would take half of what that level leaves.
func (g *Gauge) Admit(n int, stop Level) bool {
	if g.Level() >= stop {
		return false
	}
	r := g.count(n)
	return r.Level < stop && (r.thresholds[stop] == 0 || r.Free-copies*int64(n) >= r.thresholds[stop]/2)
}

// Count counts a write that cannot be refused.
func (g *Gauge) Count(n int) { g.count(n) }

func (g *Gauge) count(n int) *Reading {
	r := g.reading.Load()
	left := r.Free - copies*(g.written.Add(int64(n))-r.written)
	if r.Level < Exhausted && left < r.thresholds[r.Level+1] {
		return g.measure()
	}
	return r
}

// Room returns the bytes of records that fit above the floor.
func (g *Gauge) Room() int64 {
	r := g.reading.Load()
	if r.thresholds[Full] == 0 {
		return limitless
	}
	return max(0, r.Free-r.Floor) / copies
}

// Scarce reports whether a few segments of the usual size could fill the disk.
func (g *Gauge) Scarce() bool {
	r := g.reading.Load()
	return r.thresholds[Full] > 0 && (r.Level >= Low || r.Free < 2*maxFloor)
}

// Reserved returns the bytes that copies of stored records must leave free.
func (g *Gauge) Reserved() int64 { return g.reading.Load().thresholds[Critical] }

// Borrowable returns the size of a copy that fits above the reserved bytes once the broker is full. It follows the default
// floor, because a tiny one must not make segments tiny.
func (g *Gauge) Borrowable() int64 { return cmp.Or(g.reading.Load().borrowable, limitless) }

// free treats a disk that cannot be measured as empty. If it is broken, the next write reports that.
func (g *Gauge) free(dir string) int64 {
	free, err := g.cfg.FS.Free(dir)
	if err != nil {
		return limitless
	}
	return min(free, limitless)
}

func (g *Gauge) takeSurvey() {
	size := min(disk.Size(g.cfg.FS, g.cfg.DataDir), cmp.Or(g.limiter.limit.Load(), limitless))
	g.survey.Store(&survey{
		defaultFloor: DefaultFloor(size, min(g.free(g.cfg.DataDir), g.limiter.left()), g.cfg.Records),
		separate:     disk.Separate(g.cfg.FS, g.cfg.DataDir, g.cfg.CommitDir),
	})
}

// measure publishes a new reading and returns it, or else returns one that was published meanwhile.
func (g *Gauge) measure() *Reading {
	last := g.reading.Load()
	r := g.read(last)
	if !g.reading.CompareAndSwap(last, r) {
		return g.reading.Load()
	}
	g.announce(last.Level, r)
	return r
}

func (g *Gauge) read(last *Reading) *Reading {
	p, s := *g.policy.Load(), g.survey.Load()
	floor, previous, written := min(p.Floor, limitless), last.Level, g.written.Load()
	switch {
	case floor == Automatic:
		floor = s.defaultFloor
	case floor == 0 && p.Limit > 0: // a limit takes effect only through a floor
		floor = min(s.defaultFloor, lastBytes)
	}
	if p != last.Policy {
		previous = Ample
	}
	readDir := func(dir string, left int64, t thresholds) *Reading {
		free := g.free(dir)
		r := &Reading{Policy: p, Dir: dir, Free: min(free, left), Limited: left < free, Floor: t[Full], Resume: t.end(Full), written: written}
		r.thresholds, r.Level = t, t.level(r.Free, previous)
		if r.thresholds[Full] > 0 {
			r.borrowable = max(s.defaultFloor/4, minBorrowable)
		}
		return r
	}
	data := readDir(g.cfg.DataDir, g.limiter.left(), thresholdsOf(floor, s.defaultFloor))
	if !s.separate || data.Level >= Full {
		return data
	}
	// The commit log reuses its files and shrinks to fit, so it needs only a small floor.
	if commit := readDir(g.cfg.CommitDir, limitless, thresholdsOf(min(floor, lastBytes), lastBytes)); commit.Level >= Full {
		commit.CommitLog = true
		return commit
	}
	return data
}

func (g *Gauge) announce(previous Level, r *Reading) {
	if previous == r.Level {
		return
	}
	log := g.log.With("dir", r.Dir, "free_bytes", r.Free, "min_free_bytes", r.Floor)
	switch {
	case r.Level == Exhausted:
		log.Error("disk is full; refusing records, offset commits and new transactions")
	case r.Level >= Full && previous < Full:
		log.Warn("disk is full; refusing records", "resume_at_free_bytes", r.Resume)
	case r.Level < Full && previous >= Full:
		log.Info("disk has room again; accepting records")
	case previous == Ample:
		log.Warn("disk space is low")
	}
}
