package stalediskguard

import (
	"errors"
	"os"
	"reflect"
	"testing"

	"github.com/google/uuid"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/wal"
	"github.com/quorate/quorate/test/must"
)

func TestFileSurvivesAFlippedBit(t *testing.T) {
	want := &state{Version: fileVersion, Node: 1, Directory: uuid.New(), origin: origin{"f-1", "f-1"}, Peers: map[int32]dirState{2: helloOf(2).dirState}}
	content, err := encode(want)
	if err != nil {
		t.Fatal(err)
	}
	for bit := range 8 * len(content) {
		content[bit/8] ^= 1 << (bit % 8)
		if got, err := decode("identity", content); !reflect.DeepEqual(got, want) {
			t.Fatalf("bit %d: got %+v, %v", bit, got, err)
		}
		content[bit/8] ^= 1 << (bit % 8)
	}
	for size := range len(content)/2 - 1 {
		if _, err := decode("identity", content[:size]); !errors.Is(err, errDamaged) {
			t.Fatalf("%d bytes: got %v, want damage", size, err)
		}
	}
}

func TestFileOfANewerVersion(t *testing.T) {
	content, _ := encode(&state{Version: fileVersion + 1})
	_, err := decode("identity", content)
	if _, newer := errors.AsType[*wal.VersionError](err); !newer {
		t.Errorf("got %v, want a version error", err)
	}
}

func TestFileSurvivesTheLossOfOneCopy(t *testing.T) {
	garble := func(path string) error { return os.WriteFile(path, []byte("garbage"), 0o600) }
	for name, lose := range map[string]func(string) error{"removed": os.Remove, "garbled": garble} {
		for _, suffix := range []string{"", spareSuffix} {
			dir := t.TempDir()
			f, err := openFile(disk.OS{}, dir)
			f.update(func(s *state) { s.Directory, s.History = uuid.New(), s.History.started("a", 0) })
			if err := errors.Join(err, f.save(t.Context()), lose(f.path+suffix)); err != nil {
				t.Fatal(err)
			}
			if again, err := openFile(disk.OS{}, dir); err != nil || !reflect.DeepEqual(again.get(), f.get()) {
				t.Errorf("identity%s is %s: got %+v, %v", suffix, name, again.get(), err)
			}
		}
	}
}

func TestLastMembers(t *testing.T) {
	dir := t.TempDir()
	f, err := openFile(disk.OS{}, dir)
	f.update(func(s *state) { *s = state{Node: 1, Replica: 1, Directory: uuid.New(), Members: threeVoters} })
	must.NoError(t, err, f.save(t.Context()))
	if nodes, err := LastMembers(dir); len(nodes) != 3 {
		t.Errorf("got the members %v, %v", nodes, err)
	}
}
