package conformance

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/quorate/quorate/consensus"
)

var deliveryCases = []Case{
	{Number: 7, Name: "positions", Level: 1, Nodes: 1, Rules: []string{"D1", "D2", "D4", "D6", "R1"}, run: positions},
	{Number: 6, Name: "a host that does not read", Level: 1, Nodes: 1, Rules: []string{"P6", "D2"}, Process: true, run: slowReader},
	{Number: 22, Name: "groups are apart", Level: 1, Nodes: 1, Rules: []string{"MULTI_GROUP"}, Needs: consensus.CapMultiGroup, run: manyGroups},
}

var errEnough = errors.New("enough")

// readEntries collects entries from index from on, until there are count or the wait is over.
func readEntries(l *lab, c consensus.Client, g consensus.GroupID, from uint64, count int, wait time.Duration) (entries []consensus.Entry, err error) {
	ctx, cancel := context.WithTimeout(l.ctx, wait)
	defer cancel()
	err = c.Subscribe(ctx, g, from, func(b consensus.Batch) error {
		entries = append(entries, b.Entries...)
		if len(entries) >= count {
			return errEnough
		}
		return nil
	})
	if errors.Is(err, errEnough) {
		err = nil
	}
	return entries, err
}

func positions(l *lab) {
	l.cluster.startAll(consensus.OpenBootstrap)
	l.load.commit(100, 16)
	l.load.converge()
	checkReadIndex(l)
	n := l.cluster.nodes[0]
	last := n.applied()
	for _, from := range []uint64{1, last / 2, last} {
		entries, err := readEntries(l, n.client(), consensus.Metadata, from, int(last-from)+1, l.opts.Patience)
		if err != nil || len(entries) < int(last-from)+1 || entries[0].Index != from {
			l.checks.breaks("D2", "from %d of %d: %d entries, %v", from, last, len(entries), err)
		}
	}
	wantAheadOfLog(l, n)
	type answer struct {
		entries []consensus.Entry
		err     error
	}
	next := make(chan answer, 1)
	l.load.background.Go(func() {
		entries, err := readEntries(l, n.client(), consensus.Metadata, last+1, 1, l.opts.Patience)
		next <- answer{entries, err}
	})
	l.pause(20 * time.Millisecond) // so that it is usually waiting at the end of the log
	l.load.commit(1, 1)
	if a := <-next; a.err != nil || len(a.entries) == 0 || a.entries[0].Index != last+1 {
		l.checks.breaks("D1", "a subscriber at the end of the log gets %d entries: %v", len(a.entries), a.err)
	}
	for range l.scale(3, 10, 50) {
		l.inTime(timeLimit{"D6", "reporting a commit", time.Second}, func() lap {
			l.load.commit(1, 1)
			committed := l.checks.highestCommitted()
			return measure(func() {
				l.cluster.eventually("D6", "a batch reports the commit", func() bool { return n.hasHeardOf(committed) })
			})
		})
	}
}

// wantAheadOfLog subscribes just beyond the end of the log. A backend may append INTERNAL entries at any time, so if the
// log has grown meanwhile, it subscribes far beyond.
func wantAheadOfLog(l *lab, n *node) {
	end := func() uint64 {
		s, err := statusOf(l, n)
		if err != nil {
			l.giveUp("L3", "replica %d does not report its status: %v", n.id, err)
		}
		return max(s.LastIndex, n.applied())
	}
	for _, distance := range []uint64{2, 1 << 30} {
		from := end() + distance
		_, err := readEntries(l, n.client(), consensus.Metadata, from, 1, l.opts.Patience)
		if errors.Is(err, consensus.ErrAheadOfLog) {
			return
		}
		if last := end(); from > last+1 {
			l.checks.breaks("D4", "from %d, the log ends at %d: %v", from, last, err)
			return
		}
	}
}

// slowReader leaves a subscription unread while the log grows.
func slowReader(l *lab) {
	l.cluster.startAll(consensus.OpenBootstrap)
	n, at := l.cluster.leader()
	ctx, cancel := context.WithCancel(l.ctx)
	defer cancel()
	l.load.background.Go(func() {
		_ = n.client().Subscribe(ctx, consensus.Metadata, 1, func(consensus.Batch) error {
			<-ctx.Done()
			return ctx.Err()
		})
	})
	padding := strings.Repeat("x", 64<<10)
	inflight := int(min(8, l.described.Limits.MaxInflightProposals))
	grow := func(count int) {
		var window []<-chan consensus.Result
		for range count {
			if window = append(window, l.load.propose(n, at.Term, l.load.command()+padding)); len(window) == inflight {
				l.load.mustCommit(window[0])
				window = window[1:]
			}
		}
		for _, w := range window {
			l.load.mustCommit(w)
		}
	}
	grow(200)
	before := privateBytes(n.process())
	const step = 800 // 50 MiB
	for done := range l.scale(2, 5, 20) {
		grow(step)
		if after := privateBytes(n.process()); after > before+192<<20 {
			l.giveUp("P6", "%d MiB were committed while a subscriber did not read, and the process grew from %d to %d MiB",
				(done+1)*step/16, before>>20, after>>20)
		}
		l.load.converge()
		mustSave(l, n, 0) // a live host saves snapshots even if a subscriber is stalled
	}
}

// manyGroups opens several groups and writes to all of them.
func manyGroups(l *lab) {
	count := min(l.scale(8, 50, 100), int(l.described.Limits.MaxGroups))
	for id := 2; id <= count; id++ {
		l.cluster.extra = append(l.cluster.extra, consensus.GroupID(id))
	}
	l.cluster.startAll(consensus.OpenBootstrap)
	c := l.cluster.nodes[0].client()
	for _, g := range l.cluster.extra {
		var at consensus.Leadership
		l.cluster.eventually("T4", fmt.Sprintf("group %d has a leader", g), func() bool {
			at, _ = c.LeaderFor(g)
			return at.Role == consensus.LeaderReady
		})
		for sequence := uint64(1); sequence <= 5; sequence++ {
			data := consensus.Envelope{ExpectedTerm: at.Term, Sequence: sequence, Payload: fmt.Appendf(nil, "group %d", g)}.Append(nil)
			if r := l.load.await(c.Enqueue(consensus.Proposal{Group: g, Term: at.Term, Sequence: sequence, Data: data})); r.Outcome != consensus.Committed {
				l.checks.breaks("MULTI_GROUP", "group %d: %s: %v", g, r.Outcome, r.Err)
			}
		}
	}
	l.load.commit(10, 4)
	for _, g := range l.cluster.extra {
		entries, err := readEntries(l, c, g, 1, 6, l.opts.Patience)
		if err != nil {
			l.checks.breaks("MULTI_GROUP", "group %d: read: %v", g, err)
		}
		for _, e := range entries {
			if env, err := consensus.ParseEnvelope(e.Data); !e.Internal && (err != nil || string(env.Payload) != fmt.Sprintf("group %d", g)) {
				l.checks.breaks("MULTI_GROUP", "group %d holds %q at %d: %v", g, env.Payload, e.Index, err)
			}
		}
	}
	l.load.converge()
}
