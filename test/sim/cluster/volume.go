package cluster

import (
	"maps"
	"slices"

	"github.com/quorate/quorate/consensus"
)

// volume is a copy of everything on a machine's disk. The zero value is an empty disk.
type volume struct {
	files  map[string][]byte
	place  place
	groups map[string]map[consensus.GroupID]*directory
	aside  []*directory // they never change
}

// copyVolume is like a snapshot of a virtual machine: it is consistent, even if the broker runs.
func (m *machine) copyVolume() volume {
	m.c.quorum.mu.Lock()
	defer m.c.quorum.mu.Unlock()
	return volume{m.drive.Files(), m.stored.place, m.groups.groups, m.groups.aside}.clone()
}

// mountVolume replaces the disk of a machine whose broker does not run.
func (m *machine) mountVolume(v volume) {
	v = v.clone()
	m.recovered.Store(false)
	m.drive.Restore(dataDir, v.files)
	m.stored.place = v.place
	m.groups.groups, m.groups.aside = v.groups, v.aside
}

func (v volume) clone() volume {
	v.place.members, v.place.directories = maps.Clone(v.place.members), cloneDirectories(v.place.directories)
	groups := map[string]map[consensus.GroupID]*directory{}
	for name, dirs := range v.groups {
		groups[name] = cloneDirectories(dirs)
	}
	v.groups = groups
	v.aside = slices.Clone(v.aside)
	return v
}

func cloneDirectories[K comparable](dirs map[K]*directory) map[K]*directory {
	clones := map[K]*directory{}
	for key, d := range dirs {
		if d != nil {
			d = new(*d)
			d.log = slices.Clone(d.log)
		}
		clones[key] = d
	}
	return clones
}
