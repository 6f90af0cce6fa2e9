package grayfailure

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus/sdk/watched"
	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// Node is the broker around a Monitor. Only Probe may block.
type Node struct {
	// Peers is nil on a broker without a cluster listener.
	Peers interbroker.Caller
	// Address returns a broker's cluster listener, for messages.
	Address func(id int32) string
	// Image returns the newest image.
	Image func() *metadata.Image
	// Voters returns the brokers that vote in the metadata log, and Controller the one that leads it.
	Voters     func() []int32
	Controller func() (id int32, ok bool)
	// Answered returns when a controller last answered this broker's heartbeat.
	Answered func() time.Time
	// SidelinedAt returns the index of an image in which that answer showed this broker as sidelined, or 0.
	SidelinedAt func() uint64
	// Work returns a number that changes whenever the broker stores something.
	Work func() uint64
	// Space returns the state of the disk. It may be nil.
	Space func() Space
	// Probe writes to the disk and syncs it.
	Probe func() error
	// Leaders returns the broker's partition leaders. It may be nil.
	Leaders func() Leaders
	// Stopped reports whether the metadata log is stopped, so that no broker is expected to catch up. It may be nil.
	Stopped func() bool
}

// Monitor keeps one broker's vitals. Its methods may be called concurrently, and only Run blocks.
type Monitor struct {
	cfg  Config
	node Node
	log  *slog.Logger

	jobs     jobs
	lag      lag
	applying Step
	applied  atomic.Pointer[metadata.Image]

	mu      sync.Mutex
	reports map[int32]received // has a key for each known peer

	// Run's goroutine publishes these at every tick.
	links   atomic.Pointer[[]*link]
	status  atomic.Pointer[Status]
	verdict atomic.Pointer[Verdict]
	lost    watched.Value[string]

	// These belong to Run's goroutine.
	tenures   tenures
	handover  handover
	deferrals deferrals
	probe     probe
	starved   time.Time // when a tick last came late
	testing   sync.WaitGroup
}

type received struct {
	Report
	at time.Time
}

// New returns a monitor that watches the jobs JobMetadata and JobProbe. It starts nothing.
func New(cfg Config, node Node, log *slog.Logger) *Monitor {
	m := &Monitor{cfg: cfg, node: node, log: log.With("component", "vitals")}
	m.applied.Store(metadata.Empty())
	m.links.Store(new([]*link))
	m.status.Store(&Status{Broker: cfg.BrokerID})
	m.verdict.Store(&Verdict{})
	m.Watch(JobMetadata, func() time.Duration {
		if node.Stopped != nil && node.Stopped() {
			return m.applying.Age()
		}
		return max(m.applying.Age(), m.lag.step.Age())
	})
	m.Watch(JobProbe, m.probe.step.Age)
	return m
}

// Watch adds a job until stop is called. age returns the age of its oldest unfinished step, or 0, and must not block.
// A stall sidelines the whole broker, so a step should not wait for other brokers.
func (m *Monitor) Watch(name string, age func() time.Duration) (stop func()) {
	return m.jobs.watch(name, age)
}

// BeforeImage must be the first publisher of the metadata.Loader.
func (m *Monitor) BeforeImage(_, _ *metadata.Image) { m.applying.Begin() }

// AfterImage must be its last publisher.
func (m *Monitor) AfterImage(_, img *metadata.Image) {
	m.applying.End()
	m.applied.Store(img)
	m.lag.apply(img.Index)
}

// Status returns this broker's view as of the last tick.
func (m *Monitor) Status() Status { return *m.status.Load() }

// Verdict returns the latest verdict. Each tick yields a new pointer.
func (m *Monitor) Verdict() *Verdict { return m.verdict.Load() }

// Lost returns why the other brokers have probably carried on without this one, or "". The channel is closed at the
// next change.
func (m *Monitor) Lost() (why string, changed <-chan struct{}) { return m.lost.Get() }

// Replaced reports whether the controller has fenced this broker, or has sidelined it and it has not recovered yet.
// A sidelined broker that is still the controller has not been replaced: no other could change the metadata sooner.
func (m *Monitor) Replaced() bool {
	self, registered := m.node.Image().Broker(m.cfg.BrokerID)
	if !registered || self.Fenced {
		return true
	}
	if controller, ok := m.node.Controller(); ok && controller == self.ID {
		return false
	}
	return self.Sidelined != "" && !m.Verdict().Well[self.ID]
}

// Reaches reports false while this broker's link to a peer is known to be bad.
func (m *Monitor) Reaches(id int32) bool {
	return !slices.ContainsFunc(m.status.Load().Links, func(l Link) bool { return l.Peer == id && l.State.Bad() })
}

// Recovered reports whether a sidelined peer works again.
func (m *Monitor) Recovered(id int32) bool { return m.Verdict().Recovered[id] }

// Longest returns the longest recent step of one of this broker's jobs, or 0 if none was long.
func (m *Monitor) Longest(job string) time.Duration {
	for _, j := range m.status.Load().Jobs {
		if j.Name == job {
			return j.Longest
		}
	}
	return 0
}

// Check fails while this broker is lost, sidelined or ill.
func (m *Monitor) Check(context.Context) error {
	s, v := m.status.Load(), m.Verdict()
	if f, ill := v.Ill(m.cfg.BrokerID); ill {
		return errors.New(f.Cause)
	}
	switch {
	case v.Stall != "":
		return errors.New(v.Stall)
	case s.Lost != "":
		return errors.New(s.Lost)
	case s.Sidelined != "":
		return fmt.Errorf("this broker is sidelined until it has proved to be well: %s", s.Sidelined)
	}
	return nil
}

// Run keeps the vitals until ctx ends, and then returns nil.
func (m *Monitor) Run(ctx context.Context) error {
	defer m.testing.Wait()
	timer := time.NewTimer(0)
	defer timer.Stop()
	for due := time.Now(); ; {
		select {
		case <-ctx.Done():
			return nil
		case <-timer.C:
		}
		now := time.Now()
		delay := now.Sub(due)
		if delay >= m.cfg.late()/4 {
			m.starved = now
		}
		if delay >= m.cfg.SessionTimeout/2 {
			m.resume(now)
		} else {
			m.choosePeers(ctx)
			m.review(now)
		}
		due = now.Add(m.cfg.tick())
		timer.Reset(time.Until(due))
	}
}

// resume starts afresh after this process was paused, because every delay that it has measured may be its own.
func (m *Monitor) resume(now time.Time) {
	m.tenures = nil
	m.verdict.Store(&Verdict{})
	for _, l := range *m.links.Load() {
		l.excuse(now)
	}
}

// choosePeers starts and stops the tests of links to match the known brokers.
func (m *Monitor) choosePeers(ctx context.Context) {
	if m.node.Peers == nil {
		return
	}
	ids := append([]int32{m.cfg.BrokerID}, m.node.Voters()...) // voters may be unable to register
	for b := range m.node.Image().Brokers() {
		ids = append(ids, b.ID)
	}
	slices.Sort(ids)
	ids = slices.Compact(ids)
	m.expect(ids)
	// The controller needs every report. While none answers, the voters show whether this broker is cut off from them.
	also := m.node.Voters()
	if controller, ok := m.node.Controller(); ok && time.Since(m.node.Answered()) < m.cfg.SessionTimeout {
		also = []int32{controller}
	}
	for b := range m.node.Image().Brokers() {
		if b.Sidelined != "" && !b.Fenced { // every leader has to see it recover
			also = append(also, b.ID)
		}
	}
	old, links := *m.links.Load(), []*link(nil)
	for _, id := range neighbours(ids, m.cfg.BrokerID, also...) {
		if at := slices.IndexFunc(old, func(l *link) bool { return l.peer == id }); at >= 0 {
			links = append(links, old[at])
			continue
		}
		testing, stop := context.WithCancel(ctx)
		l := &link{peer: id, stop: stop}
		links = append(links, l)
		m.testing.Go(func() { m.test(testing, l) })
	}
	m.links.Store(&links)
	for _, l := range old {
		if !slices.Contains(links, l) {
			l.stop()
		}
	}
}

// expect limits the stored reports to those of the peers among ids.
func (m *Monitor) expect(ids []int32) {
	reports := make(map[int32]received, len(ids))
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, id := range ids {
		if id != m.cfg.BrokerID {
			reports[id] = m.reports[id]
		}
	}
	m.reports = reports
}

func (m *Monitor) hear(r Report) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, known := m.reports[r.Broker]; known {
		m.reports[r.Broker] = received{r, time.Now()}
		m.lag.heard(r.Index)
	}
}

// recent returns the reports that may still hold.
func (m *Monitor) recent(now time.Time) map[int32]received {
	m.mu.Lock()
	reports := maps.Clone(m.reports)
	m.mu.Unlock()
	maps.DeleteFunc(reports, func(_ int32, r received) bool { return now.Sub(r.at) > m.cfg.SessionTimeout+m.cfg.interval() })
	return reports
}

// report returns the jobs as of the last tick, and the rest as of now.
func (m *Monitor) report(now time.Time) Report {
	last, img := m.status.Load(), m.applied.Load()
	r := Report{Broker: m.cfg.BrokerID, Index: img.Index, Out: out(img), Jobs: last.Jobs, Starved: last.Starved, HandingOver: last.HandingOver, AcksEarly: last.AcksEarly}
	r.Space = last.Space
	for _, l := range *m.links.Load() {
		r.Links = append(r.Links, l.describe(m.cfg, now))
	}
	return r
}

// review samples the jobs, and publishes a verdict and a status.
func (m *Monitor) review(now time.Time) {
	img, reports := m.node.Image(), m.recent(now)
	s := &Status{Report: m.report(now)}
	s.Jobs, s.Starved = m.jobs.sample(m.cfg, now), now.Sub(m.starved) < m.cfg.settle()
	if m.node.Space != nil {
		s.Space = m.node.Space()
	}
	for n := range s.Links {
		s.Links[n].Address = m.node.Address(s.Links[n].Peer)
		_, s.Links[n].Heard = reports[s.Links[n].Peer]
	}
	members := m.tenures.members(img, now)
	controller, led := m.node.Controller()
	for n := range members {
		member := &members[n]
		member.Address, member.Controller = m.node.Address(member.ID), led && member.ID == controller
		if r, ok := reports[member.ID]; ok {
			member.Report, member.Age = &r.Report, now.Sub(r.at)
		} else if member.ID == m.cfg.BrokerID {
			member.Report = &s.Report
		}
	}
	sidelinedAt := m.node.SidelinedAt()
	m.lag.heard(sidelinedAt)
	c := connectivity{own: s.Report, sidelinedAt: sidelinedAt, voters: m.node.Voters(), lagging: m.lag.step.Age(), unanswered: now.Sub(m.node.Answered())}
	if self, ok := img.Broker(m.cfg.BrokerID); ok {
		s.Sidelined = self.Sidelined
		c.replaced = self.Sidelined != "" || self.Fenced
		c.knowsSidelined = self.Sidelined != "" && !self.Fenced && slices.Contains(s.Out, self.ID)
	}
	for _, id := range slices.Sorted(maps.Keys(reports)) {
		c.heard = append(c.heard, reports[id].Report)
	}
	if m.probe.due(m.cfg, c.heard, m.node.Work(), now) {
		m.testing.Go(func() { m.probe.run(m.node.Probe, m.log) })
	}
	stall, idle := ownStall(m.cfg, c.own, c.heard)
	if m.node.Leaders != nil {
		s.HandingOver, s.AcksEarly = m.handover.review(m.cfg, m.node.Leaders(), foreseen(m.cfg.BrokerID, stall != "", m.Verdict(), members), now)
		// A full broker has no room to set records aside. It takes no more, so its followers catch up or leave the ISRs.
		if s.Space == SpaceFull && stall == "" {
			s.HandingOver = m.node.Leaders().Unreplicated() > 0
		}
	}
	v := Assess(m.cfg, members)
	m.deferrals.limit(m.cfg, v, now)
	v.Cut, v.Gone = c.reach()
	v.SlowDisk = slowDisks(c.heard, v.Cut)
	v.Stall, v.Idle = stall, idle
	s.Findings, s.Lost = v.Findings, c.lost(m.cfg)
	m.verdict.Store(v)
	m.announce(m.status.Swap(s), s)
}

// announce logs what has changed, and wakes the callers of Lost.
func (m *Monitor) announce(old, s *Status) {
	for _, j := range s.Jobs {
		if j.Stalled && !slices.ContainsFunc(old.Jobs, func(o Job) bool { return o.Name == j.Name && o.Stalled }) {
			m.log.Warn("job is stalled", "job", j.Name, "for", j.Behind)
		}
	}
	if old.Lost == s.Lost {
		return
	}
	m.lost.Set(s.Lost)
	if old.Lost == "" {
		m.log.Warn("lost the cluster", "reason", s.Lost)
	} else if s.Lost == "" {
		m.log.Info("found the cluster again")
	}
}
