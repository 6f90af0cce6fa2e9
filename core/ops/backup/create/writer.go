package create

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/ops/backup/clusterclient"
	"github.com/quorate/quorate/core/ops/backup/repository"
	"github.com/quorate/quorate/core/replication/replica/tiering"
	"github.com/quorate/quorate/protocol/adminrpc/backups"
)

// sighting is a live broker.
type sighting struct {
	place   tiering.Place
	created time.Time // of its data directory, or zero
}

// checkWriter refuses a copy of the cluster that has written the location so far. A copy has the same id and founding,
// and its points would hide the original's.
func (r *run) checkWriter(ctx context.Context, img *metadata.Image) error {
	newest, earlier, err := r.lastWriters(ctx)
	if err != nil {
		return err
	}
	if r.admit(ctx, img, newest, earlier) == nil {
		return nil
	}
	// img is from before the lock, so a broker may have restarted since, and another run may have recorded that.
	return r.cluster.Retry(ctx, func(func()) error {
		state, err := r.cluster.State(ctx)
		if err != nil {
			return err
		}
		return r.admit(ctx, state.Image, newest, earlier)
	})
}

// admit makes the cluster's brokers the draft's writers, if they may continue the newest point.
func (r *run) admit(ctx context.Context, img *metadata.Image, newest *repository.Point, earlier []tiering.Place) error {
	live, unanswered := r.sightBrokers(ctx, img)
	switch {
	case len(live) == 0:
		return cmp.Or(unanswered, errors.New("no broker is alive"))
	case newest == nil || isOriginal(live, earlier, newest.Time):
	case r.opts.MovedAfter == newest.ID:
		r.draft.moved, earlier = true, nil
		r.draft.warn("the location now belongs to this cluster, and no longer to the one that wrote point %s", newest.ID)
	case unanswered != nil: // that broker may vouch for the others
		return unanswered
	default:
		return clusterclient.Final(fmt.Errorf("another copy of this cluster wrote point %s, and a location has only one writer: the brokers' addresses, data directories or processes differ\n"+
			"give a copy a location of its own; if this is the real cluster, which has moved, pass --moved-after %[1]s once", newest.ID))
	}
	r.draft.writers = writersOf(live, earlier, img)
	return nil
}

// lastWriters returns the newest readable point that says who wrote it, or nil, and the places of its brokers.
func (r *run) lastWriters(ctx context.Context) (*repository.Point, []tiering.Place, error) {
	if base := r.draft.base; base != nil && len(base.Writers) > 0 {
		return base, placesOf(base), nil
	}
	entries, err := r.at.Entries(ctx)
	for _, e := range slices.Backward(entries) {
		switch p, err := r.at.Load(ctx, e); {
		case repository.IsFault(err):
		case err != nil:
			return nil, nil, err
		case len(placesOf(p)) > 0:
			return p, placesOf(p), nil
		}
	}
	return nil, nil, err
}

// placesOf returns the places of the brokers that wrote a point. A point of the first version with backups has only their
// addresses, in its metadata.
func placesOf(p *repository.Point) (all []tiering.Place) {
	for _, w := range p.Writers {
		all = append(all, tiering.Place(w))
	}
	if len(all) > 0 {
		return all
	}
	if img, err := p.Image(); err == nil { // an incomplete point has none
		for b := range img.Brokers() {
			all = append(all, tiering.PlaceOf(b, 0))
		}
	}
	return all
}

// sightBrokers asks the live brokers for their places. It also returns why one has not answered.
func (r *run) sightBrokers(ctx context.Context, img *metadata.Image) (live []sighting, unanswered error) {
	var mu sync.Mutex
	var all sync.WaitGroup
	for b := range img.Brokers() {
		if b.Fenced {
			continue
		}
		all.Go(func() {
			dir, err := backups.Inspect.Do(ctx, r.cluster.Broker(b.ID), struct{}{})
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				unanswered = fmt.Errorf("ask broker %d for its data directory: %w", b.ID, err)
				return
			}
			live = append(live, sighting{tiering.PlaceOf(b, dir.ID), dir.Created})
		})
	}
	all.Wait()
	return live, unanswered
}

// isOriginal reports whether the live brokers continue those that had the earlier places at a time. Where a directory was
// not recorded, one that is younger than that time counts as a copy.
func isOriginal(live []sighting, earlier []tiering.Place, at time.Time) bool {
	var places []tiering.Place
	for _, s := range live {
		unrecorded := slices.ContainsFunc(earlier, func(p tiering.Place) bool { return p.Broker == s.place.Broker && p.Directory == 0 })
		if !unrecorded || !s.created.After(at) {
			places = append(places, s.place)
		}
	}
	return tiering.IsOriginal(places, earlier)
}

// writersOf returns the places for a new point. A broker that is down keeps its earlier one, so that it can vouch later.
func writersOf(live []sighting, earlier []tiering.Place, img *metadata.Image) (all []repository.Writer) {
	for _, s := range live {
		all = append(all, repository.Writer(s.place))
	}
	for _, p := range earlier {
		_, registered := img.Broker(p.Broker)
		if registered && p.Directory != 0 && !slices.ContainsFunc(live, func(s sighting) bool { return s.place.Broker == p.Broker }) {
			all = append(all, repository.Writer(p))
		}
	}
	slices.SortFunc(all, func(a, b repository.Writer) int { return cmp.Compare(a.Broker, b.Broker) })
	return all
}
