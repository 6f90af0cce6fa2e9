package ring

import (
	"log/slog"
	"math"
	"testing"
	"testing/cryptotest"

	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
)

// TestClientsCannotForgeFrames embeds barriers in a client's record, which remains on disk after the next run's first
// round. The client knows every LSN and roughly how often the node has started. The forged frames must neither be
// replayed nor count as evidence that the data before them is corrupt.
func TestClientsCannotForgeFrames(t *testing.T) {
	end, _ := crashAfterRecord(t, nil)
	next := []place{{sequence: 2<<32 | 1, lsn: end, durable: end}}
	var later []place
	for run := range uint64(100) {
		later = append(later, place{sequence: run<<32 | math.MaxUint32, lsn: end + 1, durable: end + 1})
	}
	for name, forged := range map[string][]place{"as the next frame": next, "as a proof": later} {
		if _, err := crashAfterRecord(t, forged); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// crashAfterRecord commits a record that has a barrier for each place at a block boundary. It then restarts, commits a
// frame over the first block and expects only that frame to be replayed. It returns the resulting end of the log.
func crashAfterRecord(t *testing.T, forged []place) (end uint64, err error) {
	t.Helper()
	cryptotest.SetGlobalRandom(t, 1)
	fsys, cfg := disktest.New(), Config{SegmentBytes: 128 * blockSize, SizeBytes: 256 * blockSize}
	r, _ := begin(t, fsys, cfg)
	value := make([]byte, 120*blockSize)
	before := HeaderSize + len(batchWith(value)) - len(value) - 1 // a record ends with its header count
	for i, p := range forged {
		h := value[(i+1)*blockSize-before:][:HeaderSize]
		encodeFrame(h, &Frame{Type: Barrier}, 0)
		seal(h, p)
	}
	mustCommit(t, r, Frame{Type: Batches, Payload: batchWith(value)})
	must.NoError(t, r.Close())

	r, _ = begin(t, fsys, cfg)
	mustCommit(t, r, frameOf(1, 10))
	must.NoError(t, r.Close())

	r, err = Open(fsys, testDir, cfg, false, slog.New(slog.DiscardHandler))
	must.NoError(t, err)
	frames := 0
	err = r.Replay(false, func(f Frame) error {
		frames++
		if !same(f, frameOf(1, 10)) {
			t.Errorf("frame %d was forged by the client: %+v", frames, f)
		}
		return nil
	})
	return r.lsn, err
}

func batchWith(value []byte) []byte {
	b := record.NewBuilder()
	b.Add(0, nil, value)
	return b.Bytes()
}
