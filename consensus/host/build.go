package host

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/quorate/quorate/consensus/internal/child"
	"github.com/quorate/quorate/consensus/internal/execfailure"
)

// build is a plugin's file whose checksum has been verified. The zero value is a plugin without a checksum.
type build struct {
	file *os.File
	info os.FileInfo // from before the file was read
	link string      // see pin
}

// openBuild checks the file of an external plugin. The caller must close the result.
func (s Spec) openBuild() (*build, error) {
	if s.Name != External {
		return &build{}, nil
	}
	info, err := os.Stat(s.Path)
	key := cmp.Or(s.PathKey, s.Key+"/path")
	correct := ", or correct " + key
	switch {
	case errors.Is(err, os.ErrNotExist):
		if target, err := os.Readlink(s.Path); err == nil {
			return nil, s.incurable("install it there"+correct, "is a link to %s, which does not exist", target)
		}
		return nil, s.incurable("install it there"+correct, "does not exist")
	case err != nil:
		return nil, s.incurable("let this user reach it"+correct, "cannot be used (%v)", err)
	case !info.Mode().IsRegular():
		return nil, s.incurable("name the executable itself in "+key, "is not a file")
	case info.Mode().Perm()&0o111 == 0:
		return nil, s.incurable("run chmod +x on it"+correct, "is not an executable file")
	case s.SHA256 == "":
		return &build{}, nil
	}
	b := &build{info: info}
	b.file, err = os.Open(s.Path)
	if errors.Is(err, os.ErrPermission) {
		return nil, s.incurable("run chmod a+rx on it", "cannot be read by this user (id %d), so its checksum is unknown", os.Getuid())
	}
	if err != nil {
		return nil, fmt.Errorf("read the consensus plugin: %w", err)
	}
	if err := b.verify(s); err != nil {
		b.close()
		return nil, err
	}
	return b, nil
}

func (b *build) verify(s Spec) error {
	sum, err := sumOf(b.file)
	if err != nil {
		return fmt.Errorf("read the consensus plugin: %w", err)
	}
	if opened, err := b.file.Stat(); err != nil || !sameVersion(b.info, opened) {
		return s.beingWritten()
	}
	if !strings.EqualFold(sum, s.SHA256) {
		return s.incurable("install the right file, or correct the setting", "has the SHA-256 %s, but %s/sha256 says %s", sum, s.Key, s.SHA256)
	}
	return nil
}

// pin makes c run the very file that was verified, even if another one takes its path. It goes through a link in dir,
// from which the process gets its usual name. A script cannot be pinned, because it expects its own path in $0.
// Whatever is not pinned relies on unchanged.
func (b *build) pin(c *child.Command, dir string) {
	if b.file == nil || runtime.GOOS != "linux" || !execfailure.IsELF(b.file) {
		return
	}
	link := filepath.Join(dir, filepath.Base(c.Path))
	if os.Symlink(fmt.Sprint(pinPrefix, 3+len(c.Files)), link) == nil { // a node must be able to start on a full disk
		b.link, c.Path, c.Files = link, link, append(c.Files, b.file)
	}
}

// pinPrefix begins the target of pin's link.
const pinPrefix = "/proc/self/fd/"

// unchanged fails if the path no longer leads to the file as it was verified.
func (b *build) unchanged(s Spec) error {
	if b.file != nil && !sameVersion(b.info, versionOf(s.Path)) {
		return s.beingWritten()
	}
	return nil
}

func (b *build) close() {
	if b.link != "" {
		_ = os.Remove(b.link) // a leftover is removed at the next start
	}
	if b.file != nil {
		_ = b.file.Close() // read-only
	}
}

// versionOf returns nil if there is no file at path.
func versionOf(path string) os.FileInfo {
	info, _ := os.Stat(path)
	return info
}

func sameVersion(a, b os.FileInfo) bool {
	if a == nil || b == nil {
		return a == b
	}
	return os.SameFile(a, b) && a.Size() == b.Size() && a.Mode() == b.Mode() && a.ModTime().Equal(b.ModTime())
}
