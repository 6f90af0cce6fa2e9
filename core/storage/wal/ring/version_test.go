package ring

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"log/slog"
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/test/must"
)

// TestNewerFramesAreRefused continues the log in a newer format version at each position where a round can start.
// Mistaking such a frame for the end of the log would lose acknowledged records.
func TestNewerFramesAreRefused(t *testing.T) {
	for name, newer := range map[string]int{ // the first round in the newer version
		"whole run":           0,
		"within a file":       1,
		"with the next file":  3, // smallConfig has three blocks in a file
		"the last round only": 5,
	} {
		for _, unsafe := range []bool{false, true} {
			t.Run(name, func(t *testing.T) {
				fsys := disktest.New()
				r, _ := begin(t, fsys, smallConfig())
				for n := range 6 {
					mustCommit(t, r, frameOf(n, 10))
					if n >= newer {
						setVersion(t, r.current, r.pos-blockSize, inPlaceVersion+1)
					}
				}
				must.NoError(t, r.Close())
				wantVersionError(t, fsys, unsafe)
			})
		}
	}
}

// TestCheckpointedNewerFramesAreIgnored starts on a log that a later version stopped cleanly.
func TestCheckpointedNewerFramesAreIgnored(t *testing.T) {
	fsys := disktest.New()
	r, _ := begin(t, fsys, smallConfig())
	for n := range 6 {
		mustCommit(t, r, frameOf(n, 10))
		setVersion(t, r.current, r.pos-blockSize, inPlaceVersion+1)
	}
	must.NoError(t, r.Checkpoint(r.Current(), nil))
	must.NoError(t, r.Close())

	r, got := begin(t, fsys, smallConfig())
	wantFrames(t, got, nil)
	mustCommit(t, r, frameOf(7, 10))
	must.NoError(t, r.Close())
	_, got = begin(t, fsys, smallConfig())
	wantFrames(t, got, []Frame{frameOf(7, 10)})
}

func TestNewerCheckpointIsRefused(t *testing.T) {
	fsys := disktest.New()
	r, _ := begin(t, fsys, smallConfig())
	must.NoError(t, r.Close())
	name := filepath.Join(testDir, checkpointName)
	b, err := disk.ReadFile(fsys, name)
	must.NoError(t, err)
	b = append(b[:len(b)-4], "what the later version adds"...)
	binary.BigEndian.PutUint32(b[4:], inPlaceVersion+1)
	must.NoError(t, disk.ReplaceFile(fsys, name, binary.BigEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))))
	wantVersionError(t, fsys, false)
	wantVersionError(t, fsys, true)
}

// setVersion changes the version of the frame at a position, and its CRC.
func setVersion(t *testing.T, f *file, at int64, v byte) {
	t.Helper()
	h := make([]byte, HeaderSize)
	must.NoError(t, f.read(h, at))
	h[versionAt] = v
	binary.BigEndian.PutUint32(h[crcAt:], crc32.Checksum(h[:crcAt], castagnoli))
	_, err := f.WriteAt(h, at)
	must.NoError(t, errors.Join(err, f.Sync()))
}

func wantVersionError(t *testing.T, fsys *disktest.FS, unsafe bool) {
	t.Helper()
	r, err := Open(fsys, testDir, smallConfig(), unsafe, slog.New(slog.DiscardHandler))
	if err == nil {
		err = r.Replay(unsafe, func(Frame) error { return nil })
	}
	refused, ok := errors.AsType[*disk.VersionError](err)
	if !ok || refused.Version != inPlaceVersion+1 {
		t.Errorf("unsafe %t: got %v, want a VersionError for version %d", unsafe, err, inPlaceVersion+1)
	}
}
