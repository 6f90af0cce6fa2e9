package reassignment

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/protocol/adminrpc"
)

var (
	errCannotCheck = errors.New("the brokers cannot check their replicas, or do not let this client ask for it")
	errDamaged     = errors.New("its replica is damaged")
)

// checkCopies has one replica in sync of every partition that has left these brokers read from its disk. If that one
// fails, the next gets its turn. The brokers themselves are not asked.
func (c *cluster) checkCopies(ctx context.Context, emptied drain, progress *progress) error {
	s, err := c.snapshot(ctx)
	if err != nil {
		return err
	}
	due, err := c.movedOff(ctx, s, emptied)
	if err != nil {
		return err
	}
	for scrubs := due.assign(s); len(scrubs) > 0; scrubs = due.assign(s) {
		if err := c.follow(ctx, scrubs, progress); err != nil {
			return err
		}
		for _, done := range scrubs {
			if errors.Is(done.err, adminrpc.ErrUnsupported) || errors.Is(done.err, kerr.ClusterAuthorizationFailed) {
				return errCannotCheck
			}
			due.note(done)
		}
	}
	return due.err(emptied)
}

// unchecked holds the partitions without a replica that is known to be intact, and the brokers that have failed for each.
type unchecked map[key][]attempt

type attempt struct {
	broker int32
	err    error
}

// movedOff returns the partitions that have left the brokers, also in earlier runs. In doubt it returns all.
func (c *cluster) movedOff(ctx context.Context, s *snapshot, emptied drain) (unchecked, error) {
	listed, complete := map[key]bool{}, true
	for _, id := range emptied {
		var moved adminrpc.MovedOff
		err := c.ask(ctx, "list the partitions that have moved", func(ctx context.Context, controller kmsg.Requestor) (err error) {
			if moved, err = adminrpc.ListMovedOff.Do(ctx, controller, id); errors.Is(err, adminrpc.ErrUnsupported) || errors.Is(err, kerr.ClusterAuthorizationFailed) {
				return nil
			}
			return err
		})
		if err != nil {
			return nil, err
		}
		complete = complete && moved.Complete
		for topic, numbers := range moved.Partitions {
			for _, n := range numbers {
				listed[key{topic, n}] = true
			}
		}
	}
	due := unchecked{}
	for k := range s.partitions {
		if listed[k] || !complete {
			due[k] = nil
		}
	}
	return due, nil
}

// assign gives each partition to a replica in sync that has not been tried.
func (u unchecked) assign(s *snapshot) (scrubs []*scrub) {
	byBroker := map[int32]*scrub{}
	for _, k := range sortedKeys(u) {
		isr := s.partitions[k].isr
		at := slices.IndexFunc(isr, func(id int32) bool {
			return s.isUp(id) && !slices.ContainsFunc(u[k], func(a attempt) bool { return a.broker == id })
		})
		if at < 0 {
			continue
		}
		if byBroker[isr[at]] == nil {
			byBroker[isr[at]] = &scrub{broker: isr[at]}
			scrubs = append(scrubs, byBroker[isr[at]])
		}
		byBroker[isr[at]].keys = append(byBroker[isr[at]].keys, k)
	}
	return scrubs
}

// note takes the outcome of a scrub that has ended.
func (u unchecked) note(s *scrub) {
	damaged, listed := map[key]bool{}, 0
	for _, d := range s.state.Damage {
		if d.State != adminrpc.Repaired {
			damaged[key{d.Topic, d.Partition}], listed = true, listed+1
		}
	}
	for _, k := range s.keys {
		switch {
		case s.err != nil:
			u[k] = append(u[k], attempt{s.broker, s.err})
		case damaged[k] || listed < s.state.Unrepaired:
			u[k] = append(u[k], attempt{s.broker, errDamaged})
		default:
			delete(u, k)
		}
	}
}

// err names the partitions that are left, and ends with the remedy.
func (u unchecked) err(emptied drain) error {
	if len(u) == 0 {
		return nil
	}
	var lines []string
	remedy := "start the brokers that are down, and see quorate cluster health"
	for _, k := range sortedKeys(u) {
		line := fmt.Sprintf("%s: no replica in sync is up", k)
		for _, a := range u[k] {
			line = fmt.Sprintf("%s: broker %d: %v", k, a.broker, a.err)
			if errors.Is(a.err, errDamaged) {
				remedy = fmt.Sprintf("start %s, or let it catch up, so that it can repair the damage; if it cannot, do as quorate cluster health says", emptied)
				break
			}
		}
		lines = append(lines, line)
	}
	return fmt.Errorf("the replicas have moved, but no intact one was found for %s:\n%s\n%s", humanize.Plural(len(u), "partition"), some(lines, "\n"), remedy)
}

// A scrub is one broker's reading of some of its replicas.
type scrub struct {
	broker  int32
	keys    []key
	state   adminrpc.Scrub
	movedAt time.Time
	err     error // why it proves nothing
}

func (s *scrub) ended() bool { return s.err != nil || s.state.Done }

// follow starts the scrubs, and returns when all have ended.
func (c *cluster) follow(ctx context.Context, scrubs []*scrub, progress *progress) error {
	for {
		running, left := false, 0
		for _, s := range scrubs {
			if !s.ended() {
				c.update(ctx, s)
			}
			if !s.ended() {
				running, left = true, left+max(1, s.state.Replicas-s.state.ReplicasRead)
			}
		}
		if !running {
			return ctx.Err()
		}
		progress.show(time.Now(), func() string { return humanize.Plural(left, "partition") + " still to check for damage" })
		if err := sleep.OrError(ctx, retryPause); err != nil {
			return err
		}
	}
}

// update starts a scrub, or asks for its progress.
func (c *cluster) update(ctx context.Context, s *scrub) {
	var next adminrpc.Scrub
	if s.state.ID == 0 {
		next, s.err = call(ctx, c, s.broker, adminrpc.StartScrub, adminrpc.ScrubOrder{Partitions: byTopic(s.keys)})
	} else {
		next, s.err = call(ctx, c, s.broker, adminrpc.DescribeScrub, s.state.ID)
	}
	s.err = cmp.Or(s.err, s.observe(time.Now(), next, c.timeout))
}

func (s *scrub) observe(now time.Time, next adminrpc.Scrub, timeout time.Duration) error {
	if s.movedAt.IsZero() || next.BytesRead != s.state.BytesRead || next.ReplicasRead != s.state.ReplicasRead || next.Unrepaired < s.state.Unrepaired {
		s.movedAt = now
	}
	switch s.state = next; {
	case next.Error != "":
		return errors.New(next.Error)
	case next.Done && next.ReplicasRead < len(s.keys):
		return errors.New("not all of its replicas are open")
	case !next.Done && now.Sub(s.movedAt)-stallGrace > timeout:
		return errors.New("its check makes no progress")
	}
	return nil
}
