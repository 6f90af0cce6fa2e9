package controller

import (
	"context"
	"sync"
	"time"

	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// liveness tracks when the controller last heard from each broker. It lasts for one term: a new
// controller grants every broker a fresh session, and probes all of them at once.
type liveness struct {
	cfg Config

	mu       sync.Mutex
	start    time.Time
	contacts map[int32]contact
}

// contact is the known state of one broker's process.
type contact struct {
	heard   time.Time // last heartbeat or registration; initially the start of the term
	beat    time.Time // last heartbeat from the process whose registration is committed; zero if none
	knocked time.Time // last attempt to register, which does not renew the session of an earlier process
	probed  time.Time // when the last probe began; zero if never
	probing bool
	hungUp  bool    // its heartbeat connection closed, and it has been silent since
	refused bool    // the probe was refused, and it has been silent since
	applied uint64  // the metadata index from its last heartbeat
	consent consent // from its last heartbeat
	// diskEpoch is from its last heartbeat, which it sent in the broker epoch reportedIn.
	diskEpoch  uint64
	reportedIn int64
}

func newLiveness(cfg Config, start time.Time) *liveness {
	return &liveness{cfg: cfg, start: start, contacts: map[int32]contact{}}
}

// restart resets all state, as if the term had just begun.
func (l *liveness) restart(now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.start = now
	for id, c := range l.contacts {
		l.contacts[id] = contact{heard: now, probing: c.probing}
	}
}

func (l *liveness) contactLocked(id int32) contact {
	c, ok := l.contacts[id]
	if !ok {
		c.heard = l.start
	}
	return c
}

// hear notes that a broker is alive.
func (l *liveness) hear(id int32, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.contactLocked(id)
	c.heard, c.refused, c.hungUp = now, false, false
	l.contacts[id] = c
}

// noteBeat records a heartbeat for HeartbeatAges.
func (l *liveness) noteBeat(id int32, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.contactLocked(id)
	c.beat = now
	l.contacts[id] = c
}

// HeartbeatAges returns the time since the last heartbeat of each broker that has sent one to this active controller.
// An image that is read afterwards has the registration of the process that sent it.
func (c *Controller) HeartbeatAges() map[int32]time.Duration {
	t := c.active.Load()
	if t == nil {
		return nil
	}
	t.live.mu.Lock()
	defer t.live.mu.Unlock()
	ages := map[int32]time.Duration{}
	for id, contact := range t.live.contacts {
		if !contact.beat.IsZero() {
			ages[id] = time.Since(contact.beat)
		}
	}
	return ages
}

// Suspect reports that a broker has closed its heartbeat connection, as a dying process does. The active
// controller then probes it at every tick until it is heard from again.
func (c *Controller) Suspect(broker int32) {
	if t := c.active.Load(); t != nil {
		t.live.suspect(broker)
	}
}

func (l *liveness) suspect(id int32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if c, known := l.contacts[id]; known {
		c.hungUp = true
		l.contacts[id] = c
	}
}

// apply records the metadata index that a broker has applied.
func (l *liveness) apply(id int32, index int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.contactLocked(id)
	c.applied = uint64(max(0, index))
	l.contacts[id] = c
}

// reached reports whether every live broker has applied the metadata up to index.
func (l *liveness) reached(img *metadata.Image, index uint64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for b := range img.Brokers() {
		if !b.Fenced && l.contactLocked(b.ID).applied < index {
			return false
		}
	}
	return true
}

// silence returns the time since a broker was last heard from.
func (l *liveness) silence(id int32, now time.Time) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return now.Sub(l.contactLocked(id).heard)
}

// heard reports whether a broker has been heard from in this term.
func (l *liveness) heard(id int32) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !l.contactLocked(id).heard.Equal(l.start)
}

// slowDiskSessions is how long a broker with a slow disk may take to find a new controller. Its backend names the
// controller only after it has synced the term. To fence the broker meanwhile would give its partitions to shorter logs.
const slowDiskSessions = 10

// expired reports whether a broker counts as dead.
func (l *liveness) expired(id int32, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.contactLocked(id)
	session := l.cfg.SessionTimeout
	if o := l.cfg.Oversight; o != nil && c.heard.Equal(l.start) && o.Verdict().SlowDisk[id] {
		session *= slowDiskSessions
	}
	return c.refused || now.Sub(c.heard) >= session
}

// knock notes that some process of a broker has tried to register.
func (l *liveness) knock(id int32, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.contactLocked(id)
	c.knocked = now
	l.contacts[id] = c
}

// unexplained returns the time since any process of a broker was last heard from, or 0 if it is known to be gone.
func (l *liveness) unexplained(id int32, now time.Time) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if c := l.contactLocked(id); !c.refused {
		return min(now.Sub(c.heard), now.Sub(c.knocked))
	}
	return 0
}

// anyExpired reports whether any broker has to be fenced.
func (l *liveness) anyExpired(img *metadata.Image, now time.Time) bool {
	for b := range img.Brokers() {
		if !b.Fenced && l.expired(b.ID, now) {
			return true
		}
	}
	return false
}

// beginProbe reports whether a broker is due for a probe, and if so marks the probe as running. A
// broker not yet heard from in this term is due immediately.
func (l *liveness) beginProbe(id int32, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.contactLocked(id)
	silent := now.Sub(c.heard) >= l.cfg.ProbeAfter || c.heard.Equal(l.start)
	due := c.hungUp || silent && (c.probed.IsZero() || now.Sub(c.probed) >= l.cfg.ProbeAfter)
	if c.probing || c.refused || !due {
		return false
	}
	c.probed, c.probing = now, true
	l.contacts[id] = c
	return true
}

// endProbe records a probe's result. A heartbeat received in the meantime takes precedence.
func (l *liveness) endProbe(id int32, result interbroker.ProbeResult) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.contactLocked(id)
	c.probing = false
	c.refused = result == interbroker.Refused && !c.probed.IsZero() && !c.heard.After(c.probed)
	l.contacts[id] = c
}

// probeSilent dials the cluster listener of every broker that is silent. There is
// one probe per broker at a time, and it lasts at most one session timeout.
func (t *term) probeSilent(ctx context.Context) {
	if t.c.prober == nil {
		return
	}
	now := time.Now()
	img := t.c.images.Current()
	for b := range img.Brokers() {
		id := b.ID
		matters := !b.Fenced || needsMigration(img)
		if !matters || id == t.c.cfg.BrokerID || !t.live.beginProbe(id, now) {
			continue
		}
		t.helpers.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, t.c.cfg.SessionTimeout)
			defer cancel()
			t.live.endProbe(id, t.c.prober.Probe(ctx, id))
			select {
			case t.poke <- struct{}{}:
			default: // a poke is already pending
			}
		})
	}
}
