package repository

import (
	"bytes"
	"context"
	"errors"
	"hash/crc32"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/ops/snapshotformat"
	"github.com/quorate/quorate/core/storage/objectstore"
	"github.com/quorate/quorate/core/storage/remotelog"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
)

// sample is a backup of one partition.
type sample struct {
	*Location
	t     *testing.T
	store *objectstore.Memory
	point *Point
}

func batchAt(offset int64) record.Batch {
	builder := record.NewBuilder()
	builder.Add(1000, []byte("key"), []byte("value"))
	b := record.Batch(builder.Bytes())
	b.SetBaseOffset(offset)
	return b
}

func newSample(t *testing.T, founding string) *sample {
	s := &sample{t: t, store: &objectstore.Memory{}}
	must.NoError(t, s.reopen().Claim(t.Context(), "cluster", founding))
	var snapshot bytes.Buffer
	must.NoError(t, metadata.Empty().WriteSnapshot(&snapshot))
	topic := &Topic{Name: "a", ID: strings.Repeat("a", 32), Replicas: 1}
	topic.Partitions = []Partition{{Folder: topic.Folder(0)}}
	s.point = &Point{Complete: true, Time: time.Now(), Cluster: "cluster", Founding: founding, Topics: []*Topic{topic}, Metadata: snapshot.Bytes()}
	for range 2 {
		s.extend(batchAt(s.chain().End))
		s.save()
	}
	return s
}

func (s *sample) reopen() *sample {
	var err error
	s.Location, err = Open(s.t.Context(), s.store)
	must.NoError(s.t, err)
	return s
}

func (s *sample) chain() *Chain { return &s.point.Topics[0].Partitions[0].Chain }

func (s *sample) extend(b record.Batch) {
	end := b.LastOffset() + 1
	longer, err := s.Extend(s.t.Context(), *s.chain(), func() (block []byte, _ int64) {
		block, b = b, nil
		return block, end
	})
	must.NoError(s.t, err)
	*s.chain() = longer
}

func (s *sample) save() {
	must.NoError(s.t, s.Locked(s.t.Context(), nil, func(ctx context.Context, lock *Lock) error { return s.Save(ctx, lock, s.point) }))
}

func (s *sample) prune(before time.Time) (out Pruned, err error) {
	err = s.Locked(s.t.Context(), nil, func(ctx context.Context, lock *Lock) error {
		out, err = s.Prune(ctx, lock, before, 0)
		return err
	})
	return out, err
}

func (s *sample) faults() string {
	report, err := s.reopen().Verify(s.t.Context(), func(int) {})
	must.NoError(s.t, err)
	return strings.Join(report.Faults, "\n")
}

func (s *sample) content(o objectstore.Object) []byte {
	content := make([]byte, o.Size)
	must.NoError(s.t, s.readAt(s.t.Context(), o.Name, content, 0))
	return content
}

func TestVerifyNamesEveryDamagedOrMissingObject(t *testing.T) {
	s := newSample(t, "one")
	for _, o := range s.store.Objects("") {
		if strings.HasPrefix(o.Name, receiptFolder) { // only their names count
			continue
		}
		intact := s.content(o)
		variants := [][]byte{nil, {}, intact[:o.Size-1]}
		for i := 0; i < len(intact); i += 5 {
			variants = append(variants, slices.Concat(intact[:i], []byte{intact[i] ^ 1}, intact[i+1:]))
		}
		for n, content := range variants {
			must.NoError(t, s.put(t.Context(), o.Name, content))
			if content == nil {
				must.NoError(t, s.delete(t.Context(), o.Name))
			}
			if got := s.faults(); !strings.Contains(got, o.Name+" is ") {
				t.Fatalf("%s, variant %d: got %q", o.Name, n, got)
			}
		}
		must.NoError(t, s.put(t.Context(), o.Name, intact))
	}
	if got := s.faults(); got != "" {
		t.Error(got)
	}
}

func TestForeignObjectsAreNamedAndKept(t *testing.T) {
	s, other := newSample(t, "one"), newSample(t, "other")
	chunk := other.store.Objects(chunkFolder)[0]
	for name, content := range map[string][]byte{
		"notes.txt": nil, chunk.Name: other.content(chunk), "points/00000000-20000101T000000Z.point": other.content(other.store.Objects(pointFolder)[0]),
	} {
		must.NoError(t, s.put(t.Context(), name, content))
		out, err := s.prune(time.Now().Add(time.Hour))
		if named := slices.Concat(out.Faults, out.Strays); err != nil || len(named) != 1 || !strings.HasPrefix(named[0], name) || (s.faults() != "") != pointName.MatchString(name) {
			t.Errorf("%s: got %+v, %v", name, out, err)
		}
		must.NoError(t, s.delete(t.Context(), name))
	}
}

// These have valid checksums.
func TestHostileBackups(t *testing.T) {
	for name, forge := range map[string]func(s *sample){
		"a chunk outside":     func(s *sample) { s.chain().Head.Name = "../../../../elsewhere" },
		"a folder outside":    func(s *sample) { s.point.Topics[0].ID = "../.." },
		"a path as a topic":   func(s *sample) { s.point.Topics[0].Name = "../a" },
		"an internal topic":   func(s *sample) { s.point.Topics[0].Name = settings.OffsetsTopic },
		"a topic twice":       func(s *sample) { s.point.Topics = append(s.point.Topics, s.point.Topics[0]) },
		"no partitions":       func(s *sample) { s.point.Topics[0].Partitions = nil },
		"a huge trailer":      func(s *sample) { s.chain().Head.TrailerBytes = 1 << 40 },
		"a negative position": func(s *sample) { s.chain().Head.DataBytes = -1 },
		"a huge start":        func(s *sample) { *s.chain() = Chain{Start: 1 << 62, End: 1 << 62} },
		"a negative start":    func(s *sample) { s.chain().Start = -1 },
		"too few chunks":      func(s *sample) { s.chain().End++ },
		"a huge line": func(s *sample) {
			s.point.Topics[0].Settings = map[string]string{"a": strings.Repeat("a", maxLineBytes)}
		},
		"a stray offset": func(s *sample) { s.point.Offsets = []Offset{{Group: "g", Topic: "a", Partition: 1}} },
		"huge metadata":  func(s *sample) { copy(s.point.Metadata[len(s.point.Metadata)-4:], "\xff\xff\xff\xff") },
		"a damaged batch": func(s *sample) {
			b := batchAt(2)
			b[len(b)-2]++
			s.extend(b)
		},
		"an offset that overflows": func(s *sample) {
			c, b := s.chain(), record.NewPlaceholder(2, 1, 0)
			forged := &remotelog.Trailer{Folder: c.Folder, Start: 2, Gaps: true}
			forged.Name, forged.Base, forged.End = "9"+c.Head.Name[1:], 2, 4
			wrong := record.NewPlaceholder(math.MaxInt64, 1, 0)
			must.NoError(t, remotelog.Upload(t.Context(), s.store, forged, func(from int64) ([]byte, error) {
				if from == 2 {
					return b, nil
				}
				forged.Blocks[0].CRC = crc32.Checksum(wrong, crc32.MakeTable(crc32.Castagnoli))
				return nil, nil
			}))
			content := s.content(s.store.Objects(c.Folder + "9")[0])
			copy(content, wrong)
			must.NoError(t, s.put(t.Context(), c.Folder+forged.Name, content))
			c.Head, c.Start, c.End = forged.Ref, 2, 4
		},
		"too many placeholders": func(s *sample) {
			s.point.Topics[0].Partitions = slices.Repeat([]Partition{{Start: maxOffset, End: maxOffset}}, 9)
		},
		"a catalog that leads outside": func(s *sample) {
			c := s.chain()
			forged := &remotelog.Trailer{Folder: c.Folder, Gaps: true, Chunks: []remotelog.Entry{{Name: "../../../owner", End: 1}}}
			forged.Name, forged.Base, forged.End = "9"+c.Head.Name[1:], 1, 2
			must.NoError(t, remotelog.Upload(t.Context(), s.store, forged, func(int64) ([]byte, error) { return nil, nil }))
			c.Head = forged.Ref
		},
	} {
		s := newSample(t, "one")
		forge(s)
		var content bytes.Buffer
		must.NoError(t, s.point.encode(&content))
		must.NoError(t, s.put(t.Context(), pointFolder+s.point.ID+".point", content.Bytes()))
		if got := s.faults(); !strings.Contains(got, "is damaged") {
			t.Errorf("%s: got %q", name, got)
		}
	}
}

func TestLinksAndPipesAreRefused(t *testing.T) {
	for name, plant := range map[string]func(string) error{
		"chunks": func(at string) error { return os.Symlink(t.TempDir(), at) },
		"owner":  func(at string) error { return syscall.Mkfifo(at, 0o600) },
	} {
		dir := t.TempDir()
		must.NoError(t, plant(filepath.Join(dir, name)))
		if _, err := Open(t.Context(), objectstore.Dir(dir)); !errors.Is(err, ErrForeign) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestStrayLinksAreIgnored(t *testing.T) {
	dir := t.TempDir()
	must.NoError(t, os.Symlink("points", filepath.Join(dir, "latest")), os.WriteFile(filepath.Join(dir, ".DS_Store"), nil, 0o600))
	at, err := Open(t.Context(), objectstore.Dir(dir))
	must.NoError(t, err, at.Claim(t.Context(), "cluster", "one"))
}

func FuzzPointLines(f *testing.F) {
	f.Add(`{"point":{}}` + "\n" + `{"topic":{"name":"a","id":"` + strings.Repeat("a", 32) + `","replicas":1}}` + "\n" + `{"partition":{}}`)
	f.Fuzz(func(t *testing.T, lines string) {
		var content bytes.Buffer
		must.NoError(t, snapshotformat.Write(&content, snapshotformat.Header{Format: format}, func(w io.Writer) error {
			_, err := io.WriteString(w, lines)
			return err
		}))
		if p, err := decode(&content); err == nil {
			p.Summary("")
		}
	})
}

// dying is a store whose user is killed after some deletions.
type dying struct {
	objectstore.Store
	deletions int
}

func (d *dying) Delete(ctx context.Context, name string) error {
	if d.deletions--; d.deletions < 0 && !lockName.MatchString(name) {
		return context.Canceled
	}
	return d.Store.Delete(ctx, name)
}

func TestPruneCanBeKilledAtEveryStep(t *testing.T) {
	s := newSample(t, "one")
	for range pageChunks + 5 {
		s.extend(batchAt(s.chain().End))
	}
	s.chain().Start = 3 // inside a page of the catalog
	s.save()
	if out, err := s.prune(time.Now().Add(-time.Hour)); err != nil || len(out.Deleted) > 0 || out.Chunks != 1 { // no point has offset 2
		t.Fatalf("got %+v, %v", out, err)
	}
	for n, err := 0, context.Canceled; errors.Is(err, context.Canceled); n++ {
		s.Location.store = &dying{s.store, 1 + n%2}
		_, err = s.prune(time.Now().Add(time.Hour))
		if got := s.faults(); got != "" {
			t.Fatal(got)
		}
	}
	if points, chunks := s.store.Objects(pointFolder), s.store.Objects(chunkFolder); len(points) != 1 || len(chunks) != pageChunks+4 {
		t.Errorf("%v and %d chunks are left", points, len(chunks))
	}
}

func TestPruneKeepsAllIfTheNewestPointIsDamaged(t *testing.T) {
	for _, folder := range []string{pointFolder, chunkFolder} {
		s := newSample(t, "one")
		must.NoError(t, s.delete(t.Context(), s.store.Objects(folder)[1].Name))
		before := s.store.Objects("")
		if _, err := s.prune(time.Now().Add(time.Hour)); err == nil || !slices.Equal(s.store.Objects(""), before) {
			t.Errorf("%s: got %v, and %v", folder, err, s.store.Objects(""))
		}
	}
}

// unwritable is a store that can be made to refuse writes.
type unwritable struct {
	objectstore.Store
	refuses atomic.Bool
}

func (u *unwritable) Put(ctx context.Context, name string, body io.Reader) error {
	if u.refuses.Load() {
		return io.ErrClosedPipe
	}
	return u.Store.Put(ctx, name, body)
}

func TestLocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSample(t, "one")
		store := &unwritable{Store: s.store}
		holder, err := Open(t.Context(), store)
		must.NoError(t, err)
		rival := func() error {
			return s.Locked(t.Context(), func(error) {}, func(context.Context, *Lock) error { return nil })
		}
		err = holder.Locked(t.Context(), nil, func(ctx context.Context, lock *Lock) error {
			if rival() == nil || lock.Check() != nil {
				t.Error("a renewed lock has lapsed")
			}
			store.refuses.Store(true)
			if err := rival(); err != nil || ctx.Err() == nil {
				t.Errorf("the rival got %v, and the holder %v", err, ctx.Err())
			}
			store.refuses.Store(false)
			return holder.Save(t.Context(), lock, s.point)
		})
		if !errors.Is(err, ErrLockLapsed) {
			t.Errorf("got %v", err)
		}
	})
}

func TestPruneKeepsTheStateBeforeAPause(t *testing.T) {
	s := newSample(t, "one")
	s.point.Time = time.Now().Add(10 * time.Hour)
	s.save()
	if out, err := s.prune(time.Now().Add(5 * time.Hour)); err != nil || len(out.Deleted) != 1 || len(out.Points) != 2 {
		t.Errorf("got %+v, %v", out, err)
	}
}

func TestVerifyDuringAPrune(t *testing.T) {
	s := newSample(t, "one")
	s.chain().Start = s.chain().End
	s.save()
	prune := sync.OnceFunc(func() { s.prune(time.Now().Add(time.Hour)) })
	if got, err := s.Verify(t.Context(), func(int) { prune() }); err != nil || len(got.Faults) > 0 || len(got.Points) != 1 {
		t.Errorf("got %+v, %v", got, err)
	}
}
