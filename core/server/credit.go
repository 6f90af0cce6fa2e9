package server

const (
	// missBytes is the price of a miss. A Java producer at full speed has about one per 20 MB.
	missBytes = 16 << 20
	maxCredit = 8 * missBytes
	// A miss with less credit than this came soon after the pause for the last one. It doubles the price.
	shortCredit  = missBytes + missBytes/8
	maxDoublings = 6
)

// credit makes a connection earn the misses of its pipeline, because each may delay an acknowledgement for nothing.
type credit struct {
	bytes     int
	doublings int // of a miss's price
}

func (c *credit) earn(bytes int) { c.bytes = min(c.bytes+bytes, maxCredit) }

func (c *credit) coversMiss() bool { return c.bytes >= missBytes }

func (c *credit) payMiss() {
	if c.bytes < shortCredit {
		c.doublings = min(c.doublings+1, maxDoublings)
	} else {
		c.doublings = 0
	}
	c.bytes -= missBytes << c.doublings
}
