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
		k := &Keeper{handler: handlerOf(helloOf(1))}
		k.handler.cfg = cfg
		if rejoins := k.Again(ErrLogUnreadable) != nil; rejoins != want {
			t.Errorf("%s is full: the node rejoins: %t, want %t", full, rejoins, want)
		}
	}
}

func handlerOf(self hello) *helloHandler {
	s := &state{Node: self.Node, Directory: self.Directory, origin: self.origin, Replica: self.Replica, Members: self.Members}
	h := &helloHandler{file: &file{}, foreigners: &foreigners{}, log: slog.New(slog.DiscardHandler)}
	h.cfg.ClusterID = self.Cluster
	h.file.now.Store(s)
	h.file.saved.Store(s)
	return h
}
