package replica

import "time"

// CommitProgress is the commit log's wal.Committer.Progress, or zero until that is open.
func (m *Manager) CommitProgress() (rounds uint64, oldest time.Duration) {
	if committer := m.dir.Committer(); committer != nil {
		return committer.Progress()
	}
	return 0, 0
}
