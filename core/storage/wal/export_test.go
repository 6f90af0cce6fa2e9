package wal

// The tests drive the committer with real partition logs, so they live in an external package.

const (
	CalmParallel = calmParallel
)

func (c *Committer) CurrentFile() uint64                 { return c.ring.Current() }
func (c *Committer) CheckpointThrough(file uint64) error { return c.checkpoint(file) }
func (c *Committer) Urgent() bool                        { return c.urgent() }
func (c *Committer) Remembered() (points, deleted int) {
	return len(c.logs.points), len(c.logs.deleted)
}
