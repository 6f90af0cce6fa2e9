package datadir

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/quorate/quorate/test/must"
)

const firstSegment = "/00000000000000000000.log"

// openTree creates files with mode 0664 in directories with mode 2775, as an earlier release has them under fsGroup.
func openTree(t *testing.T, files ...string) string {
	t.Helper()
	root := t.TempDir()
	for _, name := range files {
		must.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(root, name)), 0o700))
		must.NoError(t, os.WriteFile(filepath.Join(root, name), nil, 0o600))
	}
	must.NoError(t, filepath.WalkDir(root, func(path string, e fs.DirEntry, _ error) error {
		if e.IsDir() {
			return os.Chmod(path, fs.ModeSetgid|0o775)
		}
		return os.Chmod(path, 0o664)
	}))
	must.NoError(t, os.Chmod(filepath.Dir(root), 0o755))
	return root
}

// wantOpen expects exactly these entries below root to be open to others, and all to have kept the group's access.
func wantOpen(t *testing.T, root string, want ...string) {
	t.Helper()
	var got []string
	must.NoError(t, filepath.WalkDir(root, func(path string, e fs.DirEntry, _ error) error {
		info, err := e.Info()
		if err != nil || path == root || e.Type() == fs.ModeSymlink {
			return err
		}
		if isOpen(info) {
			got = append(got, strings.TrimPrefix(path, root+"/"))
		}
		if info.Mode()&0o060 != 0o060 || info.IsDir() && info.Mode()&fs.ModeSetgid == 0 {
			t.Errorf("%s has mode %v", path, info.Mode())
		}
		return nil
	}))
	if !slices.Equal(got, want) {
		t.Errorf("open to others: got %q, want %q", got, want)
	}
}

func TestMakePrivateClosesOnlyTheNodesFiles(t *testing.T) {
	root := openTree(t, "data/meta.properties", "data/t-0"+firstSegment, "data/t-0.0123456789abcdef-aside"+firstSegment,
		"data/consensus/mine/deep/log", "data/jdk-17/java", "data/notes", "disk/0000.ring", "disk/files.0123456789abcdef-aside/0000.ring",
		"moved/partition"+firstSegment, "moved/log/entries", "moved/wal/0000.ring", "moved/wal/theirs", "usr/lib")
	for link, target := range map[string]string{
		"data/t-1": "moved/partition", "data/consensus/other": "moved/log", "data/wal": "moved/wal",
		"data/tools": "usr", "data/consensus/mine/venv": "usr",
	} {
		must.NoError(t, os.Symlink(filepath.Join(root, target), filepath.Join(root, link)))
	}
	if exposed := (&Dir{Path: root + "/data"}).MakePrivate(root + "/disk"); len(exposed) > 0 {
		t.Errorf("got %v", exposed)
	}
	wantOpen(t, root, "data", "data/jdk-17", "data/jdk-17/java", "data/notes", "moved", "moved/wal", "moved/wal/theirs", "usr", "usr/lib")
}

func TestMakePrivateEntersNoPartitionUnlessSomethingWasOpen(t *testing.T) {
	root := openTree(t, "data/t-0"+firstSegment, "data/replication-offset-checkpoint")
	d := &Dir{Path: root + "/data"}
	d.MakePrivate("")
	wantOpen(t, root)

	must.NoError(t, os.Chmod(d.Path+"/t-0"+firstSegment, 0o664))
	d.MakePrivate("")
	wantOpen(t, root, "data/t-0"+firstSegment)

	must.NoError(t, os.Chmod(d.Path+"/replication-offset-checkpoint", 0o664)) // as after a rollback
	d.MakePrivate("")
	wantOpen(t, root)
}

func TestMakePrivateLeavesASharedTemporaryDirectoryOpen(t *testing.T) {
	root := openTree(t, "tmp/0000.ring")
	must.NoError(t, os.Chmod(root+"/tmp", fs.ModeSticky|fs.ModeSetgid|0o777))
	(&Dir{Path: root + "/data"}).MakePrivate(root + "/tmp")
	wantOpen(t, root, "tmp")
}

func TestMakePrivateOnMountPointsOfAnotherUser(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root")
	}
	root := openTree(t, "data/t-0"+firstSegment, "data/consensus/mine/log", "data/lost+found/x")
	mounts := []string{root + "/data", root + "/data/consensus/mine"}
	for _, dir := range mounts {
		must.NoError(t, os.Chown(dir, 987, -1))
	}
	s := modeSweep{chmod: func(path string, mode fs.FileMode) error {
		if slices.Contains(mounts, path) {
			return syscall.EPERM
		}
		return os.Chmod(path, mode)
	}}
	if exposed := s.run(root+"/data", ""); len(exposed) > 0 {
		t.Errorf("got %v", exposed)
	}
	wantOpen(t, root, "data", "data/consensus/mine", "data/lost+found", "data/lost+found/x")
}

func TestMakePrivateReportsAFileSystemWithoutModes(t *testing.T) {
	for name, result := range map[string]error{"refused": syscall.ENOTSUP, "ignored": nil} {
		t.Run(name, func(t *testing.T) {
			root := openTree(t, "data/t-0"+firstSegment, "data/t-1"+firstSegment)
			if !isReachable(root) {
				t.Skip("the temporary directory is private")
			}
			run := func() []Exposure {
				s := modeSweep{chmod: func(path string, _ fs.FileMode) error {
					if strings.HasSuffix(path, firstSegment) {
						t.Errorf("tried %s, although its directory could not be changed", path)
					}
					return result
				}}
				return s.run(root+"/data", "")
			}
			exposed := run()
			if len(exposed) != 1 || exposed[0].Path != root+"/data/t-0" {
				t.Fatalf("got %v", exposed)
			}
			command, _, _ := strings.Cut(strings.TrimPrefix(exposed[0].Remedy(), "run "), " as its owner")
			must.NoError(t, exec.CommandContext(t.Context(), "sh", "-c", command).Run())
			if exposed = run(); len(exposed) > 0 {
				t.Errorf("after %s: got %v", command, exposed)
			}
		})
	}
}
