package tempdir

import (
	"errors"
	"os"
	"path/filepath"
)

// Enter is New for a command that has one folder. It also points TMPDIR into the folder, so that the
// temporary files of this process and its children, such as plugins' sockets, are removed with it.
func Enter(prefix string) (*Folder, error) {
	f, err := New(prefix)
	if err != nil {
		return nil, err
	}
	temp, link := tempOf(f.Dir)
	if err := os.Mkdir(temp, 0o700); err != nil {
		return nil, errors.Join(err, f.Remove())
	}
	if os.Symlink(temp, link) != nil {
		link = temp // /tmp is not writable; the real path may be short enough
	}
	f.outerTemp = os.TempDir()
	if err := os.Setenv("TMPDIR", link); err != nil {
		return nil, errors.Join(err, f.Remove())
	}
	return f, nil
}

// tempOf returns a folder's TMPDIR and a link to it. The link is in /tmp, wherever the folder is,
// because the path of a socket is limited to about 100 bytes.
func tempOf(dir string) (temp, link string) {
	return filepath.Join(dir, "tmp"), filepath.Join("/tmp", filepath.Base(dir)+".tmp")
}

// removeLink removes the link that Enter made, if any.
func removeLink(dir string) error {
	temp, link := tempOf(dir)
	if target, err := os.Readlink(link); err == nil && target == temp {
		return os.Remove(link)
	}
	return nil
}
