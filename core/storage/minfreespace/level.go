// Package minfreespace keeps clients from filling a broker's disk. A [Gauge] compares the free space with the floor,
// disk.min.free.bytes, and writers ask it before they write. The space below the floor is for the work that must
// continue: replication of accepted records, commits, markers, metadata and deletions.
package minfreespace

// A Level says how short of space a broker is. Each includes those before it. Brokers send each other the numbers.
type Level int8

// The levels.
const (
	Ample Level = iota
	// Low is below two floors. Retention runs often, and topics leave their consensus backends, which cannot decline entries.
	Low
	// Full is below the floor. Partitions refuse producers and mirrors.
	Full
	// Critical is below half the floor. Followers stop catching up.
	Critical
	// Exhausted is the last few megabytes. Coordinators only end transactions.
	Exhausted
)

// Automatic is the value of disk.min.free.bytes that leaves the floor to DefaultFloor.
const Automatic = -1

const (
	minFloor = 64 << 20
	maxFloor = 2 << 30
	// lastBytes is the most that is kept from coordinators, and the floor of a commit log's own disk.
	lastBytes = 8 << 20
	// minBorrowable keeps segments worth their files on a tiny disk.
	minBorrowable = 1 << 20
	// limitless exceeds every disk, and leaves room for arithmetic.
	limitless = 1 << 60
)

// DefaultFloor returns a tenth of the space that partitions have or could get, so that other programs' files on a shared
// disk do not raise it. size is that of the file system. records returns the bytes in partitions, and is called only if
// they matter.
func DefaultFloor(size, free int64, records func() int64) int64 {
	if free/10 >= maxFloor {
		return maxFloor
	}
	return min(max((free+records())/10, minFloor), maxFloor, size/4)
}

// thresholds holds the free bytes below which each level begins.
type thresholds [Exhausted + 1]int64

// thresholdsOf bases the last two levels on the default floor if that is lower: a generous floor must stop only producers.
func thresholdsOf(floor, byDefault int64) thresholds {
	needed := min(floor, byDefault)
	return thresholds{Low: 2 * floor, Full: floor, Critical: needed / 2, Exhausted: min(needed/8, lastBytes)}
}

// end returns the free bytes at which a level ends. The margin keeps a broker from changing levels with every batch.
func (t thresholds) end(l Level) int64 { return t[l] + t[l]/4 }

// level returns the level that follows the previous one.
func (t thresholds) level(free int64, previous Level) Level {
	for l := Exhausted; l > Ample; l-- {
		if free < t[l] || l <= previous && free < t.end(l) {
			return l
		}
	}
	return Ample
}
