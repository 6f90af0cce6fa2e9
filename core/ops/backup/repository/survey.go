package repository

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/core/storage/objectstore"
	"github.com/quorate/quorate/core/storage/remotelog"
)

// ErrNoPoint is returned for a location from which nothing can be restored.
var ErrNoPoint = errors.New("the location has no complete point; check its name, or run 'quorate backup create'")

// maxFaults bounds the faults that a report names.
const maxFaults = 1000

// Summary describes a point, or one topic in it.
type Summary struct {
	ID       string    `json:"id"`
	Time     time.Time `json:"time,omitzero"`
	Complete bool      `json:"complete"`
	Damaged  bool      `json:"damaged"`  // it cannot be restored
	Archived bool      `json:"archived"` // because of an archived object
	Topics   int       `json:"topics"`
	Groups   int       `json:"groups"`
	Offsets  int64     `json:"offsets"` // at least as many as there are records
	Bytes    int64     `json:"bytes"`
	Gaps     []Gap     `json:"gaps,omitempty"`

	foreign, otherFormat bool
}

// Summary describes the point. If topic is not empty, it counts only that one.
func (p *Point) Summary(topic string) Summary {
	s, groups := Summary{ID: p.ID, Time: p.Time, Complete: p.Complete}, map[string]bool{}
	counts := func(name string) bool { return topic == "" || name == topic }
	for _, t := range p.Topics {
		if counts(t.Name) {
			count, size := t.Size()
			s.Topics, s.Offsets, s.Bytes = s.Topics+1, s.Offsets+count, s.Bytes+size
		}
	}
	for _, o := range p.Offsets {
		if counts(o.Topic) {
			groups[o.Group] = true
		}
	}
	for _, g := range p.Gaps {
		if counts(g.Topic) && len(s.Gaps) < maxFaults {
			s.Gaps = append(s.Gaps, g)
		}
	}
	s.Groups = len(groups)
	return s
}

// Report is what a command has found in a location.
type Report struct {
	Points []*Summary `json:"points"`
	Faults []string   `json:"faults"`
	// Strays are objects that no command has written. They do no harm.
	Strays []string `json:"strays"`
}

// Newest returns the newest complete point, or nil.
func (r Report) Newest() *Summary {
	for _, s := range slices.Backward(r.Points) {
		if s.Complete {
			return s
		}
	}
	return nil
}

// survey checks points and their chunks. It keeps one use for each partition of each point, and the chunks of only one folder
// for each worker.
type survey struct {
	at   *Location
	uses map[string][]use // by folder

	mu sync.Mutex // guards the rest while folders are checked
	Report
	newestWith map[string]string // for each fault, the id of the newest point that has it
}

// newSurvey lists the points and the folders of chunks, and the strays.
func (l *Location) newSurvey(ctx context.Context) (*survey, []Entry, error) {
	s := &survey{at: l, newestWith: map[string]string{}, uses: map[string][]use{}, Points: []*Summary{}, Faults: []string{}, Strays: []string{}}
	entries, err := l.Entries(ctx)
	if err != nil || len(entries) == 0 {
		return nil, nil, cmp.Or(err, ErrNoPoint)
	}
	err = s.listAll(ctx, "")
	if denied, ok := errors.AsType[*fs.PathError](err); ok && errors.Is(err, fs.ErrPermission) { // such as another user's trash
		s.Strays = append(s.Strays, denied.Path)
		err = s.listAll(ctx, chunkFolder)
	}
	slices.Sort(s.Strays)
	s.Strays = slices.Compact(s.Strays)
	return s, entries, cmp.Or(err, s.note(l.ownerFault))
}

func (s *survey) listAll(ctx context.Context, folder string) error {
	for o, err := range s.at.store.List(ctx, folder) {
		if err != nil {
			return err
		}
		switch folder := s.at.folderOf(o.Name); {
		case folder != "":
			s.uses[folder] = nil
		case o.Name == ownerName || pointName.MatchString(o.Name) || receiptName.MatchString(o.Name) || lockName.MatchString(o.Name):
		case len(s.Strays) < maxFaults:
			s.Strays = append(s.Strays, o.Name)
		}
	}
	return nil
}

// folderOf returns the folder of a chunk of this backup, and "" for any other object.
func (l *Location) folderOf(name string) string {
	if parts := chunkName.FindStringSubmatch(name); parts != nil && parts[2] == l.owner {
		return parts[1]
	}
	return ""
}

// note records err for the given points if it is a fault, and returns it otherwise.
func (s *survey) note(err error, points ...*Summary) error {
	if !IsFault(err) {
		return err
	}
	s.addFault(err, points...)
	return nil
}

func (s *survey) addFault(fault error, points ...*Summary) {
	text := fault.Error()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range points {
		p.Damaged, p.Archived = true, p.Archived || errors.Is(fault, ErrArchived)
		p.foreign, p.otherFormat = p.foreign || errors.Is(fault, ErrForeign), p.otherFormat || errors.Is(fault, errOtherFormat)
		if len(s.Faults) < maxFaults {
			s.newestWith[text] = max(s.newestWith[text], p.ID)
		}
	}
	if i, known := slices.BinarySearch(s.Faults, text); !known && len(s.Faults) < maxFaults {
		s.Faults = slices.Insert(s.Faults, i, text)
	}
}

// load adds a point to the report. It returns nil for one that has a fault.
func (s *survey) load(ctx context.Context, e Entry, topic string) (*Point, *Summary, error) {
	p, err := s.at.Load(ctx, e)
	summary := &Summary{ID: e.ID, Complete: e.Complete}
	if err == nil {
		*summary = p.Summary(topic)
	}
	s.Points = append(s.Points, summary)
	return p, summary, s.note(err, summary)
}

// include adds a point's chains to those that checkFolder checks.
func (s *survey) include(p *Point, summary *Summary) {
	for _, t := range p.Topics {
		for _, each := range t.Partitions {
			if each.Start == each.End {
				continue
			}
			all, next := s.uses[each.Folder], use{each.Start, each.End, each.Head, summary}
			if n := len(all); n > 0 && all[n-1].head == next.head {
				next.head = all[n-1].head // shares the name's memory
			}
			s.uses[each.Folder] = append(all, next)
		}
	}
}

func (s *survey) folders() []string { return slices.Sorted(maps.Keys(s.uses)) }

func (s *survey) usedFolders() []string {
	return slices.DeleteFunc(s.folders(), func(folder string) bool { return len(s.uses[folder]) == 0 })
}

// checkFolder checks that the chunks of the included points exist, and calls read, if it is not nil, once for each chunk.
// It returns the chunks that none of these points needs. If a catalog is unreadable, it returns none, since any might be needed.
func (s *survey) checkFolder(ctx context.Context, folder string, read func(remotelog.Entry) error) (unused map[string]objectstore.Object, _ error) {
	stored, err := s.at.list(ctx, folder, chunkName)
	if err != nil {
		return nil, err
	}
	unused = maps.Clone(stored)
	maps.DeleteFunc(unused, func(name string, _ objectstore.Object) bool { return s.at.folderOf(name) == "" })
	strands, err := s.at.strandsOf(ctx, folder, s.uses[folder], func(u use, fault error) {
		clear(unused)
		s.addFault(fault, u.point)
	})
	if err != nil {
		return nil, err
	}
	checked := map[remotelog.Entry]error{}
	for _, each := range strands {
		var faulty []remotelog.Entry
		for _, e := range each.chunks {
			delete(unused, folder+e.Name)
			err, done := checked[e]
			if !done {
				if err = checkListed(stored, folder, e); read != nil && (err == nil || errors.Is(err, ErrArchived)) {
					err = read(e)
				}
				checked[e] = err
			}
			if IsFault(err) {
				faulty = append(faulty, e)
			} else if err != nil {
				return nil, err
			}
		}
		each.blame(faulty, func(e remotelog.Entry, point *Summary) { s.addFault(checked[e], point) })
	}
	return unused, nil
}

// finish returns the report. It omits the points that a concurrent prune or create has deleted, and the faults that only they had.
func (s *survey) finish(ctx context.Context) (Report, error) {
	entries, err := s.at.Entries(ctx)
	left := map[string]bool{}
	for _, e := range entries {
		left[e.ID] = true
	}
	s.Points = slices.DeleteFunc(s.Points, func(p *Summary) bool { return !left[p.ID] })
	s.Faults = slices.DeleteFunc(s.Faults, func(fault string) bool { return s.newestWith[fault] != "" && !left[s.newestWith[fault]] })
	if len(s.Faults) == 0 && slices.ContainsFunc(s.Points, func(p *Summary) bool { return p.Damaged }) {
		err = cmp.Or(err, errors.New("points were deleted during the check, and others have faults; repeat the command"))
	}
	return s.Report, err
}

// checkPresent checks that all chunks of the included points exist. It does not read their records.
func (s *survey) checkPresent(ctx context.Context) error {
	return Each(ctx, s.usedFolders(), func(ctx context.Context, folder string) error {
		_, err := s.checkFolder(ctx, folder, nil)
		return err
	})
}

func newestComplete(entries []Entry) int {
	for i, e := range slices.Backward(entries) {
		if e.Complete {
			return i
		}
	}
	return -1
}
