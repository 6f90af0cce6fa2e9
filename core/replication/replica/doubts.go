package replica

import (
	"fmt"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/quorate/quorate/core/cluster/election"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log"
)

// doubts remembers which replicas may have lost records, until a leader or an election has found them complete. A
// restart destroys the evidence, so they are kept on disk, from metadata.DiskSafetyLevel on.
type doubts struct {
	cfg        *Config
	partitions *partitionTable
	stale      chan struct{} // signaled when the file should be rewritten soon
	stored     atomic.Bool   // the feature level allows the file
	stamp      atomic.Uint64 // of the file on disk

	saving sync.Mutex // orders the writes, and guards header
	header diskState  // without logs

	mu       sync.Mutex
	open     map[partitionKey]election.Doubt
	disputed map[partitionKey]bool // see rescue.disputed
}

func newDoubts(cfg *Config, partitions *partitionTable) *doubts {
	return &doubts{cfg: cfg, partitions: partitions, stale: make(chan struct{}, 1), open: map[partitionKey]election.Doubt{}, disputed: map[partitionKey]bool{}}
}

func (d *doubts) of(key partitionKey) election.Doubt {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.open[key]
}

// raise records a doubt durably. Call it before removing records that may be committed.
func (d *doubts) raise(key partitionKey, doubt election.Doubt) error {
	d.note(key, doubt)
	return d.save()
}

// note is like raise, but leaves saving to the caller.
func (d *doubts) note(key partitionKey, doubt election.Doubt) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if doubt > d.open[key] {
		d.open[key] = doubt
	}
}

func (d *doubts) disputes(key partitionKey) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.disputed[key]
}

// noteDispute records whether a replica has committed records that a leader lacked. It leaves saving to the caller.
func (d *doubts) noteDispute(key partitionKey, disputed bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if disputed {
		d.disputed[key] = true
	} else if d.disputed[key] {
		delete(d.disputed, key)
		wake(d.stale)
	}
}

// update ends the doubts about replicas that have left this broker, or that img shows in sync with a leader. A
// broker leaves those ISRs when it registers, so it has since been admitted by the leader or by an election.
func (d *doubts) update(img *metadata.Image, touched []*Partition) {
	if img.FeatureLevel >= metadata.DiskSafetyLevel && !d.stored.Swap(true) {
		wake(d.stale)
	}
	self, registered := img.Broker(d.cfg.BrokerID)
	d.mu.Lock()
	defer d.mu.Unlock()
	had := len(d.open)
	for _, p := range touched {
		l := p.leadership.Load()
		if l == nil {
			delete(d.disputed, p.key)
		}
		proven := l != nil && registered && !self.Fenced && !l.onLoglet() && l.leader != metadata.NoLeader && l.inISR(self.ID)
		if l != nil && !proven {
			continue
		}
		if d.open[p.key] > election.Crashed { // the next start would assume a crash anyway
			wake(d.stale)
		}
		delete(d.open, p.key)
	}
	if had > 0 && len(d.open) == 0 {
		d.open = map[partitionKey]election.Doubt{} // a map does not shrink, and a crash puts every replica in doubt
	}
}

// save writes the file with the next stamp.
func (d *doubts) save() error { return d.write(false) }

// saveStopped is the last write, after every log has been closed without an error.
func (d *doubts) saveStopped() error { return d.write(true) }

func (d *doubts) write(stopped bool) error {
	d.saving.Lock()
	defer d.saving.Unlock()
	if !d.stored.Load() || d.header.stopped {
		return nil
	}
	d.header.stamp++
	d.header.stopped = stopped
	state := d.header
	state.logs = d.logStates(stopped)
	if err := disk.ReplaceFile(d.cfg.fs(), filepath.Join(d.cfg.DataDir, stateFile), state.encode()); err != nil {
		return fmt.Errorf("write %s: %w", stateFile, err)
	}
	d.stamp.Store(state.stamp)
	return nil
}

// logStates returns what the next start must assume if this is the last write.
func (d *doubts) logStates(stopped bool) map[partitionKey]logState {
	d.mu.Lock()
	states := make(map[partitionKey]logState, len(d.open))
	for key, doubt := range d.open {
		states[key] = logState{doubt: doubt}
	}
	for key := range d.disputed {
		states[key] = logState{doubt: d.open[key], disputed: true}
	}
	d.mu.Unlock()
	for key, p := range d.partitions.Load().All() {
		s := states[key]
		switch l := p.leadership.Load(); {
		case stopped:
			s.end = p.log.End()
		case l != nil && l.syncsLazily(): // the setting may have changed by then
			s.doubt = max(s.doubt, election.Unsynced)
		default:
			continue
		}
		states[key] = s
	}
	return states
}

// syncsLazily reports whether records are acknowledged before they are on any disk.
func (l *leadership) syncsLazily() bool {
	return l.syncMode() == log.SyncInterval || l.syncMode() == log.SyncOS
}

// Stamp returns the counter by which the controller recognizes an older copy of this disk. It is 0 until the
// first image has been applied.
func (m *Manager) Stamp() uint64 { return m.doubts.stamp.Load() }

// RaiseStamp outdates every copy of the disk that was taken so far. Call it before the last heartbeat.
func (m *Manager) RaiseStamp() {
	if err := m.doubts.save(); err != nil {
		m.disk.fail(err)
	}
}
