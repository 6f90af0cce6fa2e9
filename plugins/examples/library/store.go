//go:build ignore

package main

import (
	"errors"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/raftio"
	pb "github.com/lni/dragonboat/v4/raftpb"
	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/seglog"

	"github.com/quorate/quorate/plugins/examples/library/internal/glue"
)

// readBytes limits one read. Dragonboat asks for 64 MiB for every heartbeat that a lagging follower answers, without
// waiting for the previous entries to arrive (rule G5).
const readBytes = 4 << 20

// store keeps Dragonboat's log in the SDK's, which detects damage (rule S3) and takes the kit's faults. Of Dragonboat's
// own stores, Pebble refuses a wrapped file system, and Tan takes a damaged manifest for an empty log.
type store struct {
	log       *seglog.Log
	machines  *machines
	snapshots sync.Map                  // each group's newest pb.Snapshot; it is stored when the log is compacted
	turned    atomic.Pointer[time.Time] // when Dragonboat's loop last saved its state
}

// recover reports a group's term, unless the log and the journal contradict each other. Dragonboat would panic.
func (s *store) recover(group uint64, voters int, host glue.Host) error {
	applied, err := host.Sync()
	if err != nil {
		return err
	}
	info, _ := s.log.Info(group)
	// A peer may have brought the journal ahead of the log.
	if s.snapshot(group).OnDiskIndex > applied || applied > info.Last && voters == 1 || applied > 0 && info.State.Term == 0 {
		return fmt.Errorf("%w: the journal ends at %d, but the Raft log has %d to %d", consensus.ErrStorageFailed, applied, info.First, info.Last)
	}
	s.turned.Store(new(time.Now())) // the loop rests while no group is open
	host.SetLeader(consensus.NoLeader, info.State.Term)
	return nil
}

func (s *store) status(group uint64) glue.Status {
	info, _ := s.log.Info(group)
	_, syncs := s.log.Counters()
	status := glue.Status{First: info.First, Last: info.Last, SyncAge: s.log.SyncAge(), Syncs: uint64(syncs)}
	if s.machines.get(group) != nil {
		status.LoopAge = max(time.Since(*s.turned.Load())-status.SyncAge, 0)
	}
	return status
}

// SaveRaftState is called on every turn of Dragonboat's loop. It also reports the leaders, because Dragonboat's own
// listener announces a term before it is durable (rule T1).
func (s *store) SaveRaftState(updates []pb.Update, _ uint64) error {
	var writes []seglog.Write
	for _, u := range updates {
		w := seglog.Write{Group: u.ShardID}
		if !pb.IsEmptySnapshot(u.Snapshot) {
			w.Mark = markAt(u.Snapshot.Index, u.Snapshot.Term, u.Snapshot)
		}
		for _, e := range u.EntriesToSave {
			w.Entries = append(w.Entries, seglog.Entry{Index: e.Index, Term: e.Term, Data: pb.MustMarshal(&e)})
		}
		if !pb.IsEmptyState(u.State) {
			w.State = &seglog.State{Term: u.Term, Vote: u.Vote, Commit: u.Commit}
		}
		old, _ := s.log.Info(u.ShardID) // a new commit index alone is not worth a sync
		if w.Mark != nil || w.Entries != nil || w.State != nil && (u.Term != old.State.Term || u.Vote != old.State.Vote) {
			writes = append(writes, w)
		}
	}
	if len(writes) > 0 {
		if err := s.log.Append(true, writes...); err != nil {
			return glue.CheckStorage(err)
		}
	}
	for _, u := range updates {
		if u.LeaderUpdate.Term != 0 {
			s.machines.get(u.ShardID).host.SetLeader(u.LeaderUpdate.LeaderID, u.LeaderUpdate.Term)
		}
	}
	s.turned.Store(new(time.Now()))
	return nil
}

func (s *store) ReadRaftState(group, _, snapshot uint64) (raftio.RaftState, error) {
	info, _ := s.log.Info(group)
	if info.State.Term == 0 {
		return raftio.RaftState{}, raftio.ErrNoSavedLog
	}
	state := pb.State{Term: info.State.Term, Vote: info.State.Vote, Commit: max(info.State.Commit, snapshot)}
	return raftio.RaftState{State: state, FirstIndex: info.First, EntryCount: info.Last + 1 - info.First}, nil
}

func (s *store) IterateEntries(entries []pb.Entry, size, group, _, low, high, maxSize uint64) ([]pb.Entry, uint64, error) {
	if maxSize == 0 { // Dragonboat wants only the term
		term, err := s.log.Term(group, low)
		return append(entries, pb.Entry{Index: low, Term: term}), size, err
	}
	found, err := s.log.Entries(group, low, high, readBytes)
	for _, stored := range found {
		entries = append(entries, pb.Entry{})
		pb.MustUnmarshal(&entries[len(entries)-1], stored.Data)
	}
	if uint64(len(found)) < high-low {
		size = math.MaxUint64 // Dragonboat accepts a short read only if it exceeds maxSize
	}
	return entries, size, glue.CheckStorage(err)
}

func (s *store) RemoveEntriesTo(group, _, index uint64) error {
	term, err := s.log.Term(group, index)
	if errors.Is(err, seglog.ErrCompacted) {
		return nil
	} else if err != nil {
		return err
	}
	return glue.CheckStorage(s.log.Append(true, seglog.Write{Group: group, Mark: markAt(index, term, s.snapshot(group))}))
}

// markAt starts the log after index. A snapshot without content and with fixed members is valid at any index.
func markAt(index, term uint64, snapshot pb.Snapshot) *seglog.Mark {
	snapshot.Index, snapshot.Term, snapshot.OnDiskIndex, snapshot.Dummy = index, term, min(snapshot.OnDiskIndex, index), true
	return &seglog.Mark{Index: index, Term: term, CompactedIndex: index, CompactedTerm: term, Data: pb.MustMarshal(&snapshot)}
}

func (s *store) snapshot(group uint64) (stored pb.Snapshot) {
	info, _ := s.log.Info(group)
	value, _ := s.snapshots.Load(group)
	if newest, ok := value.(pb.Snapshot); ok && newest.Index > info.Mark.Index {
		return newest
	}
	pb.MustUnmarshal(&stored, info.Mark.Data)
	return stored
}

func (s *store) SaveSnapshots(updates []pb.Update) error {
	for _, u := range updates {
		s.snapshots.Store(u.ShardID, u.Snapshot)
	}
	return nil
}

func (s *store) RemoveNodeData(group, _ uint64) error {
	return glue.CheckStorage(s.log.Append(true, seglog.Write{Group: group, Delete: true}))
}

func (s *store) Create(config.NodeHostConfig, config.LogDBCallback, []string, []string) (raftio.ILogDB, error) {
	return s, nil
}

// GetBootstrapInfo finds nothing, because the glue stores the members.
func (*store) GetBootstrapInfo(_, _ uint64) (pb.Bootstrap, error) {
	return pb.Bootstrap{}, raftio.ErrNoBootstrapInfo
}

func (s *store) GetSnapshot(group, _ uint64) (pb.Snapshot, error)       { return s.snapshot(group), nil }
func (*store) Name() string                                             { return "seglog" }
func (*store) BinaryFormat() uint32                                     { return raftio.PlainLogDBBinVersion }
func (*store) Close() error                                             { return nil }
func (*store) SaveBootstrapInfo(_, _ uint64, _ pb.Bootstrap) error      { return nil }
func (*store) CompactEntriesTo(_, _, _ uint64) (<-chan struct{}, error) { return nil, nil }
func (*store) ListNodeInfo() ([]raftio.NodeInfo, error)                 { return nil, errors.ErrUnsupported }
func (*store) ImportSnapshot(pb.Snapshot, uint64) error                 { return errors.ErrUnsupported }
