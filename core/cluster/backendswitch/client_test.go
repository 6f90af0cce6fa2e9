package backendswitch

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// Invariant 1.
func TestOldLogDoesNotCountAfterTheHandOver(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		n := c.node(1)
		c.switchUntil(StepHandOver)
		c.fail(StepBegin, consensus.ErrOverloaded)
		_, changed := n.LeaderFor(consensus.Metadata)
		c.resume(StepHandOver)
		equal(c, "the controller was woken", closed(changed), true)

		sealed, late := n.image(), metadata.TopicRecord{Name: "late", ID: metadata.UUID{9}}
		is(c, n.commit(c.Context(), late), consensus.ErrNotLeader)
		is(c, n.TransferLeadership(c.Context(), consensus.Metadata, 2), consensus.ErrNotLeader)
		data, err := metadata.EncodeRecords([]metadata.Record{late})
		c.ok(err)
		c.ok(propose(c.T, n.backend(0), sealed.Gate, data).Err)
		c.elect(0, 1)
		status, err := n.Status(c.Context(), consensus.Metadata)
		c.ok(err)
		equal(c, "leadership", leadership(n), consensus.Leadership{Term: sealed.Term})
		equal(c, "leadership in the status", status.Leadership, leadership(n))

		c.resume(StepBegin)
		equal(c, "the records are unchanged", n.image().SameRecords(sealed), true)
		c.wantSettled(1)
	})
}

// The term may lie beyond a hand-over, and the next log would use it again.
func TestFrozenNodeShowsATermOnlyOnceItIsApplied(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		n := c.node(2)
		c.switchUntil(StepCopy)
		n.backend(0).SetPaused(true)
		c.elect(0, 2)
		lead, changed := n.LeaderFor(consensus.Metadata)
		equal(c, "leadership", lead, consensus.Leadership{Term: n.image().Term})
		n.backend(0).SetPaused(false)
		synctest.Wait()
		equal(c, "woken", closed(changed), true)
		equal(c, "role", leadership(n).Role, consensus.LeaderReady)
	})
}

func TestReadIndexSeesWritesInTheNextLog(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		n := c.node(2)
		read := func() (uint64, uint64, error) {
			ctx, cancel := context.WithTimeout(c.Context(), time.Second)
			defer cancel()
			return n.ReadIndex(ctx, consensus.Metadata)
		}
		_, _, err := read()
		is(c, err, consensus.ErrNotLeader)

		c.switchUntil(StepHandOver)
		c.fail(StepRetire, consensus.ErrOverloaded)
		n.backend(0).SetPaused(true)
		n.backend(1).SetPaused(true)
		c.resume(StepHandOver)
		c.elect(0, 2)
		for _, paused := range []bool{true, false} { // before and after the node applies the hand-over
			n.backend(0).SetPaused(paused)
			_, _, err = read()
			is(c, err, consensus.ErrTimeout)
		}

		c.elect(1, 2)
		time.AfterFunc(heartbeat, func() { n.backend(1).SetPaused(false) })
		index, term, err := read()
		c.ok(err)
		equal(c, "index", index, c.node(3).image().Index)
		equal(c, "term", term, c.node(3).image().Term)
	})
}

func TestSubscriptionContinuesInTheNextLog(t *testing.T) {
	inCluster(t, 1, func(c *cluster) {
		c.switchUntil(StepBegin)
		n := c.node(1)
		sealed := n.image()
		n.OnImage(sealed, metadata.Empty()) // so that the subscription starts in the old log
		time.AfterFunc(heartbeat, func() {
			n.OnImage(metadata.Empty(), sealed)
			c.fail(StepBegin, nil)
		})
		ctx, cancel := context.WithTimeout(c.Context(), time.Second)
		defer cancel()
		var last uint64
		is(c, n.Subscribe(ctx, consensus.Metadata, 1, func(b consensus.Batch) error {
			equal(c, "first index", b.Entries[0].Index, last+1)
			last += uint64(len(b.Entries))
			equal(c, "commit index", b.Commit, last)
			return nil
		}), context.DeadlineExceeded)
		equal(c, "last index", last, n.image().Index)
		c.wantSettled(1)
	})
}

func TestMembersDoNotChangeDuringASwitch(t *testing.T) {
	for _, step := range []string{StepFreeze, StepCopy, StepBegin} {
		inCluster(t, 3, func(c *cluster) {
			c.switchUntil(step)
			is(c, changeMember(c.Context(), c.node(1), consensus.Demote, 2), errSwitching)
			c.resume(step)
			c.ok(changeMember(c.Context(), c.node(3), consensus.Demote, 2))
		})
	}
}

func TestNewLeaderAppliesTheLogBeforeItChangesMembers(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		n := c.node(2)
		n.backend(0).SetPaused(true)
		c.elect(0, 2)
		is(c, changeMember(c.Context(), n, consensus.Demote, 3), consensus.ErrConfigPending)
		n.backend(0).SetPaused(false)
		synctest.Wait()
		c.ok(changeMember(c.Context(), n, consensus.Demote, 3))
	})
}

func TestUnsupportedOperationsSayWhatToDo(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		n := c.node(2)
		c.ok(c.node(1).TransferLeadership(c.Context(), consensus.Metadata, 2))
		synctest.Wait()
		c.fail("change", consensus.ErrUnsupported)
		c.fail("transfer", consensus.ErrUnsupported)
		for advice, err := range map[string]error{
			"and switch back":        changeMember(c.Context(), n, consensus.Demote, 3),
			"leaves its replica out": changeMember(c.Context(), n, consensus.Remove, 3),
			"voters elect a leader":  n.TransferLeadership(c.Context(), consensus.Metadata, 3),
		} {
			is(c, err, consensus.ErrUnsupported)
			if !strings.HasSuffix(err.Error(), advice) {
				c.Errorf("got %q, want it to end with %q", err, advice)
			}
		}
	})
}

func TestRestartFromASnapshotOfALaterGeneration(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		c.switchTo("new")
		n, last := c.node(2), uint64(len(c.log(1).Entries()))
		n.backend(1).WantSnapshot(last)
		synctest.Wait()
		c.ok(n.backend(1).Compact(last))
		n.stop()
		n.start()
		c.wantSettled(1)
	})
}

func TestCertificatesReachEveryRunningBackend(t *testing.T) {
	inCluster(t, 1, func(c *cluster) {
		n := c.node(1)
		c.switchUntil(StepFreeze)
		n.did()
		c.ok(n.ReloadPeerTLS(c.Context(), consensus.PeerTLS{}))
		equal(c, "actions", n.did(), "reload 0, reload 1")
	})
}

func errorOf[T any](_ T, err error) error { return err }

func TestObserverHasNoLog(t *testing.T) {
	l, ctx, g := New(Config{}, slog.New(slog.DiscardHandler)), t.Context(), consensus.Metadata
	_, _, readErr := l.ReadIndex(ctx, g)
	_, _, snapshotErr := l.Snapshot(ctx, g)
	for _, err := range []error{readErr, snapshotErr, l.SaveSnapshot(ctx, g, consensus.SnapshotMeta{}, nil), errorOf(l.Members(ctx, g)), errorOf(l.Status(ctx, g))} {
		is(t, err, consensus.ErrUnavailable)
	}
	for _, err := range []error{l.Propose(ctx, consensus.Proposal{}).Err, l.TransferLeadership(ctx, g, 1), errorOf(l.ChangeMembers(ctx, g, 0, nil))} {
		is(t, err, consensus.ErrNotLeader)
	}
	is(t, errorOf(l.Metrics(ctx)), consensus.ErrUnsupported)
	_, member := l.Generation()
	equal(t, "member", member, false)
	equal(t, "leadership", leadership(l), consensus.Leadership{})
	equal(t, "description", l.Describe(), consensus.Description{})
	equal(t, "health", l.Health().State, "stopped")
}

// cancelsFirst is a backend that, like the host, reports the end of its context rather than the handler's error.
type cancelsFirst struct{ consensus.Client }

func (cancelsFirst) Subscribe(ctx context.Context, _ consensus.GroupID, _ uint64, handle func(consensus.Batch) error) error {
	_ = handle(consensus.Batch{})
	<-ctx.Done()
	return ctx.Err()
}

// The next log may begin while the publishers still work on the hand-over. Any other error would end the broker.
func TestSubscriptionEndsWithTheHandlersError(t *testing.T) {
	l := &Log{}
	l.image.Set(metadata.Empty())
	l.current.Set(newLink(Generation{}, cancelsFirst{}))
	is(t, l.Subscribe(t.Context(), consensus.Metadata, 1, func(consensus.Batch) error {
		l.current.Set(newLink(Generation{Number: 1}, cancelsFirst{}))
		return consensus.ErrUnsupported
	}), consensus.ErrUnsupported)
}
