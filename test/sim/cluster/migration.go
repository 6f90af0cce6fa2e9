package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
)

const (
	copiesAreExact    invariant = "a mirror has the source's committed records"
	oneWriterPerEpoch invariant = "a mirror and clients never share an epoch"
	noCopiedProducers invariant = "a mirror has no producers"
	sourceIsOnlyRead  invariant = "a source is only read"
	lossStopsMirrors  invariant = "a mirror stops if and only if its source has lost records"
	copiedOffsetsHold invariant = "copied offsets neither skip nor rewind"
	promotedIsWhole   invariant = "a promoted topic lacks nothing"
)

// mirrorEnding is what becomes of a mirror amid the faults.
type mirrorEnding string

const (
	followsOn   mirrorEnding = "the mirror follows"
	isPromoted  mirrorEnding = "the mirror is promoted"
	isForced    mirrorEnding = "the mirror is promoted by force"
	isTruncated mirrorEnding = "the source is truncated"
	isRewritten mirrorEnding = "the source is restored"
	isOvertaken mirrorEnding = "the source overtakes the mirror"
	isReplaced  mirrorEnding = "the source is replaced"
)

var mirrorEndings = []mirrorEnding{followsOn, isPromoted, isForced, isTruncated, isRewritten, isOvertaken, isReplaced}

func (f mirrorEnding) stops() bool { return f != followsOn && f != isPromoted && f != isForced }

// Mirrors is like Run, for the series that adds a mirror to random faults, bad disks and lasting faults.
func Mirrors(ctx context.Context, number uint64, w io.Writer, verbose bool) error {
	return run(ctx, seed(number), mirrorPlan(seed(number)), w, verbose)
}

func mirrorPlan(s seed) plan {
	p, r, f := newPlan(s), s.stream("mirror"), mirrorEndings[int(s)%len(mirrorEndings)]
	switch o := ordealOf(1 + r.Uint64N(2*uint64(Ordeals()))); {
	case s%10 == 0 && !o.common():
		p, f = o.newPlan(s), followsOn
	case s%3 == 0 && !diskPlan(s).mishap.is(fatal) && diskPlan(s).mishap.victims != 2:
		p = diskPlan(s)
	default: // a mirror is on in-sync replicas, whatever the other topics do
		delete(p.settings, "wal.sync")
		p.moves.lazy, p.settings["min.insync.replicas"] = false, "2"
	}
	p.mirror = f
	return p
}

// migration is what the actors around a mirror share.
type migration struct {
	*origin
	copied    atomic.Int64 // the offset of a record that has been read from the first partition's copy, or -1
	struck    atomic.Bool  // the ending has happened
	quiet     atomic.Bool  // the source's producers have stopped
	promoting atomic.Bool  // a promotion has been requested
}

func (c *cluster) mirrorActors(ctx context.Context) []actor {
	m := &migration{origin: c.origin}
	m.copied.Store(-1)
	operator := &migrator{client: c.newClient(ctx, "migrator"), m: m}
	operator.insist(ctx, operator.create)
	operator.due = time.Now().Add(between(operator.rand, time.Second, 8*time.Second))
	reader := &copyReader{client: c.newClient(ctx, "copy reader"), m: m, progressed: time.Now()}
	committer := &copyCommitter{client: c.newClient(ctx, "copy committer"), m: m}
	return []actor{
		{c.newClient(ctx, "source"), 200 * time.Millisecond, m.live, nil},
		{operator.client, 600 * time.Millisecond, operator.step, operator.finish},
		{reader.client, 400 * time.Millisecond, reader.step, nil},
		{committer.client, 600 * time.Millisecond, committer.step, nil},
	}
}

// live is a step in the life of the source.
func (m *migration) live(context.Context) error {
	m.change(func() {
		first, l := m.logs[0], oneOf(m.rand, m.logs...)
		switch n := m.rand.IntN(60); {
		case m.quiet.Load():
		case n < 3:
			m.elect(l)
		case n == 3 && m.c.plan.ordeal == nil:
			m.away.extend(between(m.rand, 0, time.Second))
		case n == 4 && len(m.logs) < 3:
			m.addPartition(0)
		case n == 5 && !m.struck.Load():
			first.start = max(first.start, m.copied.Load()-8)
		case n < 12:
			m.finishAll(first)
			m.produce(first, 0)
		default:
			m.write(l)
		}
		first.committed = first.end // as a read_uncommitted consumer would
	})
	return nil
}

// migrator is the mirror's operator, and brings about its ending.
type migrator struct {
	*client
	m     *migration
	due   time.Time
	whole bool // a promotion has reported that nothing is missing
}

// Request implements kmsg.Requestor for the calls of package mirrors.
func (o *migrator) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	return call[*kmsg.DescribeLogDirsResponse](ctx, o.client, o.anyBroker(), 4, req)
}

func (o *migrator) create(ctx context.Context) error {
	order := mirrors.Order{Source: originName, Topics: []string{"*"}, BytesPerSecond: new(oneOf[int64](o.rand, 0, 20_000))}
	if o.plan.mirror == isPromoted {
		order.BytesPerSecond = new(int64(6000)) // so that the last records take a while
	}
	if _, err := mirrors.Create.Do(ctx, o, order); err != nil {
		return err
	}
	_, err := o.describe(ctx, o.anyBroker(), mirroredTopic)
	return err
}

func (o *migrator) promoted() bool {
	t, _ := o.auditor.newest().Topic(mirroredTopic)
	return !o.auditor.newest().IsMirrored(t.ID)
}

func (o *migrator) step(ctx context.Context) error {
	if copied := o.m.copied.Load(); copied >= 0 && time.Now().After(o.due) && !o.m.struck.Swap(true) {
		o.trace.add("FAULT", anyPartition, "%s, with offset %d copied", o.plan.mirror, copied)
		o.m.change(func() { o.m.strike(copied) })
	}
	if f := o.plan.mirror; o.m.struck.Load() && (f == isPromoted || f == isForced) {
		return o.promote(ctx, f == isForced)
	}
	return nil
}

func (m *migration) strike(copied int64) {
	switch l := m.logs[0]; m.c.plan.mirror {
	case isPromoted:
		for range 60 {
			m.produce(l, 0)
		}
		m.stopProducers()
	case isTruncated, isRewritten:
		m.truncate(l, copied, m.c.plan.mirror == isRewritten)
		m.quiet.Store(true)
	case isOvertaken:
		m.finishAll(l)
		m.produce(l, 0)
		l.start = l.end
	case isReplaced:
		m.topicID[0]++
	}
}

func (m *migration) stopProducers() {
	m.quiet.Store(true)
	for _, l := range m.logs {
		m.finishAll(l)
	}
	m.logs[0].committed = m.logs[0].end
}

func (o *migrator) promote(ctx context.Context, force bool) error {
	if o.promoted() {
		return nil
	}
	o.whole = !force
	o.m.promoting.Store(true)
	_, err := mirrors.Promote.Do(ctx, o, mirrors.Promotion{Topics: []string{mirroredTopic}, Force: force})
	o.trace.add(o.name, anyPartition, "promotes the mirror, by force %v: %v", force, err)
	return err
}

// finish promotes the mirror, and checks what it has.
func (o *migrator) finish(ctx context.Context) error {
	o.m.change(o.m.stopProducers)
	stops := o.m.struck.Load() && o.plan.mirror.stops()
	if err := o.checkStopped(ctx, stops); err != nil {
		return err
	}
	if err := o.promote(ctx, stops); err != nil {
		return err
	}
	reader := &copyReader{client: o.client, m: o.m}
	t, _ := o.auditor.newest().Topic(mirroredTopic)
	if o.whole && len(t.Partitions) != len(o.m.logs) {
		o.history.violate(promotedIsWhole, anyPartition, "the topic has %d of %d partitions", len(t.Partitions), len(o.m.logs))
	}
	for p := range int32(len(t.Partitions)) {
		if err := reader.write(ctx, p); err != nil {
			return err
		}
		got, err := reader.read(ctx, p)
		if err != nil {
			return err
		}
		if o.whole && got.copyEnd != o.m.logs[p].end {
			return &violation{promotedIsWhole, anyPartition, fmt.Sprintf("the copy of partition %d ends at %d, and the source at %d", p, got.copyEnd, o.m.logs[p].end)}
		}
	}
	offset, err := (&copyCommitter{client: o.client}).fetch(ctx, stayingGroup)
	if want := o.m.logs[0].committed; err == nil && o.whole && offset != want {
		o.history.violate(promotedIsWhole, anyPartition, "the group has offset %d, and had %d at the source", offset, want)
	}
	return err
}

func (o *migrator) checkStopped(ctx context.Context, want bool) error {
	if o.promoted() {
		return nil
	}
	all, err := mirrors.Describe.Do(ctx, o, mirrors.Query{Source: originName})
	if err != nil || len(all[0].Topics) == 0 {
		return errors.Join(errors.New("no status"), err)
	}
	if t := all[0].Topics[0]; (t.State == mirrors.Stopped) != want {
		return &violation{lossStopsMirrors, anyPartition, fmt.Sprintf("%s, and the status is %+v", o.plan.mirror, t)}
	}
	return nil
}
