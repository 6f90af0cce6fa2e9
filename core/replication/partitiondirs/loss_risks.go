package partitiondirs

import (
	"fmt"
	"iter"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/quorate/quorate/core/cluster/election"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/disk"
)

// LossRisks remembers which replicas may have lost records, until a leader or an election has found them complete. A
// restart destroys the evidence, so they are kept on disk.
type LossRisks struct {
	cfg    *Config
	logs   iter.Seq[OpenLog]
	stale  chan struct{} // signaled when the file should be rewritten soon
	loaded atomic.Bool   // the last run's file has been read; an earlier write would destroy its evidence
	epoch  atomic.Uint64 // of the file on disk

	disputesBegun atomic.Uint64 // in this run

	saving        sync.Mutex // orders the writes, and guards the next fields
	header        diskState  // without logs
	disputesSaved uint64     // disputesBegun as of the last write

	mu       sync.Mutex
	open     map[PartitionID]election.LossRisk
	disputed map[PartitionID]bool // see NoteDispute
}

func newLossRisks(cfg *Config, logs iter.Seq[OpenLog]) *LossRisks {
	return &LossRisks{cfg: cfg, logs: logs, stale: make(chan struct{}, 1), open: map[PartitionID]election.LossRisk{}, disputed: map[PartitionID]bool{}}
}

// Of returns a replica's risk of having lost records.
func (r *LossRisks) Of(id PartitionID) election.LossRisk {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.open[id]
}

// Raise records a risk durably. Call it before removing records that may be committed.
func (r *LossRisks) Raise(id PartitionID, risk election.LossRisk) error {
	r.note(id, risk)
	return r.Save()
}

// note is like Raise, but leaves saving to the caller.
func (r *LossRisks) note(id PartitionID, risk election.LossRisk) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if risk > r.open[id] {
		r.open[id] = risk
	}
}

// Disputed reports whether a replica has acknowledged records that a leader may lack.
func (r *LossRisks) Disputed(id PartitionID) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.disputed[id]
}

// NoteDispute records whether a replica has acknowledged records that a leader may lack. It does not wait for Save.
func (r *LossRisks) NoteDispute(id PartitionID, disputed bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if disputed {
		r.disputed[id] = true
		r.disputesBegun.Add(1)
		r.markStale()
	} else if r.disputed[id] {
		delete(r.disputed, id)
		r.markStale()
	}
}

// Status is the state of a replica after an image has been applied.
type Status struct {
	ID      PartitionID
	Retired bool // it has left this broker
	InSync  bool // it is in the ISR of a partition that has a leader and is not on a loglet
}

// Update clears the risks of replicas that have left this broker, or that img shows in sync with a leader. A
// broker leaves those ISRs when it registers, so it has since been admitted by the leader or by an election.
func (r *LossRisks) Update(img *metadata.Image, touched iter.Seq[Status]) {
	self, registered := img.Broker(r.cfg.BrokerID)
	r.mu.Lock()
	defer r.mu.Unlock()
	had := len(r.open)
	for s := range touched {
		if s.Retired {
			delete(r.disputed, s.ID)
		}
		proven := registered && !self.Fenced && s.InSync
		if !s.Retired && !proven {
			continue
		}
		if r.open[s.ID] > election.Crashed { // the next start would assume a crash anyway
			r.markStale()
		}
		delete(r.open, s.ID)
	}
	if had > 0 && len(r.open) == 0 {
		r.open = map[PartitionID]election.LossRisk{} // a map does not shrink, and a crash puts every replica at risk
	}
}

// Save writes the file with the next disk epoch, which outdates every copy of the disk that was taken so far.
func (r *LossRisks) Save() error { return r.write(false) }

// SaveStopped is the last write, after every log has been closed without an error.
func (r *LossRisks) SaveStopped() error { return r.write(true) }

// SaveDisputes is like Save, but does nothing if the disputes that have begun are on the disk. So those of many partitions
// share one write.
func (r *LossRisks) SaveDisputes() error {
	begun := r.disputesBegun.Load()
	r.saving.Lock()
	defer r.saving.Unlock()
	if r.disputesSaved >= begun {
		return nil
	}
	return r.writeLocked(false)
}

func (r *LossRisks) write(stopped bool) error {
	r.saving.Lock()
	defer r.saving.Unlock()
	return r.writeLocked(stopped)
}

func (r *LossRisks) writeLocked(stopped bool) error {
	if !r.loaded.Load() || r.header.stopped {
		return nil
	}
	begun := r.disputesBegun.Load()
	r.header.epoch++
	r.header.stopped = stopped
	state := r.header
	state.logs = r.logStates(stopped)
	if err := disk.ReplaceFile(r.cfg.FS, filepath.Join(r.cfg.DataDir, stateFile), state.encode()); err != nil {
		return fmt.Errorf("write %s: %w", stateFile, err)
	}
	r.epoch.Store(state.epoch)
	r.disputesSaved = begun
	return nil
}

// logStates returns what the next start must assume if this is the last write.
func (r *LossRisks) logStates(stopped bool) map[PartitionID]logState {
	r.mu.Lock()
	states := make(map[PartitionID]logState, len(r.open))
	for id, risk := range r.open {
		states[id] = logState{risk: risk}
	}
	for id := range r.disputed {
		states[id] = logState{risk: r.open[id], disputed: true}
	}
	r.mu.Unlock()
	for l := range r.logs {
		id := l.id()
		s := states[id]
		switch {
		case stopped:
			s.end = l.Log.End()
		case l.SyncsLazily: // the setting may have changed by then
			s.risk = max(s.risk, election.Unsynced)
		default:
			continue
		}
		states[id] = s
	}
	return states
}

// Stale receives a value when Save should be called soon.
func (r *LossRisks) Stale() <-chan struct{} { return r.stale }

func (r *LossRisks) markStale() {
	select {
	case r.stale <- struct{}{}:
	default:
	}
}

// DiskEpoch returns the disk epoch that was last saved, or 0 if this run has saved none.
func (r *LossRisks) DiskEpoch() uint64 { return r.epoch.Load() }
