package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/quorate/quorate/consensus/sdk/durablefs"
)

// membersFile holds the cluster listeners of the metadata log's members, as an observer last knew
// them. It is only a hint.
const membersFile = "members.json"

// observedFile holds the incarnation that an observer follows, if it learned it from the cluster. metaFile cannot hold
// it, because that must match consensus/incarnation.
const observedFile = "incarnation"

// Members returns the addresses that SetMembers stored, by broker id, or none.
func (d *Dir) Members() (addresses map[int32]string, err error) {
	path := filepath.Join(d.Path, membersFile)
	content, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err == nil {
		err = json.Unmarshal(content, &addresses)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", path, bare(err))
	}
	return addresses, nil
}

// SetMembers stores the addresses durably. Only one call may run at a time.
func (d *Dir) SetMembers(addresses map[int32]string) error {
	content, err := json.Marshal(addresses)
	if err != nil {
		return err
	}
	return durablefs.WriteFile(filepath.Join(d.Path, membersFile), append(content, '\n'))
}

// Incarnation returns the incarnation of the cluster that the node last took part in.
func (d *Dir) Incarnation() (string, error) {
	r, err := ReplicaOf(d.Path, d.id)
	if err != nil {
		return "", err
	}
	if r.Observes() {
		observed, err := os.ReadFile(filepath.Join(d.Path, observedFile))
		if err == nil {
			return strings.TrimSpace(string(observed)), nil
		}
		if !errors.Is(err, fs.ErrNotExist) {
			return "", unusable(d.Path, err)
		}
	}
	return IncarnationOf(d.Path, d.id.Incarnation)
}

// Observe records durably that an observer follows another incarnation of the cluster. It first sets aside the
// backends' data for topics, none of which may be running.
func (d *Dir) Observe(incarnation string) error {
	if err := d.setAsideTopics(); err != nil {
		return err
	}
	if err := durablefs.WriteFile(filepath.Join(d.Path, observedFile), []byte(incarnation+"\n")); err != nil {
		return unusable(d.Path, err)
	}
	return nil
}

// leaveIncarnation removes or sets aside what describes the cluster before a recovery or restore.
func (d *Dir) leaveIncarnation() error {
	if err := d.setAsideTopics(); err != nil {
		return err
	}
	return d.forgetObserved()
}

func (d *Dir) forgetObserved() error {
	err := os.Remove(filepath.Join(d.Path, observedFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return unusable(d.Path, err)
	}
	if err := durablefs.Sync(d.Path); err != nil {
		return unusable(d.Path, err)
	}
	return nil
}

// HasPartitions reports whether the directory holds any partition.
func (d *Dir) HasPartitions() (bool, error) {
	entries, err := os.ReadDir(d.Path)
	if err != nil {
		return false, unusable(d.Path, err)
	}
	return slices.ContainsFunc(entries, d.isPartition), nil
}

// SetNewReplica is like SetReplica for a replica that has no log yet, and also records the
// incarnation of the cluster that it joins.
func (d *Dir) SetNewReplica(r Replica, incarnation string) error {
	if err := d.CheckIncarnation(incarnation); err != nil {
		return err
	}
	if !r.valid() {
		return fmt.Errorf("invalid replica: %+v", r)
	}
	id := d.id
	id.Incarnation = incarnation
	if err := d.updateMeta(id, r); err != nil {
		return err
	}
	return d.forgetObserved()
}

// CheckIncarnation fails if the configuration names another incarnation than the cluster's.
func (d *Dir) CheckIncarnation(cluster string) error {
	if own := d.id.Incarnation; own != "" && own != cluster {
		return fmt.Errorf("consensus/incarnation is %q, but the cluster's is %q: remove the setting, and the node takes the cluster's", own, cluster)
	}
	return nil
}
