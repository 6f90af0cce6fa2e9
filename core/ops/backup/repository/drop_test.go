package repository

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/ops/snapshotformat"
	"github.com/quorate/quorate/test/must"
)

// hourly adds points an hour apart, each with only a chunk of its own.
func (s *sample) hourly(points int) {
	for range points {
		time.Sleep(time.Hour)
		s.chain().Start = s.chain().End
		s.extend(batchAt(s.chain().End))
		time.Sleep(time.Second)
		s.point.Time = time.Now()
		s.save()
	}
}

func (s *sample) replace(folder string, n int, content []byte) {
	must.NoError(s.t, s.put(s.t.Context(), s.store.Objects(folder)[n].Name, content))
}

func (s *sample) drop(numbers string) (dropped string, err error) {
	entries, err := s.Entries(s.t.Context())
	must.NoError(s.t, err)
	var ids []string
	for _, n := range numbers {
		ids = append(ids, entries[n-'1'].ID)
	}
	found, err := s.FindDamaged(s.t.Context(), ids, func(int) {})
	if err == nil {
		err = s.LockedToDelete(s.t.Context(), nil, func(ctx context.Context, lock *Lock) error { return s.Drop(ctx, lock, found) })
	}
	for _, e := range found {
		dropped += e.ID[7:8]
	}
	return dropped, err
}

func otherFormat(t *testing.T) []byte {
	var content bytes.Buffer
	must.NoError(t, snapshotformat.Write(&content, snapshotformat.Header{Format: "quorate.backup.v2"}, func(io.Writer) error { return nil }))
	return content.Bytes()
}

func TestDrop(t *testing.T) {
	flip := func(s *sample) {
		content := s.content(s.store.Objects(chunkFolder)[1])
		content[70]++
		s.replace(chunkFolder, 1, content)
	}
	for name, tt := range map[string]struct {
		damage            func(*sample)
		named, want, fail string
	}{
		"a truncated point": {damage: func(s *sample) { s.replace(pointFolder, 0, nil) }, named: "1", want: "1"},
		"a lost point":      {damage: func(s *sample) { s.delete(t.Context(), s.store.Objects(pointFolder)[1].Name) }, named: "2", want: "2"},
		"a flipped bit":     {damage: flip, named: "2", want: "2"},
		"all damaged ones":  {damage: flip, want: "2"},
		"none is damaged":   {damage: func(*sample) {}},
		"an intact one too": {damage: flip, named: "12", fail: "is intact"},
		"the last ones":     {damage: func(s *sample) { s.replace(chunkFolder, 0, nil) }, fail: "no readable point would be left"},
		"another format":    {damage: func(s *sample) { s.replace(pointFolder, 0, otherFormat(t)) }, named: "1", fail: "another format"},
	} {
		s := newSample(t, "one")
		tt.damage(s)
		before := len(s.store.Objects(""))
		got, err := s.drop(tt.named)
		switch {
		case tt.fail != "":
			if !strings.Contains(fmt.Sprint(err), tt.fail) || len(s.store.Objects("")) != before {
				t.Errorf("%s: got %v, and %v", name, err, s.store.Objects(""))
			}
		case err != nil || got != tt.want || s.faults() != "":
			t.Errorf("%s: dropped %q, with the error %v and the faults %q", name, got, err, s.faults())
		}
	}
}

// Points 1 and 2 share two chunks, and points 3 to 6 have one each. Points 1 to 3 expire.
func TestPruneSparesOnlyWhatAnUnreadablePointMayNeed(t *testing.T) {
	for name, tt := range map[string]struct {
		content []byte // of point 5
		chunks  int64
	}{
		"damaged":        {nil, 3},
		"another format": {otherFormat(t), 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newSample(t, "one")
			s.hourly(4)
			intact, before := s.content(s.store.Objects(pointFolder)[4]), time.Now().Add(-90*time.Minute)
			s.replace(pointFolder, 4, tt.content)
			if out, err := s.prune(before); err != nil || len(out.Deleted) != 3 || out.Chunks != tt.chunks || out.Spared == 0 {
				t.Errorf("%s: got %+v, %v", name, out, err)
			}
			if s.replace(pointFolder, 1, intact); s.faults() != "" {
				t.Errorf("%s: after the repair: %s", name, s.faults())
			}
			s.replace(pointFolder, 1, nil)
			_, err := s.drop("2")
			if out, failed := s.prune(before); err != nil || failed != nil || out.Chunks != 4-tt.chunks || out.Spared > 0 {
				t.Errorf("%s: after the drop: %+v, %v, %v", name, out, err, failed)
			}
		})
	}
}
