// Package recoverysnapshot keeps a member's own copy of the metadata, so that a cluster outlives its consensus backend.
//
// The copy is an ordinary archive in the data directory. A [Keeper] replaces it while the node runs, and only a restore
// of stopped nodes reads it. A node never starts from it: nothing proves that the backend's log has no later entry.
package recoverysnapshot

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/node/snapshotfile"
	"github.com/quorate/quorate/core/ops/snapshotformat"
)

// ErrOtherIncarnation is returned by Read for a copy that a recovery or restore has made obsolete.
var ErrOtherIncarnation = errors.New("it is from before the cluster's last recovery or restore")

// Copy is the metadata that a node has kept.
type Copy struct {
	Image   *metadata.Image
	Written time.Time
}

// Read returns the copy in a data directory, if it is of the directory's cluster and incarnation.
func Read(dataDir string) (Copy, error) {
	owner, err := datadir.IdentityOf(dataDir)
	if err != nil {
		return Copy{}, err
	}
	file := datadir.MetadataCopyOf(dataDir)
	content, err := os.ReadFile(file)
	if err != nil {
		return Copy{}, err
	}
	r, err := snapshotformat.NewReader(bytes.NewReader(content))
	if err != nil {
		return Copy{}, fmt.Errorf("%s: %w", file, err)
	}
	if r.Header.Incarnation != owner.Incarnation {
		return Copy{}, fmt.Errorf("%s: %w", file, ErrOtherIncarnation)
	}
	img, _, err := snapshotfile.DecodeExport(file, content, owner.ClusterID)
	return Copy{Image: img, Written: r.Header.Created}, err
}

// Encode returns the content of the copy for a data directory that belongs to owner.
func Encode(owner datadir.Identity, img *metadata.Image) ([]byte, error) {
	header := snapshotformat.Header{
		Cluster: img.ClusterID, Incarnation: owner.Incarnation, Backend: owner.Backend, Node: owner.NodeID,
		Index: img.Index, Term: img.Term, Members: []snapshotformat.Member{}, Format: metadata.SnapshotFormat, Created: time.Now().UTC(), //nolint:forbidigo // a date
	}
	var content bytes.Buffer
	err := snapshotformat.Write(&content, header, img.WriteSnapshot)
	return content.Bytes(), err
}

// Replace makes img the copy of a stopped node, whose log has just been replaced by one that starts with img.
func Replace(dataDir string, img *metadata.Image) error {
	owner, err := datadir.IdentityOf(dataDir)
	if err != nil {
		return err
	}
	content, err := Encode(owner, img)
	if err != nil {
		return err
	}
	return write(dataDir, content)
}
