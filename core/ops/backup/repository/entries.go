package repository

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/core/ops/snapshotformat"
)

// An id is a sequence number and a time. The number orders the points even if a clock was wrong.
const (
	idPattern  = `(\d{8}-\d{8}T\d{6}Z)`
	timeLayout = "20060102T150405Z"
)

var (
	pointName   = regexp.MustCompile(`^` + pointFolder + idPattern + `\.(point|partial)$`)
	receiptName = regexp.MustCompile(`^` + receiptFolder + idPattern + `$`)
)

// Entry is a point as a listing shows it.
type Entry struct {
	ID       string
	Complete bool
	size     int64
	modified time.Time
	archived bool
	missing  bool // only its receipt is left
}

func (e Entry) name() string {
	if e.Complete {
		return pointFolder + e.ID + ".point"
	}
	return pointFolder + e.ID + ".partial"
}

// Before reports whether the point was made in an earlier second than t.
func (e Entry) Before(t time.Time) bool {
	_, made, _ := strings.Cut(e.ID, "-")
	return made < t.UTC().Format(timeLayout)
}

// Entries lists the points, oldest first. It includes lost points, of which only the receipt is left.
func (l *Location) Entries(ctx context.Context) (all []Entry, _ error) {
	receipts, err := l.list(ctx, receiptFolder, receiptName) // first, because they are written last
	if err != nil {
		return nil, err
	}
	points, err := l.list(ctx, pointFolder, pointName)
	if err != nil {
		return nil, err
	}
	for name, o := range points {
		parts := pointName.FindStringSubmatch(name)
		all = append(all, Entry{ID: parts[1], Complete: parts[2] == "point", size: o.Size, modified: o.Modified, archived: o.Archived})
	}
	for name := range receipts {
		if e := (Entry{ID: path.Base(name), Complete: true, missing: true}); points[e.name()].Name == "" {
			all = append(all, e)
		}
	}
	slices.SortFunc(all, func(a, b Entry) int { return cmp.Compare(a.ID, b.ID) })
	return all, nil
}

// Load reads and checks a point.
func (l *Location) Load(ctx context.Context, e Entry) (*Point, error) {
	if e.missing {
		return nil, &Fault{e.name(), ErrMissing, ""}
	}
	if e.size > maxPointBytes {
		return nil, &Fault{e.name(), ErrDamaged, "it is larger than any point"}
	}
	content := make([]byte, e.size)
	if err := l.readAt(ctx, e.name(), content, 0); err != nil {
		return nil, faultOf(e.name(), err)
	}
	p, err := decode(bytes.NewReader(content))
	switch {
	case errors.Is(err, errFormat):
		return nil, &Fault{e.name(), errOtherFormat, err.Error()}
	case err != nil:
		return nil, &Fault{e.name(), ErrDamaged, strings.TrimPrefix(err.Error(), snapshotformat.ErrDamaged.Error()+": ")}
	case l.owner != "" && OwnerOf(p.Cluster, p.Founding) != l.owner:
		return nil, &Fault{e.name(), ErrForeign, "it is a point of another cluster"}
	case p.ID != e.ID || p.Complete != e.Complete:
		return nil, &Fault{e.name(), ErrForeign, "it was written under another name"}
	}
	return p, nil
}

// Save gives a point its id and stores it. It then deletes the incomplete points, which p continues. Where it may not,
// they stay until a prune.
func (l *Location) Save(ctx context.Context, lock *Lock, p *Point) error {
	earlier, err := l.Entries(ctx)
	if err != nil {
		return err
	}
	last := 0
	if len(earlier) > 0 {
		if _, err := fmt.Sscanf(earlier[len(earlier)-1].ID, "%d-", &last); err != nil {
			return err
		}
	}
	p.ID = fmt.Sprintf("%08d-%s", last+1, p.Time.UTC().Format(timeLayout))
	name := Entry{ID: p.ID, Complete: p.Complete}.name()
	if !pointName.MatchString(name) {
		return &Fault{earlier[len(earlier)-1].ID, ErrForeign, "no number is left after it; remove it from " + pointFolder + " and " + receiptFolder}
	}
	content, err := p.encodeReadable(name)
	if err := cmp.Or(err, lock.Check()); err != nil {
		return err
	}
	if err := l.put(ctx, name, content); err != nil {
		return err
	}
	if p.Complete {
		if err := l.put(ctx, receiptFolder+p.ID, []byte(p.ID+"\n")); err != nil {
			return err
		}
	}
	var replaced []string
	for _, e := range earlier {
		if !e.Complete {
			replaced = append(replaced, e.name())
		}
	}
	l.tidy(ctx, replaced)
	return nil
}

// tidy deletes objects that do no harm if they stay, and reports whether all are gone. It stops at the first failure,
// because the key or the bucket may forbid deletions, and each service words that differently.
func (l *Location) tidy(ctx context.Context, names []string) bool {
	return !slices.ContainsFunc(names, func(name string) bool { return l.delete(ctx, name) != nil })
}

// encodeReadable encodes a point and checks that it can be decoded. A point that exceeds the decoder's limits must fail
// now, not during a restore.
func (p *Point) encodeReadable(name string) ([]byte, error) {
	var content bytes.Buffer
	if err := p.encode(&content); err != nil {
		return nil, err
	}
	if content.Len() > maxPointBytes {
		return nil, fmt.Errorf("%s is too large; divide the topics among new locations with --exclude", name)
	}
	if _, err := decode(bytes.NewReader(content.Bytes())); err != nil {
		return nil, fmt.Errorf("%s could not be read again: %w", name, err)
	}
	return content.Bytes(), nil
}
