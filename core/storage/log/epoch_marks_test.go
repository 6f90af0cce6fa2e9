package log

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
)

func TestReadEpochMarks(t *testing.T) {
	for name, lose := range map[string][]string{
		"closed":                        nil,
		"without indexes":               {"*" + logfile.IndexSuffix},
		"killed before the first flush": {logfile.CleanFile, logfile.CheckpointFile, logfile.EpochsFile},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			l := open(t, dir, smallConfig())
			var want []EpochMark
			for epoch := range int32(maxEpochMarks + 8) {
				start := l.End()
				mustAppend(t, l, epoch, batchOf(1+int(epoch), "r", 1))
				mustAppend(t, l, epoch, batchOf(1, "s", 1))
				first, err := l.Read(start, start+1, 1, true)
				must.NoError(t, err)
				want = append(want, EpochMark{Epoch: epoch, Start: start, First: Fingerprint(record.Batch(first).CRC())})
			}
			must.NoError(t, l.StartEpoch(99), l.Close())
			for _, pattern := range lose {
				files, err := filepath.Glob(filepath.Join(dir, pattern))
				must.NoError(t, err)
				for _, file := range files {
					must.NoError(t, os.Remove(file))
				}
			}
			extent, err := ReadExtent(disk.OS{}, dir)
			must.NoError(t, err)
			got, err := ReadEpochMarks(disk.OS{}, dir, extent)
			if want = want[8:]; err != nil || !slices.Equal(got, want) {
				t.Errorf("got %v, %v; want %v", got, err, want)
			}
		})
	}
}

func TestARewrittenBatchHasNoFingerprint(t *testing.T) {
	whole := FingerprintOf(batchOf(3, "r", 1))
	if other := FingerprintOf(batchOf(3, "s", 1)); !whole.Differs(other) {
		t.Errorf("two batches have the fingerprints %d and %d", whole, other)
	}
	if emptied := FingerprintOf(record.NewPlaceholder(0, 2, 0)); whole.Differs(emptied) {
		t.Errorf("a placeholder has the fingerprint %d", emptied)
	}
}

func TestSamplesNeedTheEpochAndAnyOffsetOfABatch(t *testing.T) {
	dir := t.TempDir()
	l := open(t, dir, smallConfig())
	var prints []Fingerprint
	for epoch := range int32(3) {
		start := mustAppend(t, l, epoch, batchOf(3+int(epoch), "r", 1)).First
		b, err := l.Read(start, start+1, 1, true)
		must.NoError(t, err)
		prints = append(prints, FingerprintOf(b))
	}
	must.NoError(t, l.Close())
	want := []Sample{
		{Epoch: 0, Offset: 0, Fingerprint: prints[0]},
		{Epoch: 1, Offset: 4, Fingerprint: prints[1]},
		{Epoch: 2, Offset: 11, Fingerprint: prints[2], Last: true, Residue: ResidueOf(batchOf(5, "r", 1))},
		{Epoch: 0, Offset: 4},
		{Epoch: 2, Offset: 12},
	}
	got := slices.Clone(want)
	for i := range got {
		got[i].Fingerprint, got[i].Residue = 0, 0
	}
	if err := ReadSamples(disk.OS{}, dir, got); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
}
