//go:build integration

package crash

import (
	"errors"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/node/recoverysnapshot"
	"github.com/quorate/quorate/test/must"
)

// The power is cut after each change with which a node replaces its copy of the metadata.
func TestPowerCutsLeaveACopyOfTheMetadata(t *testing.T) {
	dir := t.TempDir()
	data := filepath.Join(dir, "data")
	lossy := mount(t, filepath.Join(dir, "disk"), data)
	t.Cleanup(func() { must.NoError(t, lossy.server.Unmount()) })
	owner, err := os.Create(filepath.Join(data, "meta.properties"))
	must.NoError(t, err)
	_, err = owner.WriteString("cluster.id=lab\nnode.id=1\n")
	must.NoError(t, err, owner.Sync(), owner.Close())
	imageAt := func(index uint64) *metadata.Image {
		d := metadata.NewDelta(metadata.Empty())
		must.NoError(t, d.Replay(metadata.ClusterRecord{ID: "lab"}))
		return d.Image(index, 1, consensus.Gate{})
	}

	rnd := rand.New(rand.NewPCG(*seed, 19))
	kept, cuts := uint64(1), 0
	must.NoError(t, recoverysnapshot.Replace(data, imageAt(kept)))
	for range 10 { // each round loses other pages
		for changes, done := 0, false; !done; changes++ {
			next := kept + 1
			lossy.allow(changes)
			done = recoverysnapshot.Replace(data, imageAt(next)) == nil
			lossy.cut()
			_, err := lossy.lose(rnd)
			must.NoError(t, err)
			lossy.allow(-1)
			cuts++

			found, err := recoverysnapshot.Read(data)
			must.NoError(t, err)
			if index := found.Image.Index; index != next && (done || index != kept) {
				t.Fatalf("after %d changes the copy has entry %d; the old one had %d, and the write succeeded: %t", changes, index, kept, done)
			}
			kept = found.Image.Index
		}
	}
	if cuts < 20 {
		t.Errorf("only %d cuts, so none interrupted a write", cuts)
	}
}

// checkCopy expects the node's copy of the metadata to be whole after a power cut, and no older than after the last one.
func (w *world) checkCopy() {
	w.t.Helper()
	found, err := recoverysnapshot.Read(w.node.DataDir())
	if errors.Is(err, fs.ErrNotExist) && w.copied == 0 {
		return
	}
	must.NoError(w.t, err)
	if found.Image.Index < w.copied {
		w.t.Errorf("the copy of the metadata has gone back from entry %d to %d", w.copied, found.Image.Index)
	}
	w.copied = found.Image.Index
}
