package location

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/core/storage/bucket"
	"github.com/quorate/quorate/core/storage/tier"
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
	Damaged  bool      `json:"damaged"`
	Topics   int       `json:"topics"`
	Groups   int       `json:"groups"`
	Offsets  int64     `json:"offsets"` // at least as many as there are records
	Bytes    int64     `json:"bytes"`
	Gaps     []Gap     `json:"gaps,omitempty"`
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

// survey checks points and their chunks. It takes one folder at a time, so that its memory does not grow with the records.
type survey struct {
	at     *Location
	chains map[string]map[Chain][]*Summary // by folder, with the points that have each

	mu sync.Mutex // guards the rest while folders are checked
	Report
	newestWith map[string]string // for each fault, the id of the newest point that has it
}

// newSurvey lists the points and the folders of chunks, and records foreign objects as faults.
func (l *Location) newSurvey(ctx context.Context) (*survey, []Entry, error) {
	s := &survey{at: l, newestWith: map[string]string{}, chains: map[string]map[Chain][]*Summary{}, Report: Report{Points: []*Summary{}, Faults: []string{}}}
	entries, err := l.Entries(ctx)
	if err != nil || len(entries) == 0 {
		return nil, nil, cmp.Or(err, ErrNoPoint)
	}
	for o, err := range l.store.List(ctx, "") {
		if err != nil {
			return nil, nil, err
		}
		if folder := l.folderOf(o.Name); folder != "" {
			s.chains[folder] = nil
		} else if o.Name != ownerName && !pointName.MatchString(o.Name) && !receiptName.MatchString(o.Name) && !lockName.MatchString(o.Name) {
			s.addFault(&Fault{o.Name, ErrForeign, ""})
		}
	}
	return s, entries, s.note(l.ownerFault)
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
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range points {
		p.Damaged = true
		if len(s.Faults) < maxFaults {
			s.newestWith[fault.Error()] = max(s.newestWith[fault.Error()], p.ID)
		}
	}
	if i, known := slices.BinarySearch(s.Faults, fault.Error()); !known && len(s.Faults) < maxFaults {
		s.Faults = slices.Insert(s.Faults, i, fault.Error())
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
			if s.chains[each.Folder] == nil {
				s.chains[each.Folder] = map[Chain][]*Summary{}
			}
			s.chains[each.Folder][each.Chain] = append(s.chains[each.Folder][each.Chain], summary)
		}
	}
}

func (s *survey) folders() []string { return slices.Sorted(maps.Keys(s.chains)) }

// checkFolder checks that the chunks of the included points exist, and calls read, if it is not nil, once for each chunk.
// It returns the chunks that none of these points needs. If a catalog is unreadable, it returns none, since any might be needed.
func (s *survey) checkFolder(ctx context.Context, folder string, read func(tier.Entry) error) (unused map[string]bucket.Object, _ error) {
	stored, err := s.at.list(ctx, folder, chunkName)
	if err != nil {
		return nil, err
	}
	unused = maps.Clone(stored)
	maps.DeleteFunc(unused, func(name string, _ bucket.Object) bool { return s.at.folderOf(name) == "" })
	checked, known := map[tier.Entry]error{}, catalogCache{}
	for chain, points := range s.chains[folder] {
		if read != nil { // a restore would rely on each chain's own catalog
			clear(known)
		}
		chunks, err := known.chunks(ctx, s.at, chain)
		if err != nil {
			clear(unused)
		}
		failed := s.note(err, points...)
		for _, e := range chunks {
			delete(unused, folder+e.Name)
			if _, done := checked[e]; !done && failed == nil {
				checked[e] = checkListed(stored, folder, e)
				if checked[e] == nil && read != nil {
					checked[e] = read(e)
				}
			}
			failed = cmp.Or(failed, s.note(checked[e], points...))
		}
		if failed != nil {
			return nil, failed
		}
	}
	return unused, nil
}

// catalogCache saves requests, because most chains of a partition overlap. It has each chunk of the catalogs read so far,
// with its predecessor.
type catalogCache map[tier.Ref]struct {
	entry    tier.Entry
	previous tier.Ref
}

// chunks is like Location.Chunks, but uses the cache, and returns the chunks in any order.
func (known catalogCache) chunks(ctx context.Context, at *Location, c Chain) (all []tier.Entry, err error) {
	end := c.End
	for l := known[c.Head]; end > c.Start && l.entry.End == end; l = known[l.previous] {
		all, end = append(all, l.entry), l.entry.Base
	}
	if end <= c.Start {
		return all, nil
	}
	all, err = at.Chunks(ctx, c)
	for i, e := range all {
		l := known[e.Ref]
		if l.entry = e; i > 0 {
			l.previous = all[i-1].Ref
		}
		known[e.Ref] = l
	}
	return all, err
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
	return Each(ctx, s.folders(), func(ctx context.Context, folder string) error {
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
