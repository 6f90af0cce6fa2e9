package mirror

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/core/cluster/controller"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/mirror/source"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
)

const (
	refreshTimeout = 2 * time.Minute
	maxProblems    = 20
)

// overseer copies everything but records from one source, while its broker is the controller.
type overseer struct {
	*Service
	name         string
	turn         chan struct{} // held by the refresh or the command that copies
	lookup       chan struct{} // held by Reserved, so that clients here cannot flood the source
	client       atomic.Pointer[source.Client]
	findings     atomic.Pointer[findings]
	lookupFailed time.Time      // guarded by lookup
	agreed       agreedSettings // guarded by turn
	// ends stands in for the marks of topics that an earlier release promoted without one. It holds their
	// metadata.PromotedEnds by topic id, as this process first saw them.
	ends sync.Map
}

// findings is the result of a refresh.
type findings struct {
	Refreshed time.Time
	Groups    []mirrors.Group
	Skipped   []mirrors.Skipped
	Tails     []mirrors.Tail
	Problems  []string

	Compared    time.Time
	NotCompared []string
	notes       int // of the Problems; they may be intended, so they raise no alert
}

func newOverseer(s *Service, name string) *overseer {
	return &overseer{Service: s, name: name, turn: make(chan struct{}, 1), lookup: make(chan struct{}, 1), agreed: agreedSettings{}}
}

func (o *overseer) run(ctx context.Context) {
	defer o.publish(nil)
	defer o.ends.Clear()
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
	attempt, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()
	if err := o.recordEarlierTakeover(attempt); err != nil {
		o.log.Debug("cannot record a takeover; retrying", "source", o.name, "error", err)
		return
	}
	found := o.look(attempt, *cmp.Or(o.findings.Load(), &findings{}))
	if ctx.Err() == nil {
		o.publish(&found)
	}
}

// recordEarlierTakeover ends a mirror whose last topic an earlier release has promoted. It acts only before a controller's first
// refresh, because deleting the last mirrored topic to copy it again briefly looks the same.
func (o *overseer) recordEarlierTakeover(ctx context.Context) error {
	img := o.cfg.Images.Current()
	if o.findings.Load() != nil || !img.IsAllPromoted(o.name) || img.IsTakenOver(o.name) {
		return nil
	}
	_, err := o.cfg.Controller.ChangeMirror(ctx, controller.MirrorChange{Source: o.name, Pause: &controller.MirrorPause{Paused: true}})
	return err
}

// look copies from the source, or only watches it if the mirror is paused or taken over. The source may then be gone.
func (o *overseer) look(ctx context.Context, last findings) findings {
	mirror, exists := o.cfg.Images.Current().Mirror(o.name)
	if !exists {
		return findings{}
	}
	v, err := o.visit(ctx, mirror, nil)
	switch {
	case err == nil && mirror.Paused:
		return v.account(ctx, last)
	case err == nil:
		return v.copyAll(ctx)
	case mirror.Paused:
		last.Problems = last.gaps()
	default:
		last.Problems = append([]string{text(err)}, last.gaps()...)
	}
	last.NotCompared, last.notes = []string{text(err)}, 0
	return last
}

// gaps describes the source's records that are not on their way here.
func (f findings) gaps() []string { return append(tailWarnings(f.Tails), uncopiedLines(f.Skipped)...) }

// publish replaces the findings. They are nil on other brokers than the controller.
func (o *overseer) publish(found *findings) {
	if found == nil {
		o.findings.Store(nil)
		o.problems.DeleteLabelValues(o.name)
		return
	}
	o.problems.WithLabelValues(o.name).Set(float64(len(found.Problems) - found.notes))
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
	agreed agreedSettings // the overseer's

	topics, exclude, groups mirrors.Patterns
	recopy                  []string // promoted topics that are to be mirrored again, sorted

	tiered   map[string]bool        // at the source, of the topics that have been described
	formats  map[string]string      // likewise, their message.format.version
	waiting  map[metadata.UUID]bool // topics that do not follow the source's deletions at the moment
	skipped  []mirrors.Skipped
	failures []error
	notes    []string // problems that do not keep a topic from being promoted
}

func (o *overseer) newVisit(mirror metadata.Mirror) (*visit, error) {
	v := &visit{Service: o.Service, mirror: mirror, agreed: o.agreed, tiered: map[string]bool{}, formats: map[string]string{}}
	var errs [3]error
	v.topics, errs[0] = mirrors.ParsePatterns(mirror.Topics)
	v.exclude, errs[1] = mirrors.ParsePatterns(mirror.Exclude)
	v.groups, errs[2] = mirrors.ParsePatterns(mirror.Groups)
	return v, cmp.Or(errs[:]...)
}

// visit reads the layout of the named topics, or of all. A new mirror gets its cluster id.
func (o *overseer) visit(ctx context.Context, mirror metadata.Mirror, names []string) (v *visit, err error) {
	if v, err = o.newVisit(mirror); err != nil {
		return nil, err
	}
	if v.client, err = o.connect(); err != nil {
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
	guarded := !v.mirror.ACLs || v.copyRules(ctx)
	if len(topics) > 0 {
		v.copyTopics(ctx, topics, guarded)
		found.Groups = v.copyOffsets(ctx, v.reports(ctx, v.cfg.Images.Current(), v.mirror.Source), false)
	}
	return v.account(ctx, found)
}

// account completes findings with what the source has, and this cluster lacks.
func (v *visit) account(ctx context.Context, found findings) findings {
	img := v.cfg.Images.Current()
	v.fail(v.addHidden(ctx))
	found.Skipped, found.notes = v.uncopied(img), len(v.notes)
	if len(img.MirrorMarks(v.mirror.Source, metadata.PromotedMark)) > 0 {
		found.Compared = time.Now()
		found.Tails, found.NotCompared = v.findTails(ctx, img)
	}
	found.Problems = slices.Concat(v.notes, v.failureTexts(), found.gaps())
	return found
}
