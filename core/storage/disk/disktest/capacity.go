package disktest

// unlimited is the free space of an FS without a capacity.
const unlimited = 1 << 60

// Resize limits the total size of the files, beyond which writes fail with ENOSPC. 0 means no limit.
func (m *FS) Resize(capacity int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.capacity = capacity
}

// Free implements disk.FS.
func (m *FS) Free(string) (int64, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.free(), nil
}

func (m *FS) free() int64 {
	if m.capacity == 0 {
		return unlimited
	}
	m.tally++
	free := m.capacity
	for _, node := range m.names {
		if node.tally != m.tally {
			free, node.tally = free-int64(len(node.data)), m.tally
		}
	}
	return max(free, 0)
}
