package repository

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"iter"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/storage/objectstore"
	"github.com/quorate/quorate/test/must"
)

// picky is a store with the restrictions of the places where people keep backups.
type picky struct {
	*objectstore.Memory
	noDelete, noReplace, full bool
	archived                  string // a prefix
	thawed                    bool
	unlistable                bool // a foreign folder
	beforeDelete              func()
	reads, deletes            atomic.Int64
}

func (s *sample) on(p *picky) *picky {
	p.Memory, s.Location.store = s.store, p
	return p
}

func (p *picky) Put(ctx context.Context, name string, body io.Reader) error {
	switch {
	case p.full:
		return syscall.ENOSPC
	case p.noReplace && len(p.Objects(name)) > 0:
		return fs.ErrExist
	}
	return p.Memory.Put(ctx, name, body)
}

func (p *picky) Delete(ctx context.Context, name string) error {
	if p.deletes.Add(1); p.noDelete {
		return errors.New("access denied")
	}
	if p.beforeDelete != nil && !lockName.MatchString(name) {
		p.beforeDelete()
	}
	return p.Memory.Delete(ctx, name)
}

func (p *picky) isArchived(name string) bool {
	return p.archived != "" && strings.HasPrefix(name, p.archived)
}

func (p *picky) ReadAt(ctx context.Context, name string, into []byte, offset int64) error {
	if p.reads.Add(1); p.isArchived(name) && !p.thawed {
		return objectstore.ErrArchived
	}
	return p.Memory.ReadAt(ctx, name, into, offset)
}

func (p *picky) List(ctx context.Context, folder string) iter.Seq2[objectstore.Object, error] {
	return func(yield func(objectstore.Object, error) bool) {
		if p.unlistable && folder == "" {
			yield(objectstore.Object{}, &fs.PathError{Op: "open", Path: ".Trashes", Err: fs.ErrPermission})
			return
		}
		for o, err := range p.Memory.List(ctx, folder) {
			if o.Archived = p.isArchived(o.Name); !yield(o, err) {
				return
			}
		}
	}
}

func TestStoresThatForbidChanges(t *testing.T) {
	for name, tt := range map[string]struct {
		noReplace bool
		maxWait   time.Duration
	}{
		"no deletions":                 {false, 0},
		"no deletions or replacements": {true, lockPatience},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSample(t, "one")
				store := s.on(&picky{noDelete: true, noReplace: tt.noReplace})
				locked := func(f func(context.Context, *Lock) error) error { return s.Locked(t.Context(), func(error) {}, f) }
				for range 3 {
					began, deletes := time.Now(), store.deletes.Load()
					must.NoError(t, locked(func(ctx context.Context, lock *Lock) error {
						if waited := time.Since(began); waited > tt.maxWait {
							t.Errorf("waited %v for the lock", waited)
						}
						if locked(func(context.Context, *Lock) error { return nil }) == nil { // which takes longer than lockHeld
							t.Error("a rival has got the lock")
						}
						for _, s.point.Complete = range []bool{false, false, true} {
							must.NoError(t, s.Save(ctx, lock, s.point))
						}
						return nil
					}))
					if n := store.deletes.Load() - deletes; tt.noReplace && n > 20 {
						t.Errorf("tried %d deletions", n)
					}
				}
				store.noDelete = false
				time.Sleep(lockLapsed)
				out, err := s.prune(time.Now().Add(-time.Hour))
				if left := s.store.Objects(lockFolder); err != nil || len(out.Points) != 5 || len(out.Deleted) != 6 || len(left) > 0 {
					t.Errorf("got %+v, %v, and the locks %v", out, err, left)
				}
			})
		})
	}
}

func TestWaitersTakeTurnsWhereLocksStay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSample(t, "one")
		s.on(&picky{noDelete: true, noReplace: true})
		var holders, served atomic.Int32
		var all sync.WaitGroup
		for n := range 3 {
			all.Go(func() {
				time.Sleep(time.Duration(n) * time.Second)
				err := s.Locked(t.Context(), func(error) {}, func(context.Context, *Lock) error {
					if holders.Add(1) > 1 {
						t.Error("two commands hold the lock")
					}
					time.Sleep(3 * time.Second)
					holders.Add(-1)
					return nil
				})
				if err == nil {
					served.Add(1)
				}
			})
		}
		all.Wait()
		if served.Load() < 2 {
			t.Errorf("only %d got the lock", served.Load())
		}
	})
}

func TestPruneOnAFullDisk(t *testing.T) {
	const rival = lockFolder + "000000000000000b-1-0000000000000001"
	for name, tt := range map[string]struct {
		meanwhile func(*sample) // once the first point is deleted
		chunks    int
		fail      bool
	}{
		"alone":             {func(*sample) {}, 1, false},
		"a create is ahead": {func(s *sample) { must.NoError(s.t, s.store.Put(s.t.Context(), rival, strings.NewReader("now"))) }, 3, true},
		"a create has ended": {func(s *sample) {
			must.NoError(s.t, s.store.Put(s.t.Context(), receiptFolder+"00000009-20000101T000000Z", strings.NewReader("")))
		}, 3, true},
	} {
		s := newSample(t, "one")
		s.chain().Start = s.chain().End
		s.extend(batchAt(2))
		s.save()
		s.on(&picky{full: true, beforeDelete: sync.OnceFunc(func() { tt.meanwhile(s) })})
		err := s.LockedToDelete(t.Context(), nil, func(ctx context.Context, lock *Lock) error {
			_, err := s.Prune(ctx, lock, time.Now().Add(time.Hour), 0)
			return err
		})
		if left := s.store.Objects(chunkFolder); (err != nil) != tt.fail || len(left) != tt.chunks {
			t.Errorf("%s: got %v, and the chunks %v", name, err, left)
		}
	}
}

func TestArchivedObjects(t *testing.T) {
	for _, name := range []string{"the first chunk", "the last chunk", "the last point"} {
		for _, thawed := range []bool{false, true} {
			s := newSample(t, "one")
			all := slices.Concat(s.store.Objects(chunkFolder), s.store.Objects(pointFolder))
			object := all[map[string]int{"the last chunk": 1, "the last point": 3}[name]].Name
			s.on(&picky{archived: object, thawed: thawed})
			listed, err := s.List(t.Context(), "")
			if err != nil || !listed.Newest().Archived || !listed.Newest().Damaged || len(listed.Faults) != 1 || !strings.HasPrefix(listed.Faults[0], object+" is archived") {
				t.Errorf("%s: listed %+v, %v", name, listed, err)
			}
			if verified, err := s.Verify(t.Context(), func(int) {}); err != nil || verified.Newest().Archived == thawed {
				t.Errorf("%s, thawed %t: verified %+v, %v", name, thawed, verified, err)
			}
			if name == "the last point" {
				continue
			}
			_, continued := s.Present(t.Context(), *s.chain())
			_, restored := s.Readable(t.Context(), *s.chain())
			if !errors.Is(continued, ErrArchived) || errors.Is(restored, ErrArchived) == thawed {
				t.Errorf("%s, thawed %t: got %v and %v", name, thawed, continued, restored)
			}
		}
	}
}

func TestAnUnreadableFolderIsAStray(t *testing.T) {
	s := newSample(t, "one")
	s.chain().Start = s.chain().End
	s.save()
	s.on(&picky{unlistable: true})
	if out, err := s.prune(time.Now().Add(time.Hour)); err != nil || out.Chunks != 2 || !slices.Equal(out.Strays, []string{".Trashes"}) {
		t.Errorf("got %+v, %v", out, err)
	}
}
