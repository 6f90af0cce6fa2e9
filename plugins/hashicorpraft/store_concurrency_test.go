package hashicorpraft

import (
	"errors"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/raft"
)

// The library's Shutdown does not wait for every user of the log: a leader's metrics goroutine
// and the host's reads and compactions continue. The race detector judges this test.
func TestLogClosesWhileInUse(t *testing.T) {
	key := []byte("key")
	calls := map[string]func(w wal, n uint64) error{
		"FirstIndex":  func(w wal, _ uint64) error { _, err := w.FirstIndex(); return err },
		"LastIndex":   func(w wal, _ uint64) error { _, err := w.LastIndex(); return err },
		"GetLog":      func(w wal, _ uint64) error { return w.GetLog(1, new(raft.Log)) },
		"StoreLog":    func(w wal, n uint64) error { return w.StoreLog(&raft.Log{Index: 2 + n, Term: 1}) },
		"StoreLogs":   func(w wal, n uint64) error { return w.StoreLogs([]*raft.Log{{Index: 2 + n, Term: 1}}) },
		"DeleteRange": func(w wal, _ uint64) error { return w.DeleteRange(1, 1) },
		"Get":         func(w wal, _ uint64) error { _, err := w.Get(key); return err },
		"GetUint64":   func(w wal, _ uint64) error { _, err := w.GetUint64(key); return err },
		"Set":         func(w wal, _ uint64) error { return w.Set(key, []byte("vote")) },
		"SetUint64":   func(w wal, n uint64) error { return w.SetUint64(key, n) },
	}
	onBothStores(t, func(t *testing.T, name string) {
		for method, call := range calls {
			t.Run(method, func(t *testing.T) {
				s := openStore(t, name, t.TempDir())
				fill(t, s, 1, 1, 1)
				users := 8 // so that some are waiting for a lock inside the log
				if strings.HasPrefix(method, "StoreLog") {
					users = 1
				}
				var started, using sync.WaitGroup
				var closed atomic.Bool
				started.Add(users)
				for range users {
					using.Go(func() {
						for n := uint64(0); !closed.Load(); n++ {
							if err := call(s.wal, n); err != nil {
								_ = s.fail(err) // fails the test unless err says that the log is closed
							}
							if n == 0 {
								started.Done()
							}
							runtime.Gosched()
						}
					})
				}
				started.Wait()
				if err := s.wal.Close(); err != nil {
					t.Error(err)
				}
				closed.Store(true)
				using.Wait()
			})
		}
	})
}

// A leader reads old entries for a follower while the host compacts the log. The entry may be
// gone, but any other error would end the process.
func TestLogIsCompactedWhileRead(t *testing.T) {
	onBothStores(t, func(t *testing.T, name string) {
		const entries, readers = 24, 16
		s := openStore(t, name, t.TempDir())
		for index := uint64(1); index <= entries; index++ {
			// Two entries fill a segment, so every other compaction removes a file.
			if err := s.StoreLog(&raft.Log{Index: index, Term: 1, Data: make([]byte, 600<<10)}); err != nil {
				t.Fatal(err)
			}
		}
		var reading sync.WaitGroup
		var first atomic.Uint64
		first.Store(1)
		for range readers {
			reading.Go(func() {
				for index := first.Load(); index < entries; index = first.Load() {
					if err := s.GetLog(index+1, new(raft.Log)); err != nil && !errors.Is(err, raft.ErrLogNotFound) {
						t.Errorf("read entry %d: %v", index+1, err)
						return
					}
				}
			})
		}
		for ; first.Load() < entries; first.Add(1) {
			if err := s.compact(first.Load()); err != nil {
				t.Error(err)
			}
		}
		reading.Wait()
		if err := s.wal.Close(); err != nil {
			t.Error(err)
		}
	})
}
