package datadir_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/test/must"
)

func TestLogOnAMountPointIsFoundBeforehand(t *testing.T) {
	id := datadir.Identity{ClusterID: "prod", NodeID: 1, Backend: "solo"}
	d, err := datadir.Open(t.TempDir(), id)
	must.NoError(t, err)
	must.NoError(t, d.Close())
	must.NoError(t, os.MkdirAll(filepath.Join(d.LogDir(), "log"), 0o700))
	must.NoError(t, d.CanSetAsideLogs())

	if err := unix.Mount(t.TempDir(), d.LogDir(), "", unix.MS_BIND, ""); err != nil {
		t.Skipf("SKIPPED, and so not tested: a mount point, which needs the right to mount: %v", err)
	}
	t.Cleanup(func() { must.NoError(t, unix.Unmount(d.LogDir(), 0)) })
	must.NoError(t, d.CanSetAsideLogs()) // an empty one stays
	must.NoError(t, os.Mkdir(filepath.Join(d.LogDir(), "log"), 0o700))
	_, _, recovery := datadir.OpenForRecovery(d.Path, id)
	for step, err := range map[string]error{"rejoin": d.CanSetAsideLogs(), "recovery": recovery} {
		if !strings.Contains(fmt.Sprint(err), "is a mount point") {
			t.Errorf("%s: got %v, want a refusal", step, err)
		}
	}
}
