package hashicorpraft

import (
	"testing"

	"github.com/hashicorp/raft"
)

func members(ids ...raft.ServerID) raft.Configuration {
	var c raft.Configuration
	for _, id := range ids {
		c.Servers = append(c.Servers, raft.Server{ID: id, Address: raft.ServerAddress("at-" + id)})
	}
	return c
}

// Membership follows the log: a configuration applies once appended and is reverted if truncated. A snapshot's
// configuration replaces earlier ones.
func TestConfigurationsFollowTheLog(t *testing.T) {
	s := openStore(t, storeSegments, t.TempDir())
	t.Cleanup(func() {
		if err := s.wal.Close(); err != nil {
			t.Error(err)
		}
	})
	for i := uint64(1); i <= 10; i++ {
		l := &raft.Log{Index: i, Term: 1, Type: raft.LogCommand}
		if i == 1 || i == 4 || i == 8 {
			l.Type, l.Data = raft.LogConfiguration, raft.EncodeConfiguration(members("1", raft.ServerID(rune('0'+i))))
		}
		if err := s.StoreLog(l); err != nil {
			t.Fatal(err)
		}
	}
	want := func(when string, at, index uint64) {
		t.Helper()
		if got := s.configurationAt(at); got.index != index {
			t.Errorf("%s: configuration at %d: got index %d, want %d", when, at, got.index, index)
		}
	}
	want("appended", 100, 8)
	want("appended", 7, 4)
	want("appended", 3, 1)
	if err := s.DeleteRange(8, 10); err != nil {
		t.Fatal(err)
	}
	want("cut off", 100, 4)
	if s.install(2, 1, configuration{members("1"), 1}) {
		t.Error("install below a membership change: got true, want false")
	}
	want("a snapshot below", 100, 4)
	want("a snapshot below", 3, 1)
	if !s.install(20, 2, configuration{members("1", "5"), 15}) {
		t.Error("install past the end of the log: got false, want true")
	}
	want("a snapshot above", 100, 15)
	want("a snapshot above", 20, 15)
}
