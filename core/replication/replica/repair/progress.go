package repair

import (
	"encoding/json"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/protocol/adminrpc"
)

// progressFile holds a progress as JSON. It only says what to read, so it needs no checksum and may be lost.
const progressFile = "scrub-progress"

type progress struct {
	position
	Damage []place `json:"damage,omitempty"` // read first after a restart
}

type position struct {
	Began     time.Time `json:"began"`     // the latest pass, or the wait for the first
	Completed int64     `json:"completed"` // in Unix seconds
	Passing   bool      `json:"passing"`
	Next      place     `json:"next"`
}

type place struct {
	ID     ID    `json:"replica"`
	Offset int64 `json:"offset"`
}

func (s *scrubber) load() {
	b, err := disk.ReadFile(s.cfg.FS, filepath.Join(s.cfg.DataDir, progressFile))
	if err == nil {
		err = json.Unmarshal(b, &s.saved)
	}
	s.now, s.savedAt = s.saved, time.Now()
	switch {
	case errors.Is(err, fs.ErrNotExist):
		s.now.Began = time.Now()
	case err != nil:
		s.log.Warn("cannot read the scrubber's progress; starting a new pass", "file", progressFile, "error", err)
		s.now = progress{}
	}
	s.metrics.passed.Set(float64(s.now.Completed))
}

// saveIfDue writes a change of the damage at once, and a new position from time to time.
func (s *scrubber) saveIfDue(stopping bool) {
	s.now.Damage = nil
	for _, own := range s.repairer.damaged() {
		for _, d := range own.Log.Damage() {
			if len(s.now.Damage) < adminrpc.MaxRanges {
				s.now.Damage = append(s.now.Damage, place{own.ID, d.From})
			}
		}
	}
	due := time.Since(s.savedAt) >= saveInterval || stopping && s.now.Next != place{}
	if slices.Equal(s.now.Damage, s.saved.Damage) && (!due || s.now.position == s.saved.position) || !s.broker.MayStore() {
		return
	}
	b, err := json.Marshal(s.now)
	if err == nil {
		err = disk.ReplaceFile(s.cfg.FS, filepath.Join(s.cfg.DataDir, progressFile), b)
	}
	s.saved, s.savedAt = s.now, time.Now()
	if err != nil {
		s.log.Warn("cannot save the scrubber's progress", "file", progressFile, "error", err)
	}
}
