package metadatarecovery

import (
	"fmt"
	"path/filepath"

	"github.com/quorate/quorate/core/node/metadatarecovery/restoreplan"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log"
)

// surveyRetention adds to a survey what shows whether the file's settings would delete records.
func (r *restoration) surveyRetention(s *restoreplan.Survey) error {
	if r.File == "" {
		return nil
	}
	s.Defaults, s.Oldest = restoreplan.RetentionDefaults(r.file.Static()), map[string]int64{}
	for _, c := range s.Copies {
		oldest, err := log.ReadOldestTime(disk.OS{}, filepath.Join(r.dir.Path, c.Dir), c.Start)
		if err != nil && c.Own && !r.AcceptExpiry {
			return fmt.Errorf("read the age of partition %s: %w; to continue without it, pass --accept-expiry", c.Name(), err)
		}
		if err == nil && oldest >= 0 {
			s.Oldest[c.Dir] = oldest
		}
	}
	return nil
}

// checkExpiry fails if the restored settings would delete records, unless the operator has accepted that.
func (f *Restore) checkExpiry(report *RestoreReport) error {
	if f.AcceptExpiry {
		return nil
	}
	return restoreplan.Refusal(report.Expiries)
}
