package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/quorate/quorate/core/node/outputfile"
)

// others are the bits of a mode that apply to users outside the file's group.
const others fs.FileMode = 0o007

// The operator chooses the directories of the data and of the commit log, and may keep other things in them. These
// patterns match the names of the node's own entries.
var (
	asidePattern = `.+\.[0-9a-f]{16,32}-(delete|stray|aside)`
	ownInData    = regexp.MustCompile(`^(\.lock|\.reserve|meta\.properties|identity(\.spare)?|replication-offset-checkpoint|replica-state|metadata\.qa(\.restore)?|scrub-progress|stopped-logs|probe|new-partitions|moved-here|commit-log|.+@topics\.stamp|incarnation|keep-strays|members\.json|secured-with|restricted-by|[a-z-]+\.spent|salvage-\d+|` + asidePattern + `)(\.tmp)?$`)
	ownInWAL     = regexp.MustCompile(`^(\d+\.ring|checkpoint|id|lock|` + asidePattern + `)(\.tmp)?$`)
	inPartition  = regexp.MustCompile(`^(\d{20}\.log|log-checkpoint)$`)
)

// Exposure is data that other users can still read after MakePrivate.
type Exposure struct {
	Dir  string // the directory that would shield it
	Path string // the first entry whose mode could not be changed
	Err  error
}

// Remedy says how to end the exposure.
func (e Exposure) Remedy() string {
	return fmt.Sprintf("run chmod o= %s as its owner, or mount its file system with a mode that excludes other users", e.Dir)
}

// MakePrivate takes away other users' access to the node's files, which an earlier release or a copy may have granted.
// walDir is the directory of the commit log, if it is elsewhere. The access of groups stays as it is.
//
// A closed directory shields everything below it, so an ordinary start examines only the top entries. All files are
// visited only if one of those was open.
func (d *Dir) MakePrivate(walDir string) []Exposure {
	s := modeSweep{chmod: os.Chmod}
	return s.run(d.Path, walDir)
}

// modeSweep is one run of MakePrivate.
type modeSweep struct {
	chmod func(string, fs.FileMode) error

	deep    bool // closed directories are entered too
	changed bool
	exposed []Exposure
}

func (s *modeSweep) run(dataDir, walDir string) []Exposure {
	pass := func() {
		s.closeShared(dataDir, s.closeInData)
		if walDir != "" {
			s.closeShared(walDir, s.closeInWAL)
		}
	}
	// The top entries come first, so that a sweep that is interrupted leaves everything shielded.
	pass()
	if s.changed {
		s.deep = true
		pass()
	}
	return slices.DeleteFunc(s.exposed, func(e Exposure) bool { return !isReachable(e.Dir) })
}

// closeShared closes the node's entries in a directory that the operator has chosen. closeOwn reports whether an entry
// was one. The directory itself is closed too, unless that could lock another user out of something else.
func (s *modeSweep) closeShared(dir string, closeOwn func(dir, name string) bool) {
	info, err := os.Stat(dir)
	if err != nil {
		return // the step that opens it creates it, or reports the error
	}
	exclusive := isMine(info) && info.Mode()&fs.ModeSticky == 0
	for _, name := range s.list(dir, dir) {
		if !closeOwn(dir, name) && servesOthers(filepath.Join(dir, name)) {
			exclusive = false
		}
	}
	if exclusive {
		_ = s.close(dir, info) // if that fails, the entries are still closed, or reported
	}
}

func (s *modeSweep) closeInData(dir, name string) bool {
	switch path := filepath.Join(dir, name); {
	case name == "wal":
		s.closeShared(path, s.closeInWAL)
	case name == "consensus":
		s.closeShared(path, s.closeInConsensus)
	case name == runDir: // it is not entered, because it has links to the executables of plugins
		if info, err := os.Lstat(path); err == nil && info.IsDir() {
			_ = s.close(path, info) // a plugin does not start in a directory that others can write to
		}
	case ownInData.MatchString(name):
		s.follow(dir, name)
	case partitionName.MatchString(name):
		// Reading every partition's directory would slow each start, and a closed one needs nothing.
		if info, err := os.Stat(path); err != nil || !s.deep && !isOpen(info) || !holdsPartition(path) {
			return false
		}
		s.follow(dir, name)
	default:
		return false
	}
	return true
}

func (s *modeSweep) closeInWAL(dir, name string) bool {
	own := ownInWAL.MatchString(name)
	if own {
		s.follow(dir, name)
	}
	return own
}

func (s *modeSweep) closeInConsensus(dir, name string) bool {
	s.follow(dir, name)
	return true
}

// follow closes a top entry, or the target of a link that stands for it.
func (s *modeSweep) follow(dir, name string) {
	path := filepath.Join(dir, name)
	info, err := os.Lstat(path)
	if err == nil && info.Mode()&fs.ModeSymlink != 0 {
		dir = path // the directory of the link does not shield its target
		info, err = os.Stat(path)
	}
	if err == nil {
		s.closeTree(dir, path, info)
	}
}

// closeTree closes path and, if necessary, what is below it. It follows no further links, which a plugin may have
// pointed anywhere. shield is the directory to name if something stays open.
func (s *modeSweep) closeTree(shield, path string, info fs.FileInfo) {
	if !info.IsDir() && !info.Mode().IsRegular() || info.IsDir() && info.Mode()&fs.ModeSticky != 0 {
		return
	}
	err := s.close(path, info)
	// Another user's directory is a mount point, or dates from another runAsUser, and its entries may still be ours.
	// If our own cannot be changed, the file system has no modes, and trying each file would only slow every start.
	tryEntries := info.IsDir() && !isMine(info)
	if err != nil && !tryEntries {
		s.report(shield, path, err)
		return
	}
	if !info.IsDir() || err == nil && !s.deep {
		return
	}
	if err == nil {
		shield = path
	}
	for _, name := range s.list(shield, path) {
		entry := filepath.Join(path, name)
		if info, err := os.Lstat(entry); err == nil {
			s.closeTree(shield, entry, info)
		}
	}
}

// close removes the access of others from one file or directory.
func (s *modeSweep) close(path string, info fs.FileInfo) error {
	if !isOpen(info) {
		return nil
	}
	if err := s.chmod(path, info.Mode()&^others); err != nil {
		return bare(err)
	}
	if now, err := os.Stat(path); err == nil && isOpen(now) {
		return errors.New("the file system ignores modes")
	}
	s.changed = true
	return nil
}

// list returns the names in a directory, without those that belong to its file system.
func (s *modeSweep) list(shield, dir string) (names []string) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		s.report(shield, dir, bare(err))
	}
	for _, e := range entries {
		if !isOfFileSystem(e.Name()) {
			names = append(names, e.Name())
		}
	}
	return names
}

func (s *modeSweep) report(shield, path string, err error) {
	if !slices.ContainsFunc(s.exposed, func(e Exposure) bool { return e.Dir == shield }) {
		s.exposed = append(s.exposed, Exposure{Dir: shield, Path: path, Err: err})
	}
}

// isOfFileSystem reports whether a fresh volume may have an entry of that name.
func isOfFileSystem(name string) bool { return name == "lost+found" || name == ".snapshot" }

func isOpen(info fs.FileInfo) bool { return info.Mode()&others != 0 }

func isMine(info fs.FileInfo) bool { return outputfile.OwnerOf(info).User == os.Geteuid() }

// servesOthers reports whether another user may be using a file or directory.
func servesOthers(path string) bool {
	info, err := os.Stat(path)
	return err == nil && (isOpen(info) || !isMine(info))
}

// holdsPartition tells a partition from another directory whose name ends in a number.
func holdsPartition(dir string) bool {
	entries, _ := os.ReadDir(dir) // one that cannot be read is not the node's
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return inPartition.MatchString(e.Name()) })
}

// isReachable reports whether neither path nor a directory above it shuts other users out.
func isReachable(path string) bool {
	path, err := filepath.Abs(path)
	if err == nil {
		path, err = filepath.EvalSymlinks(path)
	}
	for ; err == nil && path != filepath.Dir(path); path = filepath.Dir(path) {
		if info, err := os.Stat(path); err == nil && !isOpen(info) {
			return false
		}
	}
	return true
}
