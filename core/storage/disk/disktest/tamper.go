package disktest

import (
	"maps"
	"slices"
	"strings"
)

// Files returns a copy of every file as a process sees it, by path.
func (m *FS) Files() map[string][]byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	files := make(map[string][]byte, len(m.names))
	for name, node := range m.names {
		files[name] = slices.Clone(node.data)
	}
	return files
}

// Restore durably replaces a file or directory with what files has at that path, which may be nothing. No file may be open.
func (m *FS) Restore(path string, files map[string][]byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	within := func(name string, _ *inode) bool { return name == path || strings.HasPrefix(name, path+"/") }
	maps.DeleteFunc(m.names, within)
	for name, data := range files {
		if within(name, nil) {
			m.names[name] = &inode{data: slices.Clone(data), durable: slices.Clone(data), shortest: len(data)}
		}
	}
	m.durable, m.journal = maps.Clone(m.names), [2][][]change{}
}

// Rot flips bits of one byte on the disk and in the page cache, if the file has that byte.
func (m *FS) Rot(name string, at int, bits byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	node := m.names[name]
	if node == nil {
		return
	}
	for _, data := range [][]byte{node.data, node.durable} {
		if at < len(data) {
			data[at] ^= bits
		}
	}
}

// Unsynced returns the numbers of the blocks that have been written since their file's last sync, ascending, by path.
func (m *FS) Unsynced(blockSize int64) map[string][]int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	files := map[string][]int64{}
	for name, node := range m.names {
		var blocks []int64
		for s := range node.dirty {
			blocks = append(blocks, s*sector/blockSize)
		}
		slices.Sort(blocks)
		files[name] = slices.Compact(blocks)
	}
	return files
}
