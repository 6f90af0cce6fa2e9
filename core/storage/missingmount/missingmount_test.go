package missingmount

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/quorate/quorate/test/must"
)

func TestNothingBeginsUnderAMissingDisk(t *testing.T) {
	root := fstest.MapFS{
		"proc/self/mounts":              {Data: []byte("/dev/a / ext4 rw\n/dev/b /srv ext4 rw\n/dev/c /mnt/usb ext4 rw\n")},
		"etc/fstab":                     {Data: []byte("/dev/b /srv ext4\nnas:/x\t/srv/safe/ nfs nofail\n#/dev/d /old ext4\n/dev/e /my\\040disk ext4\n/dev/f none swap\n\n")},
		"etc/systemd/system/pool.mount": {Data: []byte("[Mount]\nWhat=/dev/g\nWhere = /pool\n")},
		"etc/systemd/system/srv.mount":  {Data: []byte("[Mount]\nWhere=/srv\n")},
		"mnt/local":                     {Mode: fs.ModeDir},
	}
	for dir, want := range map[string]string{
		"/srv/safe":      "/srv/safe is in /etc/fstab",
		"/srv/safe/prod": "/srv/safe is in /etc/fstab",
		"/my disk/prod":  "/my disk is in /etc/fstab",
		"/mnt/safe/prod": "on the root file system",
		"/media/me/prod": "on the root file system",
		"/pool/prod":     "/pool is in /etc/systemd/system/pool.mount",
		"/srv/safer":     "<nil>",
		"/old/prod":      "<nil>",
		"/mnt/usb/prod":  "<nil>",
		"/mnt/local":     "<nil>",
		"/":              "<nil>",
	} {
		if got := fmt.Sprint(Read(root).CheckNew(dir)); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", dir, got, want)
		}
	}
	must.NoError(t, Read(fstest.MapFS{}).CheckNew("/mnt/safe/prod"))
}

func TestALinkDoesNotHideTheMountPoint(t *testing.T) {
	disk, link := resolved(t.TempDir()), filepath.Join(t.TempDir(), "safe")
	must.NoError(t, os.Symlink(disk, link))
	if got := resolved(link + "/prod"); got != disk+"/prod" {
		t.Errorf("got %s, want a path in %s", got, disk)
	}
}

func TestALinkInFstabDoesNotHideTheDisk(t *testing.T) {
	disk, link := resolved(t.TempDir()), filepath.Join(t.TempDir(), "safe")
	must.NoError(t, os.Symlink(disk, link))
	for mounts, want := range map[string]string{"": disk + " is in /etc/fstab", "/dev/b " + disk + " ext4 rw": "<nil>"} {
		root := fstest.MapFS{"proc/self/mounts": {Data: []byte("/dev/a / ext4 rw\n" + mounts)}, "etc/fstab": {Data: []byte("/dev/b " + link + " ext4\n")}}
		if got := fmt.Sprint(Read(root).Check(link + "/prod")); !strings.Contains(got, want) {
			t.Errorf("with %q mounted: got %s, want %s", mounts, got, want)
		}
	}
}
