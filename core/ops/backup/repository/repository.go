// Package repository reads and writes the objects of a backup: points, the chunks that they name, and locks. It needs no
// cluster. docs/formats/backup.md has the format.
//
// A location is untrusted input. Every name in it is matched against a pattern, and every size against a limit, before use.
package repository

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/quorate/quorate/core/storage/objectstore"
	"github.com/quorate/quorate/core/storage/remotelog"
)

const (
	ownerName     = "owner"
	pointFolder   = "points/"
	receiptFolder = "receipts/"
	chunkFolder   = "chunks/"
	lockFolder    = "locks/"

	// Workers is how many partitions a command works on at a time.
	Workers = 8
)

// The kinds of Fault.
var (
	ErrMissing  = errors.New("is missing")
	ErrDamaged  = errors.New("is damaged")
	ErrArchived = errors.New("is archived")
	ErrForeign  = errors.New("does not belong to this backup")

	errOtherFormat = fmt.Errorf("%w", ErrForeign)
)

// Fault is an error in an object, as opposed to a failure to reach it.
type Fault struct {
	Object string
	Kind   error
	Detail string
}

func (f *Fault) Error() string {
	return strings.TrimSuffix(fmt.Sprintf("%s %v: %.300s", f.Object, f.Kind, f.Detail), ": ")
}

func (f *Fault) Unwrap() error { return f.Kind }

// IsFault reports whether err wraps a *Fault.
func IsFault(err error) bool {
	_, is := errors.AsType[*Fault](err)
	return is
}

// faultOf turns the errors that describe an object into a *Fault.
func faultOf(object string, err error) error {
	if damage, ok := errors.AsType[*remotelog.DamageError](err); ok {
		return &Fault{object, ErrDamaged, strings.TrimPrefix(damage.Err.Error(), remotelog.ErrDamaged.Error()+": ")}
	}
	switch {
	case errors.Is(err, objectstore.ErrNotFound):
		return &Fault{object, ErrMissing, ""}
	case errors.Is(err, objectstore.ErrArchived):
		return archived(object)
	case errors.Is(err, io.ErrUnexpectedEOF):
		return &Fault{object, ErrDamaged, "it is truncated"}
	}
	return err
}

func archived(object string) error {
	return &Fault{object, ErrArchived, "it can be read only after the service has restored it"}
}

// Location is the place of one cluster's backup. After Open and Claim, it is safe for concurrent use.
type Location struct {
	store  objectstore.Store
	memory *semaphore.Weighted // for downloaded blocks

	owner      string // see OwnerOf; empty if there is no backup yet
	ownerFault error  // why owner had to be taken from a point
}

// OwnerOf returns the tag that ties objects to a cluster. A cluster that is founded again with the same id gets another tag.
func OwnerOf(cluster, founding string) string {
	sum := sha256.Sum256([]byte(cluster + "\n" + founding))
	return fmt.Sprintf("%x", sum[:8])
}

func ownerText(owner string) string {
	return fmt.Sprintf("%s %08x\n", owner, crc32.ChecksumIEEE([]byte(owner)))
}

// Open opens the backup in a store, and reads which cluster owns it. It writes nothing.
func Open(ctx context.Context, store objectstore.Store) (*Location, error) {
	if dir, ok := store.(objectstore.Dir); ok {
		if err := checkFileTypes(string(dir)); err != nil {
			return nil, err
		}
	}
	l := &Location{store: store, memory: semaphore.NewWeighted(maxBlockBytes)}
	return l, l.readOwner(ctx)
}

// ownPath matches the names that a command may open, and their folders.
var ownPath = regexp.MustCompile(`^(\.|owner|(points|receipts)(/` + idPattern + `(\.point|\.partial)?)?|locks|chunks(/[0-9a-f]{32}(/\d+(/.*\.chunk)?)?)?)$`)

// checkFileTypes refuses links, which lead out of the directory, and pipes and devices, which block their reader. They do
// no harm under names that no command opens.
func checkFileTypes(dir string) error {
	if _, err := os.Stat(dir + "/"); err != nil {
		return fmt.Errorf("%w; check the path and the mount", err)
	}
	return fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case errors.Is(err, fs.ErrNotExist): // deleted meanwhile
			return nil
		case err != nil || entry.Type().IsRegular():
			return err
		case entry.IsDir() && !ownPath.MatchString(name):
			return fs.SkipDir
		case !entry.IsDir() && ownPath.MatchString(name):
			return &Fault{name, ErrForeign, "it is a link or a special file; remove it"}
		}
		return nil
	})
}

// readOwner reads the owner's tag. If that object is missing or damaged, it uses the oldest readable point, so that a
// restore still works.
func (l *Location) readOwner(ctx context.Context) error {
	text := make([]byte, len(ownerText(OwnerOf("", ""))))
	err := faultOf(ownerName, l.readAt(ctx, ownerName, text, 0))
	if err != nil && !IsFault(err) {
		return err
	}
	if owner, _, _ := strings.Cut(string(text), " "); err == nil && string(text) == ownerText(owner) {
		l.owner, l.ownerFault = owner, nil
		return nil
	}
	l.owner, l.ownerFault = "", cmp.Or[error](err, &Fault{ownerName, ErrDamaged, ""})
	entries, err := l.Entries(ctx)
	for _, e := range entries {
		p, err := l.Load(ctx, e)
		if err == nil {
			l.owner = OwnerOf(p.Cluster, p.Founding)
		}
		if !IsFault(err) {
			return err
		}
	}
	return err
}

// browserFiles appear in a directory that someone has only looked at.
var browserFiles = []string{".DS_Store", "Thumbs.db", "desktop.ini"}

// Claim assigns an empty location to a cluster. It fails if the location has another cluster's backup, or has files but
// no readable backup. The caller must hold the lock.
func (l *Location) Claim(ctx context.Context, cluster, founding string) error {
	if err := l.readOwner(ctx); err != nil { // it may have been claimed since Open
		return err
	}
	owner := OwnerOf(cluster, founding)
	if l.owner == "" {
		for o, err := range l.store.List(ctx, "") {
			if err != nil {
				return err
			}
			if !lockName.MatchString(o.Name) && !slices.Contains(browserFiles, o.Name) {
				return fmt.Errorf("the location is not empty, and has no readable backup: it holds %s; choose a new directory or prefix", o.Name)
			}
		}
	} else if l.owner != owner {
		return errors.New("the location has the backup of another cluster, or of an earlier one with the same name, whose points would age out; choose a new directory or prefix")
	}
	if l.ownerFault == nil {
		return nil
	}
	l.owner, l.ownerFault = owner, nil
	return l.put(ctx, ownerName, []byte(ownerText(owner)))
}

// Hazard describes a rule by which the service will expire or archive objects of the backup, or returns "".
func (l *Location) Hazard(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, remotelog.Patience(0))
	defer cancel()
	h, _ := objectstore.HazardIn(ctx, l.store, chunkFolder, pointFolder) // many keys may not read the rules
	return h.Description
}

func (l *Location) readAt(ctx context.Context, name string, p []byte, offset int64) error {
	ctx, cancel := context.WithTimeout(ctx, remotelog.Patience(int64(len(p))))
	defer cancel()
	return l.store.ReadAt(ctx, name, p, offset)
}

func (l *Location) put(ctx context.Context, name string, content []byte) error {
	ctx, cancel := context.WithTimeout(ctx, remotelog.Patience(int64(len(content))))
	defer cancel()
	return l.store.Put(ctx, name, bytes.NewReader(content))
}

func (l *Location) delete(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(ctx, remotelog.Patience(0))
	defer cancel()
	return l.store.Delete(ctx, name)
}

// list returns the objects in a folder whose names match.
func (l *Location) list(ctx context.Context, folder string, names *regexp.Regexp) (map[string]objectstore.Object, error) {
	const limit = 1 << 20
	found := map[string]objectstore.Object{}
	for o, err := range l.store.List(ctx, folder) {
		switch {
		case err != nil:
			return nil, err
		case len(found) == limit:
			return nil, fmt.Errorf("%s has more than %d objects", folder, limit)
		case names.MatchString(o.Name):
			found[o.Name] = o
		}
	}
	return found, nil
}

// Each calls f for all items, Workers at a time, until one fails.
func Each[T any](ctx context.Context, items []T, f func(context.Context, T) error) error {
	all, ctx := errgroup.WithContext(ctx)
	all.SetLimit(Workers)
	for _, item := range items {
		all.Go(func() error {
			if err := context.Cause(ctx); err != nil {
				return err
			}
			return f(ctx, item)
		})
	}
	return all.Wait()
}
