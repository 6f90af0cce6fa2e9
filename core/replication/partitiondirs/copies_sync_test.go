package partitiondirs

import (
	"testing"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/test/must"
)

func TestSyncCopiesLeavesNothingInThePageCache(t *testing.T) {
	fsys, segment := disktest.New(), logfile.Name("/data/orders-0", 0, logfile.LogSuffix)
	must.NoError(t, disk.WriteFile(fsys, segment, []byte("records"), false))
	must.NoError(t, SyncCopies(fsys, "/data", []Copy{{Dir: "orders-0"}}))
	if blocks := fsys.Unsynced(512)[segment]; len(blocks) > 0 {
		t.Errorf("blocks %v are not synced", blocks)
	}
}
