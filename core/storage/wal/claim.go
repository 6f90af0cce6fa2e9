package wal

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"path/filepath"
	"strings"

	"github.com/quorate/quorate/consensus/sdk/durablefs"
	"github.com/quorate/quorate/core/storage/disk"
)

// A claim ties a commit log directory to one data directory. The commit log may be on a disk that is
// not mounted, or be configured for two nodes by mistake.
type claim struct {
	cfg  CommitConfig
	fsys disk.FS
	log  *slog.Logger

	lock     io.Closer // lock on the commit log's directory
	id       string    // ID of the commit log in that directory
	own      bool      // the data directory refers to that ID, so the frames belong to its logs
	replaces bool      // the data directory refers to some commit log
}

const (
	idFile        = "id"         // holds the ID, in the commit log's directory
	referenceFile = "commit-log" // holds the reference, in the data directory
)

// reference is a data directory's record of its commit log.
type reference struct {
	id    string
	clean bool   // it was closed cleanly, so it is not needed
	dir   string // its last location
}

// acquire locks the commit log's directory and checks that it holds the commit log that the data
// directory needs. Until that check passes, it writes only the lock, because the right disk may
// not be mounted.
func (c *claim) acquire() error {
	m, err := c.recall()
	if err != nil {
		return err
	}
	if m.clean || c.cfg.UnsafeTruncate {
		if err := c.fsys.MkdirAll(c.cfg.Dir); err != nil {
			return fmt.Errorf("create commit log directory: %w", err)
		}
	}
	c.lock, err = c.fsys.Lock(c.cfg.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		return c.lost(m)
	}
	if errors.Is(err, durablefs.ErrLocked) {
		return fmt.Errorf("commit log directory %s is in use by another quorate process: stop that process, or set kafka/wal.dir to another directory", c.cfg.Dir)
	}
	if err != nil {
		return fmt.Errorf("commit log directory %s cannot be locked: %w", c.cfg.Dir, err)
	}
	if c.id, err = readText(c.fsys, filepath.Join(c.cfg.Dir, idFile)); err != nil {
		return errors.Join(err, c.lock.Close())
	}
	c.replaces = m.id != ""
	c.own = c.replaces && c.id == m.id
	if c.own || m.clean {
		return nil
	}
	err = c.lost(m)
	if c.cfg.UnsafeTruncate {
		c.log.Error("continuing without the commit log as requested; acknowledged records may be lost", "error", err)
		return nil
	}
	return errors.Join(err, c.lock.Close())
}

func (c *claim) lost(m reference) error {
	if m.dir == c.cfg.Dir && c.id != "" {
		return fmt.Errorf("data directory %s was not stopped cleanly and needs its commit log, but %s holds a different commit log: if a disk has been mounted there since the node last ran, it hides the original; unmount the disk, start and stop the node cleanly once, then mount the disk again",
			c.cfg.DataDir, c.cfg.Dir)
	}
	return fmt.Errorf("data directory %s was not stopped cleanly and needs its commit log, which was in %s, but %s does not hold that commit log: mount its disk, or restore the previous kafka/wal.dir; if the commit log is lost, start once with --unsafe-truncate, which keeps the partitions, and loses their latest records unless another replica has them",
		c.cfg.DataDir, m.dir, c.cfg.Dir)
}

// foreign returns the error for a commit log with frames of another data directory.
func (c *claim) foreign() error {
	return fmt.Errorf("commit log directory %s has records of a data directory other than %s: set kafka/wal.dir to an empty directory, or node/data_dir to the data directory that owns the records; if that data directory was replaced on purpose, move the contents of %s aside, without which it lacks its latest records",
		c.cfg.Dir, c.cfg.DataDir, c.cfg.Dir)
}

// bind records, before the first commit, that the data directory needs this commit log. A new ID is
// written first; the commit log is still empty, so a crash in between loses nothing.
func (c *claim) bind() error {
	if !c.own {
		if c.replaces {
			c.log.Warn("previous commit log not found; starting a new one", "dir", c.cfg.Dir, "data_dir", c.cfg.DataDir)
		}
		c.id = rand.Text()
		if err := disk.ReplaceFile(c.fsys, filepath.Join(c.cfg.Dir, idFile), []byte(c.id+"\n")); err != nil {
			return fmt.Errorf("write commit log id: %w", err)
		}
	}
	return c.remember("needed")
}

// remember writes the reference. state is "clean" or "needed".
func (c *claim) remember(state string) error {
	text := fmt.Sprintf("%s %s %s\n", c.id, state, c.cfg.Dir)
	if err := disk.ReplaceFile(c.fsys, filepath.Join(c.cfg.DataDir, referenceFile), []byte(text)); err != nil {
		return fmt.Errorf("record the commit log's location: %w", err)
	}
	return nil
}

// recall reads the reference. It is missing if the data directory is new.
func (c *claim) recall() (reference, error) {
	text, err := readText(c.fsys, filepath.Join(c.cfg.DataDir, referenceFile))
	if err != nil || text == "" {
		return reference{clean: true}, err
	}
	id, rest, _ := strings.Cut(text, " ")
	state, dir, _ := strings.Cut(rest, " ")
	return reference{id: id, clean: state == "clean", dir: dir}, nil
}

// readText reads a one-line file. A missing file yields "".
func readText(fsys disk.FS, name string) (string, error) {
	b, err := disk.ReadFile(fsys, name)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	return strings.TrimSpace(string(b)), err
}
