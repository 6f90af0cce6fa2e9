package share

import (
	"context"
	"time"

	"github.com/quorate/quorate/core/coordinator/share/statestore"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/protocol"
)

// FetchRequest is a ShareFetch request. Its partitions are added to the session.
type FetchRequest struct {
	Request
	Forget  []statestore.Key
	MaxWait time.Duration
	// The fetch waits for MinBytes. Only its first batch may exceed MaxBytes.
	MinBytes, MaxBytes int
	// MaxRecords may be exceeded to finish a batch, unless Exact is set.
	MaxRecords int
	Exact      bool
	// BatchSize, if positive, is the number of records after which an acquired range ends with its batch, unless Exact is set.
	BatchSize int
}

// fetch is one FetchRequest in progress.
type fetch struct {
	*FetchRequest
	session  *session
	results  *results
	appetite appetite
	portions map[*queue]*portion
	news     bool      // a partition has an error that the member has not seen
	answerBy time.Time // see queue.answerBy; zero unless the member holds locks in a full window
}

// Fetch applies a request's acknowledgements, acquires records, and answers once both are stored. ctx must end when the
// client's connection does, which ends the session. An error refuses the whole request.
func (m *Manager) Fetch(ctx context.Context, r FetchRequest) ([]Result, error) {
	results, err := m.fetch(ctx, r)
	if protocol.CodeOf(err) == protocol.ShareSessionLimitReached { // the Java client tries again without a pause
		sleep.For(ctx, r.MaxWait)
	}
	return results, err
}

func (m *Manager) fetch(ctx context.Context, r FetchRequest) ([]Result, error) {
	if err := r.check(); err != nil {
		return nil, err
	}
	ctx, s, end, err := m.begin(ctx, &r.Request)
	if err != nil {
		return nil, err
	}
	defer end()
	if err := s.update(&r); err != nil {
		s.close() // the client starts over
		return nil, err
	}
	settings := s.group.settings()
	f := &fetch{FetchRequest: &r, session: s, results: s.acknowledge(&r.Request), portions: map[*queue]*portion{}}
	f.appetite = appetite{
		member: s.member, settings: settings, expires: time.Now().Add(r.MaxWait + saveWait + settings.LockDuration),
		records: int64(r.MaxRecords), bytes: r.MaxBytes, exact: r.Exact, rangeSize: int64(r.BatchSize),
	}
	if r.Epoch != closeEpoch && r.MaxRecords > 0 && r.MaxBytes > 0 && len(s.entries) > 0 {
		f.gather(ctx)
	}
	s.group.flush()
	deadline := time.Now().Add(saveWait)
	s.awaitAcknowledged(ctx, f.results, deadline)
	f.deliver(ctx, deadline)
	return f.results.list, nil
}

// holdLimit is how long a fetch keeps records from other members while it waits for MinBytes.
const holdLimit = 5 * time.Second

// gather acquires records until the fetch has enough or its time is up.
func (f *fetch) gather(ctx context.Context) {
	deadline := time.Now().Add(f.MaxWait)
	for {
		f.pass()
		a := &f.appetite
		if limit := time.Now().Add(holdLimit); a.fed && limit.Before(deadline) {
			deadline = limit
		}
		if !f.answerBy.IsZero() && f.answerBy.Before(deadline) {
			deadline = f.answerBy
		}
		if f.news || a.sated() || a.fed && f.MaxBytes-a.bytes >= f.MinBytes || !time.Now().Before(deadline) {
			return
		}
		f.session.group.flush() // not before the first pass, so that its records share a save with the acknowledgements
		select {
		case <-f.session.watchlist.Changed():
		case <-time.After(time.Until(deadline)):
			return
		case <-ctx.Done():
			return
		}
	}
}

// pass visits the partitions that may have changed. Each request starts with another one, so that none is starved.
func (f *fetch) pass() {
	list := f.session.watchlist
	taken := list.Take()
	defer list.Finish()
	for i := range taken {
		if f.appetite.sated() {
			return
		}
		w := taken[(i+int(f.Epoch))%len(taken)]
		e := w.Tag.(*entry) //nolint:errcheck // update adds only entries
		idle, err := f.visit(e)
		if err != nil {
			f.results.of(e.key).Err = err
		} else if e.failure != protocol.None {
			f.results.of(e.key).Err = nil
		}
		// Clients leave partitions in their sessions after a change of leader, and must not spin on them.
		code := protocol.CodeOf(err)
		f.news, e.failure = f.news || err != nil && code != e.failure, code
		if idle && err == nil {
			w.Idle()
		}
	}
}

// deliver adds the portions that are stored to the results, and gives the others back. A member is not told why: to
// clients, most errors of a fetch are fatal.
func (f *fetch) deliver(ctx context.Context, deadline time.Time) {
	g := f.session.group
	for q, p := range f.portions {
		stored := g.await(ctx, p.change, deadline) == nil && ctx.Err() == nil && f.results.of(q.key).Err == nil
		g.mu.Lock()
		delivered := stored && p.handOver(&f.appetite, time.Now())
		if !delivered {
			p.giveBack(&f.appetite)
			g.startWriter()
		}
		g.mu.Unlock()
		for _, records := range p.records {
			if delivered {
				q.source.CountFetched(records.Size())
			} else {
				records.Release()
			}
		}
		if delivered {
			result := f.results.of(q.key)
			result.Acquired, result.Records = p.acquired, p.records
		}
	}
}
