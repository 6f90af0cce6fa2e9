package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/quorate/quorate/consensus/sdk/durablefs"
	"github.com/quorate/quorate/core/cluster/backendswitch"
)

// Keys of metaFile. generationsKey is absent until the node takes part in a switch.
const (
	backendKey     = "quorate.backend"
	generationsKey = "quorate.generations"
)

// retiredSuffix marks the directory of the last generation that was retired.
const retiredSuffix = ".retired"

// Generations are the metadata logs of a data directory.
type Generations struct {
	backendswitch.State
	// First is the backend with which the directory began. It listens at consensus/peer.
	First string

	// The node tidies only the directories that it recorded here, so an operator's copy is safe
	// under any name.
	retired string   // is kept with retiredSuffix
	unused  []string // are to be removed
}

// firstGeneration describes a directory that has never taken part in a switch.
func firstGeneration(backend string) Generations {
	return Generations{Current: backendswitch.Generation{Backend: backend}, First: backend}
}

// All returns the generations that are in use, the current one first.
func (g Generations) All() []backendswitch.Generation {
	all := []backendswitch.Generation{g.Current}
	for _, other := range []*backendswitch.Generation{g.Next, g.Previous} {
		if other != nil {
			all = append(all, *other)
		}
	}
	return all
}

// Has reports whether a generation is in use.
func (g Generations) Has(one backendswitch.Generation) bool {
	return slices.ContainsFunc(g.All(), func(x backendswitch.Generation) bool { return logName(x) == logName(one) })
}

// plain reports whether backendKey alone describes g.
func (g Generations) plain() bool {
	return g.Current.Number == 0 && g.Highest == 0 && len(g.All()) == 1 && g.retired == "" && len(g.unused) == 0
}

// LogDirOf returns the directory of a generation's log in the data directory at path.
func LogDirOf(path string, g backendswitch.Generation) string { return logPath(path, logName(g)) }

func logPath(path, name string) string { return filepath.Join(path, "consensus", name) }

func logName(g backendswitch.Generation) string {
	if g.Number == 0 {
		return g.Backend
	}
	return g.Backend + "@" + strconv.FormatUint(g.Number, 10)
}

// GenerationsOf returns what a data directory has recorded, without locking it. The current backend is empty if
// the directory has no owner.
func GenerationsOf(path string) (Generations, error) {
	found, err := readProperties(filepath.Join(path, metaFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return Generations{}, unusable(path, err)
	}
	if found[generationsKey] == "" {
		return firstGeneration(found[backendKey]), nil
	}
	g, err := decodeGenerations(found[generationsKey])
	if err == nil && g.Current.Backend != found[backendKey] {
		err = fmt.Errorf("the current backend is %q, but %s is %q", g.Current.Backend, backendKey, found[backendKey])
	}
	if err != nil {
		return Generations{}, fmt.Errorf("%s in data directory %s is damaged: %s: %w", metaFile, path, generationsKey, err)
	}
	return g, nil
}

// GenerationsAtStart returns the generations with which a node starts: the recorded ones, whatever backend id
// names. Only a directory that has never had a log takes id's backend.
func GenerationsAtStart(path string, id Identity) (Generations, error) {
	g, err := GenerationsOf(path)
	if err != nil || !g.plain() || g.Current.Backend == id.Backend {
		return g, err
	}
	if g.Current.Backend == "" {
		return firstGeneration(id.Backend), nil
	}
	r, err := ReplicaOf(path, id)
	if err != nil || r.ID != 0 && r.State != ReplicaNew {
		return g, err
	}
	if kept, err := hasLog(LogDirOf(path, g.Current)); err != nil {
		return g, unusable(path, err)
	} else if kept {
		return g, nil
	}
	return firstGeneration(id.Backend), nil
}

// SetGenerations records s durably. Call it before a new generation's log is opened: it sets aside whatever
// has the name of that log's directory. Call Tidy afterwards.
func (d *Dir) SetGenerations(s backendswitch.State) error {
	d.writing.Lock()
	defer d.writing.Unlock()
	old, err := GenerationsOf(d.Path)
	if err != nil {
		return err
	}
	g := old
	g.State = s
	if !old.Has(s.Current) {
		g.First = s.Current.Backend // the node joins a cluster
	}
	if err := g.checkNames(); err != nil {
		return err
	}
	for _, one := range g.All() {
		if old.Has(one) {
			continue
		}
		// A restore starts the numbers again, so the name may be that of an earlier log.
		if _, err := moveAside(LogDirOf(d.Path, one)); err != nil {
			return unusable(d.Path, err)
		}
	}
	for _, one := range old.All() {
		if !g.Has(one) {
			g.drop(d.Path, one, old.Next != nil && old.Next.Number == one.Number)
		}
	}
	return d.record(g)
}

// drop notes what Tidy must do with a generation that is no longer in use. One that never took over is removed.
func (g *Generations) drop(path string, one backendswitch.Generation, givenUp bool) {
	if _, err := os.Lstat(LogDirOf(path, one)); errors.Is(err, fs.ErrNotExist) {
		return
	}
	if givenUp {
		g.unused = append(g.unused, logName(one))
		return
	}
	if g.retired != "" {
		g.unused = append(g.unused, g.retired+retiredSuffix)
	}
	g.retired = logName(one)
}

// Tidy removes the logs of switches that were given up, and sets aside the last retired log in place of the one
// before it. Their backends must have stopped. After an error the node can continue, and call Tidy again.
func (d *Dir) Tidy() error {
	d.writing.Lock()
	defer d.writing.Unlock()
	g, err := GenerationsOf(d.Path)
	if err != nil || g.plain() {
		return err
	}
	inUse := func(name string) bool {
		return slices.ContainsFunc(g.All(), func(x backendswitch.Generation) bool { return logName(x) == name })
	}
	var errs []error
	for _, name := range g.unused {
		if !inUse(name) {
			errs = append(errs, removeLog(logPath(d.Path, name)))
		}
	}
	if g.retired != "" && !inUse(g.retired) {
		errs = append(errs, retire(logPath(d.Path, g.retired)))
	}
	if len(g.unused) > 0 {
		g.unused = nil // also after a failure, which the caller reports, so that the list stays short
		errs = append(errs, durablefs.Sync(logPath(d.Path, "")), d.record(g))
	}
	return errors.Join(errs...)
}

// removeLog removes a log's directory. A symbolic link is the operator's, and stays.
func removeLog(dir string) error {
	if info, err := os.Lstat(dir); err == nil && !info.IsDir() {
		return nil
	}
	return os.RemoveAll(dir)
}

// retire renames a log's directory, unless that has been done.
func retire(dir string) error {
	if _, err := os.Lstat(dir); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if _, err := moveAside(dir + retiredSuffix); err != nil {
		return err
	}
	if err := os.Rename(dir, dir+retiredSuffix); err != nil {
		return err
	}
	return durablefs.Sync(filepath.Dir(dir))
}

// record writes g, and keeps the rest of metaFile.
func (d *Dir) record(g Generations) error {
	r, err := ReplicaOf(d.Path, d.id)
	if err != nil {
		return err
	}
	return d.writeMeta(d.id, r, g)
}
