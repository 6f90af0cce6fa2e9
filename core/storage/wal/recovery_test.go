package wal

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"testing"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/wal/ring"
)

// restart opens a new committer as after a crash, and returns it with the offsets that it replayed.
func (m *member) restart(logs flatLogs) (c *Committer, offsets []int64) {
	m.fsys.Kill()
	c, err := OpenCommitter(m.c.cfg, logs, m.c.log, WithCommitFS(m.fsys), WithManualSteps())
	check(m.t, err)
	for base := int64(0); base <= 20; base += 10 {
		data, err := disk.ReadFile(m.fsys, logs.Segment("/data", base))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		check(m.t, err)
		for n := range int64(len(data)) / batchSize {
			if bytes.HasPrefix(data[n*batchSize:], batchAt(base+n)) {
				offsets = append(offsets, base+n)
			}
		}
	}
	return c, offsets
}

func TestReplaySkipsOnlyObsoleteFrames(t *testing.T) {
	for _, tt := range []struct {
		name  string
		then  func(*member) error
		start int64
		want  string
	}{
		{name: "none", want: "[0 1 10 11 12 20]"},
		{name: "before the log's start", start: 10, want: "[10 11 12 20]"},
		{name: "before the recovery point", want: "[12 20]", then: func(m *member) error {
			m.SetPoint(Point{Segment: 10, Position: 2 * batchSize})
			return m.c.SavePoints()
		}},
		{name: "before a barrier", want: "[]", then: (*member).Barrier},
		{name: "below a floor after a checkpoint", want: "[]", then: func(m *member) error { return errors.Join(m.c.Checkpoint(), m.Floor(30)) }},
		{name: "below the highest floor", want: "[20]", then: func(m *member) error { return errors.Join(m.Floor(20), m.Floor(10)) }},
		{name: "before the last of equal floors", want: "[10 11 12 20]", then: func(m *member) error {
			err := m.Floor(10)
			m.commit(2)
			return errors.Join(err, m.Floor(10))
		}},
	} {
		withMember(t, func(t *testing.T, m *member) {
			m.commit(0, 1, 10, 11, 12, 20)
			if tt.then != nil {
				check(t, tt.then(m))
			}
			_, got := m.restart(flatLogs{tt.start})
			equal(t, tt.name, fmt.Sprint(got), tt.want)
		}, WithManualSteps())
	}
}

func TestRecoveredReportsTheEndOfTheReplay(t *testing.T) {
	withMember(t, func(t *testing.T, m *member) {
		m.commit(10, 11)
		c, _ := m.restart(flatLogs{})
		point, end := new(Participant).Join(c, Owner{}, "/data").Recovered()
		equal(t, "durable offset", point.Durable, 12)
		equal(t, "end", end, Place{10, 2 * batchSize})
	}, WithManualSteps())
}

func TestReplayDefersLogsBeyondOpenFiles(t *testing.T) {
	r := redo{maxOpen: 2, layout: flatLogs{}, logs: map[ring.Owner]*redoLog{}}
	for partition := range int32(3) {
		l, err := r.logOf(ring.Owner{Part: partition})
		check(t, err)
		equal(t, fmt.Sprint("deferred partition ", partition), l == nil && r.left, partition == 2)
	}
}

func TestAnotherCommitLogInTheSamePlaceSuggestsUnmounting(t *testing.T) {
	withMember(t, func(t *testing.T, m *member) {
		check(t, disk.ReplaceFile(m.fsys, "/data/wal/"+idFile, []byte("other\n")))
		_, err := OpenCommitter(m.c.cfg, flatLogs{}, m.c.log, WithCommitFS(m.fsys))
		if err == nil || !strings.Contains(err.Error(), "unmount") {
			t.Errorf("got %v", err)
		}
	}, WithManualSteps())
}
