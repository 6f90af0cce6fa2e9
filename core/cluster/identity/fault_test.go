package identity

import (
	"log/slog"
	"testing"

	"github.com/quorate/quorate/core/storage/disk"
)

// oneFull is a file system in which one directory is on a full disk.
type oneFull struct {
	disk.FS
	dir string
}

func (f oneFull) Free(dir string) (int64, error) {
	if dir == f.dir {
		return 0, nil
	}
	return rejoinSpace, nil
}

func TestFullDiskIsNoReasonToRejoin(t *testing.T) {
	for full, want := range map[string]bool{"elsewhere": true, "data": false, "log": false} {
		cfg := Config{FS: oneFull{dir: full}, DataDir: "data", LogDir: func() (string, error) { return "log", nil }}
		k := &Keeper{witness: witnessOf(helloOf(1))}
		k.witness.cfg = cfg
		if rejoins := k.Again(ErrLogUnreadable) != nil; rejoins != want {
			t.Errorf("%s is full: the node rejoins: %t, want %t", full, rejoins, want)
		}
	}
}

func witnessOf(h hello) *witness {
	s := &state{Node: h.Node, Directory: h.Directory, origin: h.origin, Replica: h.Replica, Members: h.Members}
	w := &witness{file: &file{}, foreigners: &foreigners{}, log: slog.New(slog.DiscardHandler)}
	w.cfg.ClusterID = h.Cluster
	w.file.now.Store(s)
	w.file.saved.Store(s)
	return w
}
