package replica

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/core/cluster/logletreport"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/loglet"
	"github.com/quorate/quorate/core/sleep"
)

const (
	// joinPoll is how often a leader looks at its joining partitions, and heldPoll how often while it holds appends.
	joinPoll = 100 * time.Millisecond
	heldPoll = 2 * time.Millisecond
	// maxDrain is how long appends are held for replicas that do not catch up. The next attempt follows after
	// drainPause.
	maxDrain   = time.Second
	drainPause = 5 * time.Second
)

// A join is a leader's attempt to hand a partition from in-sync replicas to its loglet. It holds appends until every
// replica has the whole log durably, and then asks the controller. From then on, only the next partition epoch can tell
// who decides, so the hold lasts until that arrives.
type join struct {
	partitionEpoch int32
	heldSince      time.Time // zero unless appends are held
	notBefore      time.Time
	asked          *logletreport.Join
}

// joiner carries out the joins of the partitions that this broker leads.
type joiner struct {
	images  metadata.Images
	loglets *loglet.Set
	joining *partitionSet[*inSyncReplicas]
	log     *slog.Logger
}

func (jr *joiner) run(ctx context.Context) error {
	all := joins{waiting: map[*inSyncReplicas]*join{}, held: map[*inSyncReplicas]*join{}}
	for ctx.Err() == nil {
		all.add(jr.joining.take())
		if len(all.waiting)+len(all.held) == 0 {
			select {
			case <-jr.joining.kick:
			case <-ctx.Done():
			}
			continue
		}
		asked, pause := all.advance(jr.images.Current(), time.Now()), joinPoll
		if len(all.held) > 0 && (len(asked) == 0 || jr.askToJoin(ctx, asked)) {
			pause = heldPoll
		}
		sleep.For(ctx, pause)
	}
	return nil
}

// joins are the joins under way, by whether they hold appends. No more do so at a time than fit into a report.
type joins struct {
	waiting, held map[*inSyncReplicas]*join
	polled        time.Time // when the waiting ones were last advanced
}

func (js *joins) add(partitions map[*inSyncReplicas]struct{}) {
	for r := range partitions {
		if js.waiting[r] == nil && js.held[r] == nil {
			js.waiting[r] = &join{partitionEpoch: -1}
		}
	}
}

// advance takes the next step of each join, drops those that are over, and returns the requests for the controller.
func (js *joins) advance(img *metadata.Image, now time.Time) (asked []logletreport.Join) {
	due := slices.Collect(maps.Keys(js.held))
	if now.Sub(js.polled) >= joinPoll {
		js.polled, due = now, slices.AppendSeq(due, maps.Keys(js.waiting))
	}
	slices.SortFunc(due, func(a, b *inSyncReplicas) int { return a.key.compare(b.key) })
	for _, r := range due {
		j := cmp.Or(js.held[r], js.waiting[r])
		delete(js.held, r)
		delete(js.waiting, r)
		switch {
		case !r.advanceJoin(j, img, len(js.held) < loglet.MaxReported, now):
		case j.heldSince.IsZero():
			js.waiting[r] = j
		default:
			js.held[r] = j
			if j.asked != nil {
				asked = append(asked, *j.asked)
			}
		}
	}
	return asked
}

// askToJoin reports whether the controller has answered.
func (jr *joiner) askToJoin(ctx context.Context, asked []logletreport.Join) bool {
	limited, cancel := context.WithTimeout(ctx, isrTimeout)
	defer cancel()
	err := jr.loglets.Join(limited, asked)
	if err != nil && ctx.Err() == nil {
		jr.log.Warn("cannot hand partitions to their consensus backend; their appends wait", "partitions", len(asked), "error", err)
	}
	return err == nil
}

// advanceJoin reports false if this broker no longer leads a joining partition.
func (r *inSyncReplicas) advanceJoin(j *join, img *metadata.Image, mayHold bool, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	l := r.current()
	if l == nil || !l.mine || l.slot == nil {
		return false
	}
	if j.partitionEpoch != l.partitionEpoch {
		*j = join{partitionEpoch: l.partitionEpoch}
	}
	if target, ok := img.Loglet(l.slot.Loglet); !l.held && !l.withheld && ok && target.Ready() && mayHold && !now.Before(j.notBefore) && r.leader.followersKnow(l) {
		j.heldSince, l = now, r.hold(l, true)
	}
	switch end, drained := r.drained(l); {
	case !l.held || j.asked != nil:
	case drained:
		j.asked = &logletreport.Join{Topic: r.key.topic, Partition: r.key.partition, PartitionEpoch: l.partitionEpoch, End: end}
	case now.Sub(j.heldSince) > maxDrain:
		j.heldSince, j.notBefore = time.Time{}, now.Add(drainPause)
		r.hold(l, false)
		r.wakeAll()
	}
	return true
}

// hold publishes l again, with or without a hold on writes. The caller holds mu.
func (r *inSyncReplicas) hold(l *leadership, held bool) *leadership {
	next := *l
	next.held = held
	r.leadership.Store(&next)
	return &next
}

// drained returns the log's end if no write is under way and every replica has all of the log durably. The caller
// holds mu.
func (r *inSyncReplicas) drained(l *leadership) (end int64, ok bool) {
	if r.writing.Load() > 0 { // first: a write that starts later sees the hold
		return 0, false
	}
	start, end := r.start(), r.log.End()
	behind := func(id int32) bool {
		f := r.leader.followers.Position(id)
		return id != l.leader && (f.Durable != end || f.Start < start)
	}
	return end, r.log.Durable() == end && r.highWatermark.Load() == end && !slices.ContainsFunc(l.replicas, behind)
}

// followersKnow reports whether every follower has applied l's partition epoch. From then on, the ends that they report
// are durable whatever wal.sync says. The caller holds mu.
func (lr *leaderRole) followersKnow(l *leadership) bool {
	return !slices.ContainsFunc(l.replicas, func(id int32) bool {
		return id != l.leader && lr.followers.Position(id).PartitionEpoch < l.partitionEpoch
	})
}
