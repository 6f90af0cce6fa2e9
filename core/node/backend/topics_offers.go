package backend

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"
	"sync"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// offers holds the result of the last survey, and knows which backends run for topics. The methods may be called
// concurrently.
type offers struct {
	mu         sync.Mutex
	candidates map[string]candidate // nil until the first survey has ended; replaced, never changed
	running    map[string]candidate
	list       []metadata.Offer
	changed    chan struct{}
}

func newOffers() *offers {
	return &offers{running: map[string]candidate{}, changed: make(chan struct{})}
}

// Offers implements loglet.Node.
func (o *offers) Offers() ([]metadata.Offer, <-chan struct{}) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.list, o.changed
}

// keepRunning leaves the offers of the running backends that only refuse their new options as they are. Those plugins keep
// their old options, so a typing error need not move their topics.
func (o *offers) keepRunning(found map[string]candidate) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for name, running := range o.running {
		if c := found[name]; c.optionsError != nil {
			c.offer = running.offer
			found[name] = c
		}
	}
}

// set adopts the result of a survey.
func (o *offers) set(candidates map[string]candidate) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.candidates = candidates
	var list []metadata.Offer
	for _, name := range slices.Sorted(maps.Keys(candidates)) {
		c := candidates[name]
		if p, ok := o.running[name]; ok && p.offer.Address != "" { // it listens there until it stops
			c.offer.Address = p.offer.Address
		}
		if !c.removed {
			list = append(list, c.offer)
		}
	}
	o.publish(list)
}

// announce adds the backends that a reload has defined, so that a topic is not told that they do not exist while the
// survey starts them.
func (o *offers) announce(names iter.Seq[string]) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.list == nil {
		return // claim waits for the first survey
	}
	list := slices.Clone(o.list)
	for name := range names {
		if !slices.ContainsFunc(list, func(known metadata.Offer) bool { return known.Backend == name }) {
			list = append(list, metadata.Offer{Backend: name, Unable: metadata.StillChecking})
		}
	}
	slices.SortFunc(list, func(a, b metadata.Offer) int { return cmp.Compare(a.Backend, b.Backend) })
	o.publish(list)
}

// publish replaces the list. The caller holds mu.
func (o *offers) publish(list []metadata.Offer) {
	if !slices.Equal(list, o.list) {
		o.list = list
		close(o.changed)
		o.changed = make(chan struct{})
	}
}

func (o *offers) awaitSurvey(ctx context.Context) error {
	if list, known := o.Offers(); list == nil {
		select {
		case <-known:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// candidate waits for the first survey, and returns what the last one found out about a backend.
func (o *offers) candidate(ctx context.Context, name string) (c candidate, defined bool, _ error) {
	err := o.awaitSurvey(ctx)
	o.mu.Lock()
	defer o.mu.Unlock()
	c, defined = o.candidates[name]
	return c, defined, err
}

// claim waits for the first survey, and marks a backend as running until release is called.
func (o *offers) claim(ctx context.Context, name string) (candidate, error) {
	if err := o.awaitSurvey(ctx); err != nil {
		return candidate{}, err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	c, defined := o.candidates[name]
	switch _, running := o.running[name]; {
	case !defined:
		return c, fmt.Errorf("topics need the backend %s, which the configuration does not define: restore its section in consensus/backends, and send SIGHUP", name)
	case c.unlaunchable != nil:
		return c, c.unlaunchable
	case running:
		return c, fmt.Errorf("the backend %s is already running for topics", name)
	}
	o.running[name] = c
	return c, nil
}

func (o *offers) release(name string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.running, name)
}
