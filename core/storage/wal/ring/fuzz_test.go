package ring

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"log/slog"
	"os"
	"slices"
	"testing"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/disk/disktest"
)

// ringFiles returns the contents of a ring's directory.
func ringFiles(t testing.TB, fsys disk.FS) map[string][]byte {
	t.Helper()
	names, err := fsys.ReadDir(testDir)
	if err != nil {
		t.Fatal(err)
	}
	files := map[string][]byte{}
	for _, name := range names {
		b, err := disk.ReadFile(fsys, testDir+"/"+name)
		if err != nil {
			t.Fatal(err)
		}
		files[name] = b
	}
	return files
}

// written returns a ring with several rounds across several files, and its frames. rounds[i] is the number of frames in
// the first i+1 rounds.
func written(t testing.TB) (files map[string][]byte, frames []Frame, rounds []int) {
	t.Helper()
	fsys := disktest.New()
	r, err := Open(fsys, testDir, smallConfig(), false, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(r.Replay(false, func(Frame) error { return nil }), r.Begin([]byte("state"))); err != nil {
		t.Fatal(err)
	}
	for i := range 14 {
		round := []Frame{frameOf(2*i, 100*i), frameOf(2*i+1, 50)}
		if err := commit(r, round...); err != nil {
			t.Fatal(err)
		}
		frames = append(frames, round...)
		rounds = append(rounds, len(frames))
	}
	return ringFiles(t, fsys), frames, rounds
}

// put writes files and opens them as a ring.
func put(t testing.TB, files map[string][]byte, unsafe bool) (*disktest.FS, *Ring, error) {
	t.Helper()
	fsys := disktest.New()
	if err := fsys.MkdirAll(testDir); err != nil {
		t.Fatal(err)
	}
	for name, b := range files {
		if err := disk.WriteFile(fsys, testDir+"/"+name, b, true); err != nil {
			t.Fatal(err)
		}
	}
	r, err := Open(fsys, testDir, smallConfig(), unsafe, slog.New(slog.DiscardHandler))
	return fsys, r, err
}

// FuzzDamage corrupts bytes in a ring with committed rounds. Replay must return a prefix of the frames. A single change
// may silently drop only the last round, because a torn write looks the same.
func FuzzDamage(f *testing.F) {
	files, frames, rounds := written(f)
	names := make([]string, 0, len(files))
	for name := range files {
		names = append(names, name)
	}
	slices.Sort(names)
	f.Add([]byte{0, 0, 0, 20, 1})
	f.Add([]byte{0, 0, 16, 4, 255, 1, 0, 0, 1, 7})
	f.Fuzz(func(t *testing.T, flips []byte) {
		changed := map[string][]byte{}
		for name, b := range files {
			changed[name] = slices.Clone(b)
		}
		for flip := range slices.Chunk(flips, 5) { // file, position, change
			if len(flip) < 5 {
				break
			}
			b := changed[names[int(flip[0])%len(names)]]
			at := int(flip[1])<<16 | int(flip[2])<<8 | int(flip[3])
			b[at%len(b)] ^= flip[4]
		}
		_, r, err := put(t, changed, false)
		var damage *DamageError
		if errors.As(err, &damage) {
			return
		}
		if err != nil {
			t.Fatal(err)
		}
		n := 0
		err = r.Replay(false, func(got Frame) error {
			if n >= len(frames) || !same(got, frames[n]) {
				t.Fatalf("frame %d is not what was committed", n)
			}
			n++
			return nil
		})
		if errors.As(err, &damage) {
			if damage.File == "" || damage.Offset < 0 || damage.Reason == "" {
				t.Fatalf("damage without a location: %+v", damage)
			}
			return
		}
		if _, newer := errors.AsType[*disk.VersionError](err); newer && len(flips)/5 > 1 {
			return // a last frame with a changed version and a second change looks like a newer format
		}
		if err != nil {
			t.Fatal(err)
		}
		// Only the next round proves that a round was durable, so each change may drop one round.
		missing := max(1, len(flips)/5)
		if missing < len(rounds) && n < rounds[len(rounds)-1-missing] {
			t.Fatalf("%d of %d frames, and no error", n, len(frames))
		}
	})
}

// FuzzRing opens a ring with arbitrary packed files. With sealed, header CRCs are fixed first so that the input reaches
// the code behind them. The ring must either be rejected, or replay the same frames twice and then keep new commits.
func FuzzRing(f *testing.F) {
	files, _, _ := written(f)
	f.Add(files[checkpointName], packed(files["0000.ring"]), packed(files["0001.ring"]), true)
	f.Add(files[checkpointName], packed(files["0000.ring"][:blockSize]), []byte{}, false)
	f.Add([]byte("QWCP"), []byte{}, []byte{}, false)
	f.Fuzz(func(t *testing.T, check, first, second []byte, sealed bool) {
		check, first, second = slices.Clone(check), unpacked(first), unpacked(second)
		if sealed {
			if body := len(check) - 4; body > 0 {
				binary.BigEndian.PutUint32(check[body:], crc32.Checksum(check[:body], castagnoli))
			}
			reseal(first)
			reseal(second)
		}
		if laterWithin(check, first) || laterWithin(check, second) {
			return
		}
		fsys, r, err := put(t, map[string][]byte{checkpointName: check, "0000.ring": first, "0001.ring": second}, false)
		if err != nil {
			wantDamage(t, err)
			return
		}
		var got []Frame
		if err := r.Replay(false, func(f Frame) error {
			f.Payload = slices.Clone(f.Payload)
			got = append(got, f)
			return nil
		}); err != nil {
			wantDamage(t, err)
			return
		}
		again := 0
		if err := r.Replay(false, func(f Frame) error {
			if again >= len(got) || !same(f, got[again]) {
				t.Fatalf("frame %d differs when read again", again)
			}
			again++
			return nil
		}); err != nil || again != len(got) {
			t.Fatalf("%d frames when read again, want %d: %v", again, len(got), err)
		}
		if err := r.Begin([]byte("new")); err != nil {
			wantDamage(t, err)
			return
		}
		want := frameOf(7, 100)
		if err := errors.Join(commit(r, want), commit(r, want)); err != nil {
			t.Fatal(err)
		}
		if r, err = Open(fsys, testDir, smallConfig(), false, slog.New(slog.DiscardHandler)); err != nil {
			t.Fatal(err)
		}
		n := 0
		if err := r.Replay(false, func(f Frame) error {
			if !same(f, want) {
				t.Fatalf("frame %d is not what was committed", n)
			}
			n++
			return nil
		}); err != nil || n != 2 {
			t.Fatalf("got %d frames, want 2: %v", n, err)
		}
	})
}

func wantDamage(t *testing.T, err error) {
	t.Helper()
	_, damaged := errors.AsType[*DamageError](err)
	_, newer := errors.AsType[*disk.VersionError](err)
	if !damaged && !newer && !errors.Is(err, os.ErrNotExist) {
		t.Fatalf("neither damage nor another version: %v", err)
	}
}

// laterWithin reports whether a file has a frame from a run later than the checkpoint, but does not start with one.
// Each run writes its files from the start, so this takes both a stale checkpoint and a corrupt first block. Detecting
// it would require reading the whole ring at every start.
func laterWithin(check, b []byte) bool {
	c, ok := decodeCheckpoint(check)
	later := func(at int) bool {
		if !ok || at+HeaderSize > len(b) {
			return false
		}
		d, is := decodeHeader(b[at:])
		body := at + HeaderSize + d.length
		return is && runOf(d.sequence) > runOf(c.sequence) && body <= len(b) && d.valid(b[at:at+HeaderSize], b[at+HeaderSize:body])
	}
	if later(0) {
		return false
	}
	for at := blockSize; at < len(b); at += blockSize {
		if later(at) {
			return true
		}
	}
	return false
}

// packed encodes each run of zeros as one zero and a count of the rest. A ring is mostly padding, so raw files would be
// slow to mutate and too large to keep as inputs.
func packed(b []byte) (out []byte) {
	for len(b) > 0 {
		out = append(out, b[0])
		if b[0] != 0 {
			b = b[1:]
			continue
		}
		rest := bytes.TrimLeft(b, "\x00")
		out = binary.AppendUvarint(out, uint64(len(b)-len(rest)-1))
		b = rest
	}
	return out
}

// unpacked reverses packed, up to 64 KiB.
func unpacked(b []byte) []byte {
	const most = 64 << 10
	var out []byte
	for len(b) > 0 && len(out) < most {
		out = append(out, b[0])
		b = b[1:]
		if out[len(out)-1] != 0 {
			continue
		}
		more, n := binary.Uvarint(b)
		out = append(out, make([]byte, min(more, most))...)
		b = b[max(n, 0):]
	}
	return out[:min(len(out), most)]
}

// reseal fixes the CRCs of consecutive headers from the start of the file.
func reseal(b []byte) {
	for len(b) >= HeaderSize {
		d, ok := decodeHeader(b)
		if !ok || d.length > len(b)-HeaderSize {
			return
		}
		crc, _ := payloadCRC(d.frame.Type, b[HeaderSize:HeaderSize+d.length])
		binary.BigEndian.PutUint32(b[crcAt:], crc32.Update(crc, castagnoli, b[:crcAt]))
		b = b[HeaderSize+d.length:]
	}
}
