package mirror

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/mirror/source"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/core/view/mirrors"
)

const (
	refreshTimeout = 2 * time.Minute
	maxProblems    = 20
)

// overseer copies everything but records from one source, while its broker is the controller.
type overseer struct {
	*Service
	name     string
	turn     chan struct{} // held by the refresh or the command that copies
	client   atomic.Pointer[source.Client]
	findings atomic.Pointer[findings]
}

// findings is the result of a refresh.
type findings struct {
	Refreshed time.Time
	Groups    []mirrors.Group
	Skipped   []mirrors.Skipped
	Problems  []string
}

func newOverseer(s *Service, name string) *overseer {
	return &overseer{Service: s, name: name, turn: make(chan struct{}, 1)}
}

func (o *overseer) run(ctx context.Context) {
	defer o.publish(nil)
	interval := cmp.Or(o.cfg.Sources[o.name].Refresh, source.DefaultRefresh)
	for pause := time.Duration(0); sleep.For(ctx, pause); {
		began := time.Now()
		if _, active := o.cfg.ActiveTerm(); active {
			o.refresh(ctx)
			pause = max(interval, min(time.Since(began), 3*interval)) // a large source gets a rest
		} else {
			o.publish(nil)
			pause = min(interval, time.Second)
		}
	}
}

// take waits for the turn.
func (o *overseer) take(ctx context.Context) (release func(), err error) {
	select {
	case o.turn <- struct{}{}:
		return func() { <-o.turn }, nil
	case <-ctx.Done():
		return nil, fmt.Errorf("source %s has not answered earlier requests; see 'quorate mirror status': %w", o.name, ctx.Err())
	}
}

func (o *overseer) refresh(ctx context.Context) {
	release, err := o.take(ctx)
	if err != nil {
		return // ctx has ended
	}
	defer release()
	found := *cmp.Or(o.findings.Load(), &findings{})
	found.Problems = nil
	if mirror, exists := o.cfg.Images.Current().Mirror(o.name); exists && !mirror.Paused {
		attempt, cancel := context.WithTimeout(ctx, refreshTimeout)
		defer cancel()
		if v, err := o.visit(attempt, mirror, nil); err != nil {
			found.Problems = []string{text(err)}
		} else {
			found = v.copyAll(attempt)
		}
	}
	if ctx.Err() == nil {
		o.publish(&found)
	}
}

// publish replaces the findings. They are nil on other brokers than the controller.
func (o *overseer) publish(found *findings) {
	if found == nil {
		o.findings.Store(nil)
		o.problems.DeleteLabelValues(o.name)
		return
	}
	o.problems.WithLabelValues(o.name).Set(float64(len(found.Problems)))
	found.Problems = shortened(found.Problems)
	if before := o.findings.Swap(found); len(found.Problems) > 0 && (before == nil || len(before.Problems) == 0) {
		o.log.Warn("cannot copy everything from the mirror's source; retrying", "source", o.name, "problems", found.Problems)
	}
}

func shortened(lines []string) []string {
	if len(lines) <= maxProblems {
		return lines
	}
	return append(slices.Clip(lines[:maxProblems]), fmt.Sprintf("and %d more", len(lines)-maxProblems))
}

func (o *overseer) connect() (*source.Client, error) {
	for {
		if client := o.client.Load(); client != nil {
			return client, nil
		}
		client, err := source.Open(o.cfg.Sources, o.name, o.cfg.BrokerID)
		if err != nil || o.client.CompareAndSwap(nil, client) {
			return client, err
		}
		client.Close()
	}
}

func (o *overseer) disconnect() {
	if client := o.client.Swap(nil); client != nil {
		client.Close()
	}
}

// visit is one look at a source.
type visit struct {
	*Service
	mirror metadata.Mirror
	client *source.Client
	layout source.Layout

	topics, exclude, groups mirrors.Patterns

	tiered   map[string]bool // at the source, of the topics that have been described
	skipped  []mirrors.Skipped
	failures []error
}

// visit reads the layout of the named topics, or of all. A new mirror gets its cluster id.
func (o *overseer) visit(ctx context.Context, mirror metadata.Mirror, names []string) (v *visit, err error) {
	v = &visit{Service: o.Service, mirror: mirror, tiered: map[string]bool{}}
	var errs [4]error
	v.topics, errs[0] = mirrors.ParsePatterns(mirror.Topics)
	v.exclude, errs[1] = mirrors.ParsePatterns(mirror.Exclude)
	v.groups, errs[2] = mirrors.ParsePatterns(mirror.Groups)
	v.client, errs[3] = o.connect()
	if err := cmp.Or(errs[:]...); err != nil {
		return nil, err
	}
	if v.layout, err = v.client.Layout(ctx, names); err != nil {
		return nil, fmt.Errorf("broker %d cannot read source %s: %w", o.cfg.BrokerID, o.name, err)
	}
	v.mirror.ClusterID = cmp.Or(mirror.ClusterID, v.layout.ClusterID)
	return v, v.layout.CheckCluster(v.mirror)
}

// fail notes an error that does not keep the rest from being copied, and reports whether there is one.
func (v *visit) fail(err error) bool {
	if err != nil {
		v.failures = append(v.failures, err)
	}
	return err != nil
}

func (v *visit) skip(kind, name, reason string) {
	v.skipped = append(v.skipped, mirrors.Skipped{Kind: kind, Name: name, Reason: reason})
}

func (v *visit) failureTexts() (texts []string) {
	for _, err := range v.failures {
		texts = append(texts, text(err))
	}
	return texts
}

// copyAll copies ACLs before topics, so that a new topic is never without its denials.
func (v *visit) copyAll(ctx context.Context) findings {
	found := findings{Refreshed: time.Now()}
	topics := v.selected()
	found.Skipped = slices.Clone(v.skipped)
	if len(topics) > 0 {
		guarded := !v.mirror.ACLs || v.copyRules(ctx)
		v.copyTopics(ctx, topics, guarded)
		found.Groups = v.copyOffsets(ctx, v.reports(ctx, v.cfg.Images.Current(), v.mirror.Source), false)
	}
	found.Problems = v.failureTexts()
	return found
}
