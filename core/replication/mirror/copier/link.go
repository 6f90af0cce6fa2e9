package copier

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/core/cluster/controller"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/mirror/source"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
)

const (
	// linkPause is the least time between two looks at the source's leaders.
	linkPause = 200 * time.Millisecond
	// layoutTimeout bounds a look, and so how long a silent source delays a pause or a new leader.
	layoutTimeout = 10 * time.Second
	// replacedPatience is how long the source must show a topic as gone. One of its brokers may have stale metadata.
	replacedPatience = 5 * time.Second
)

// reach is what a link shares with its fetchers.
type reach struct {
	cfg          *Config
	name         string
	log          *slog.Logger
	client       *source.Client // set before the first fetcher starts
	throttle     throttle
	leadersStale atomic.Bool // a request has failed, so a leader may have changed
}

func (r *reach) recordPositions(ctx context.Context, changes []controller.PositionChange) error {
	ctx, cancel := context.WithTimeout(ctx, controllerTimeout)
	defer cancel()
	if _, err := r.cfg.Controller.ChangeMirror(ctx, controller.MirrorChange{Source: r.name, Positions: changes}); err != nil {
		return err
	}
	for _, c := range changes {
		if t, ok := r.cfg.Images.Current().TopicByID(c.Topic); ok && c.Now.Stopped != "" {
			r.log.Error("stopped mirroring a partition", "topic", t.Name, "partition", c.Partition, "reason", c.Now.Stopped)
		}
	}
	return nil
}

// link deals the partitions that this broker leads for one mirror to a fetcher for each of the source's brokers.
type link struct {
	reach
	meters   *meters
	fetchers map[int32]*fetcher
	replaced map[metadata.UUID]time.Time // since when
	known    source.Layout
	away     bool
}

func (l *link) run(ctx context.Context) {
	defer func() {
		l.deal(ctx, nil)
		if l.client != nil {
			l.client.Close()
		}
	}()
	refresh := cmp.Or(l.cfg.Sources[l.name].Refresh, source.DefaultRefresh)
	var retry backoff
	for seen, looked := metadata.Empty(), (time.Time{}); ctx.Err() == nil; sleep.For(ctx, linkPause) {
		img := l.cfg.Images.Current()
		stale := time.Now().After(retry.until) && l.leadersStale.Swap(false)
		if stale {
			retry.delay()
		} else if time.Since(retry.until) > refresh {
			retry = backoff{}
		}
		if stale || img.MirrorsChanged(seen) || time.Since(looked) >= refresh {
			l.look(ctx, img)
			looked = time.Now()
		}
		seen = img
	}
}

// look matches the partitions here with those at the source.
func (l *link) look(ctx context.Context, img *metadata.Image) {
	mirror, _ := img.Mirror(l.name)
	duties, leaders := dutiesOf(img, mirror, l.cfg.BrokerID)
	l.throttle.set(float64(mirror.BytesPerSecond) / float64(max(leaders, 1)))
	l.meters.keep(duties)
	layout, err := l.layout(ctx, duties)
	if err == nil { // after a failure the fetchers go on, because only one of the source's brokers may be away
		l.known = layout
	}
	tasks, replaced := map[int32][]task{}, map[metadata.UUID]time.Time{}
	var stops []controller.PositionChange
	var resting []task
	for _, d := range duties {
		t, trouble := d.task(mirror, l.known)
		if trouble != nil && err != nil {
			trouble = err
		}
		gone, isGone := errors.AsType[*source.ReplacedError](trouble)
		switch {
		case d.rests && trouble == nil:
			resting = append(resting, t)
		case d.rests:
			l.meters.of(d.id).rest(mirrors.Unknown)
		case trouble == nil:
			tasks[t.from.Leader] = append(tasks[t.from.Leader], t)
		default:
			l.meters.of(d.id).wait(trouble.Error())
			l.leadersStale.Store(true)
		}
		if isGone && !d.rests {
			since := cmp.Or(l.replaced[d.id.Topic], time.Now())
			replaced[d.id.Topic] = since
			if time.Since(since) >= replacedPatience && len(stops) < maxChanges {
				stops = append(stops, d.stopping(fmt.Sprintf("replaced: %v; %s", gone, keepOrRecreate)))
			}
		}
	}
	l.replaced = replaced
	l.deal(ctx, tasks)
	l.measure(ctx, resting)
	if len(stops) > 0 {
		if err := l.recordPositions(ctx, stops); err != nil {
			l.log.Debug("cannot record that partitions have stopped; retrying", "error", err)
		}
	}
}

func (l *link) layout(ctx context.Context, duties []duty) (layout source.Layout, err error) {
	if len(duties) == 0 {
		return layout, nil
	}
	if l.client == nil {
		l.client, err = source.Open(l.cfg.Sources, l.name, l.cfg.BrokerID)
	}
	if err == nil {
		names := make([]string, len(duties))
		for i, d := range duties {
			names[i] = d.topic.Name
		}
		ctx, cancel := context.WithTimeout(ctx, layoutTimeout)
		defer cancel()
		layout, err = l.client.Layout(ctx, slices.Compact(names))
	}
	if err != nil && !l.away && ctx.Err() == nil {
		l.log.Warn("cannot reach the mirror's source; retrying", "error", err)
	} else if err == nil && l.away {
		l.log.Info("reached the mirror's source")
	}
	l.away = err != nil
	return layout, err
}

// measure keeps the lag of paused and stopped partitions current.
func (l *link) measure(ctx context.Context, tasks []task) {
	ctx, cancel := context.WithTimeout(ctx, layoutTimeout)
	defer cancel()
	from := make([]source.Partition, len(tasks))
	for i, t := range tasks {
		from[i] = t.from
	}
	ends := l.client.Offsets(ctx, from, source.End)
	for _, t := range tasks {
		end := ends[t.from.Key]
		if end.Err != nil {
			end.Offset = mirrors.Unknown
		}
		l.meters.of(t.to).rest(end.Offset)
	}
}

// deal restarts the fetchers whose tasks have changed. All of them stop first, so that no log has two writers.
func (l *link) deal(ctx context.Context, tasks map[int32][]task) {
	kept, sessions := map[task]*partition{}, map[int32]*source.Session{}
	for broker, f := range l.fetchers {
		if slices.EqualFunc(f.partitions, tasks[broker], func(p *partition, t task) bool { return p.task == t }) {
			continue
		}
		f.stop()
		for _, p := range f.partitions {
			kept[p.task] = p
		}
		sessions[broker] = f.session
		delete(l.fetchers, broker)
	}
	for broker, own := range tasks {
		if l.fetchers[broker] != nil {
			continue
		}
		f := &fetcher{reach: &l.reach, session: cmp.Or(sessions[broker], l.client.Session(broker))}
		for _, t := range own {
			f.partitions = append(f.partitions, cmp.Or(kept[t], &partition{task: t, meter: l.meters.of(t.to), clock: l.cfg.Clock, appended: time.Now()}))
		}
		l.fetchers[broker] = f
		f.stop = spawn(ctx, f.run)
	}
}
