package backendswitch

import (
	"bytes"
	"context"
	"encoding/json"
	"maps"
	"sync"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/sleep"
)

const (
	// decisionInterval is the longest time between two decisions while there is a wish or a switch.
	decisionInterval = 200 * time.Millisecond
	// membersTimeout bounds the question for the members.
	membersTimeout = time.Second
	// reminderInterval is how long a step may wait before the log names the nodes that it waits for.
	reminderInterval = 10 * time.Second
)

// Controller is this broker's controller.
type Controller interface {
	// RecordSwitch commits a state that follows the committed one. It fails unless the controller is active.
	RecordSwitch(ctx context.Context, next metadata.Switch) error
	// Silent reports whether the controller is active and counts a broker as dead.
	Silent(broker int32) bool
}

// conductor takes the controller's steps. It remembers only what the next heartbeats would tell it again, so
// any controller can continue a switch.
type conductor struct {
	l     *Log
	heard signal

	mu      sync.Mutex
	term    uint64 // in which the reports were heard
	reports map[int32]report
	raw     map[int32][]byte // the reports as they were sent
	status  []byte           // encoded; nil if there is nothing to say

	// The rest belongs to Conduct.
	stage    stage
	since    time.Time // when stage began
	logged   Status
	loggedAt time.Time
}

// stage is a period with a time limit of its own.
type stage struct {
	term, attempt uint64
	step          metadata.SwitchStep
}

// Heard implements controller.Switches.
func (l *Log) Heard(broker int32, message []byte) []byte {
	c := l.conductor
	lead, _ := l.LeaderFor(consensus.Metadata)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.enterLocked(lead.Term)
	if bytes.Equal(message, c.raw[broker]) {
		return c.status
	}
	var r report
	if len(message) == 0 || json.Unmarshal(message, &r) != nil { // a switch waits for a member that it cannot understand
		delete(c.reports, broker)
		delete(c.raw, broker)
	} else {
		c.reports[broker], c.raw[broker] = r, bytes.Clone(message)
	}
	c.heard.Wake()
	return c.status
}

// enterLocked forgets the reports of another term, since which their senders may have told other controllers more.
func (c *conductor) enterLocked(term uint64) {
	if c.reports == nil || c.term != term {
		c.term, c.reports, c.raw = term, map[int32]report{}, map[int32][]byte{}
	}
}

// Conduct starts, advances and gives up switches whenever this broker is the active controller. It returns nil
// when ctx ends.
func (l *Log) Conduct(ctx context.Context, controller Controller) error {
	c := l.conductor
	for ctx.Err() == nil {
		_, heard := c.heard.Get()
		lead, moved := l.LeaderFor(consensus.Metadata)
		img, newer := l.image.Get()
		var tick <-chan time.Time
		switch {
		case lead.Role != consensus.LeaderReady:
			newer = nil
			c.publish(notice{})
		case img.Index >= lead.ReadyIndex && c.act(ctx, controller, lead.Term, img):
			tick = time.After(decisionInterval)
		}
		select {
		case <-heard:
		case <-moved:
		case <-newer:
		case <-tick:
		case <-ctx.Done():
		}
	}
	return nil
}

// act makes one decision and records it. It returns false if there is neither a wish nor a switch.
func (c *conductor) act(ctx context.Context, controller Controller, term uint64, img *metadata.Image) bool {
	if now := (stage{term, img.Switch.Highest, img.Switch.Step}); now != c.stage {
		c.stage, c.since = now, time.Now()
	}
	c.mu.Lock()
	c.enterLocked(term)
	reports := maps.Clone(c.reports)
	c.mu.Unlock()
	refused := refusedReloads(reports, img)
	if !anyWish(reports) && img.Switch.Step == metadata.NoSwitch {
		c.publish(notice{RefusedReloads: refused})
		return false
	}
	current, _ := c.l.Generation()
	members, err := c.members(ctx)
	if err != nil {
		c.l.log.Debug("the members of the metadata log are not known", "error", err)
		return true
	}
	s := situation{
		cfg: c.l.cfg, img: img, current: current, members: members, fixed: hasFixedMembers(c.l.Describe()), reports: reports,
		silent: controller.Silent, elapsed: time.Since(c.since),
	}
	next, status := s.decide()
	c.publish(notice{Status: status, RefusedReloads: refused, Plugins: s.plugins()})
	if next == nil {
		return true
	}
	if err := controller.RecordSwitch(ctx, *next); err != nil {
		c.l.log.Debug("a step of the switch was not recorded", "step", stepThatRecords(*next), "error", err)
		sleep.For(ctx, retryPause)
		c.heard.Wake() // decide again
	} else if stepThatRecords(*next) == stepAbort {
		c.l.log.Warn("switch of the consensus backend given up", "from", next.From, "to", next.To, "step", status.Step, "reason", next.GivenUp)
	}
	return true
}

func anyWish(reports map[int32]report) bool {
	for _, r := range reports {
		if r.Wish.Backend != "" {
			return true
		}
	}
	return false
}

// refusedReloads leaves out the brokers that are down, because they read their files again when they start.
func refusedReloads(reports map[int32]report, img *metadata.Image) map[int32]string {
	refused := map[int32]string{}
	for id, r := range reports {
		b, registered := img.Broker(id)
		if registered && !b.Fenced && r.RefusedReload != "" {
			refused[id] = r.RefusedReload
		}
	}
	return refused
}

// members counts a call of ChangeMembers as pending even before the backend has seen it.
func (c *conductor) members(ctx context.Context) (consensus.Membership, error) {
	ctx, cancel := context.WithTimeout(ctx, membersTimeout)
	defer cancel()
	changing := c.l.changing.Load() > 0
	m, err := c.l.Members(ctx, consensus.Metadata)
	m.Pending = m.Pending || changing || len(m.Outgoing) > 0
	return m, err
}

// publish passes the status to the brokers' next heartbeats, and logs what is new in it.
func (c *conductor) publish(n notice) {
	s := n.Status
	var encoded []byte
	if len(s.Wishes) > 0 || s.Step != "" || len(n.RefusedReloads) > 0 {
		encoded = c.l.encode(n)
	}
	c.mu.Lock()
	c.status = encoded
	c.mu.Unlock()

	switch {
	case s.Step != "" && s.Step != c.logged.Step:
		c.l.log.Info("switching the consensus backend", "from", s.From, "to", s.To, "step", s.Step, "waiting_for", s.WaitingFor)
	case s.Step != "" && time.Since(c.loggedAt) >= max(reminderInterval, c.loggedAt.Sub(c.since)):
		c.l.log.Warn("the switch of the consensus backend is waiting", "from", s.From, "to", s.To, "step", s.Step, "waiting_for", s.WaitingFor)
	case s.Blocked != "" && s.Blocked != c.logged.Blocked:
		c.l.log.Info("another consensus backend is configured, but no switch starts yet", "wishes", s.Wishes, "reason", s.Blocked)
	case s.Step != "":
		return
	}
	c.logged, c.loggedAt = s, time.Now()
}
