//go:build ignore

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"sync"
	"time"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/config"
	sm "github.com/lni/dragonboat/v4/statemachine"
	"github.com/lni/vfs"
	"github.com/quorate/quorate/consensus"

	"github.com/quorate/quorate/plugins/examples/library/internal/glue"
)

const (
	// tick is short because Dragonboat may keep applied entries in memory for 100 ticks (rule G5).
	tick = 5 * time.Millisecond
	// queueBytes limits each of Dragonboat's queues of messages, which have no such limit by default.
	queueBytes = 24 << 20
	// requestTimeout only ends Dragonboat's bookkeeping. The glue learns outcomes from the log.
	requestTimeout = 10 * time.Second
)

// library implements glue.Library. A group is one of Dragonboat's shards, and an address is a replica id.
type library struct {
	*transport
	cfg   consensus.StartConfig
	nodes *dragonboat.NodeHost
	store *store
}

func start(cfg consensus.StartConfig) (_ glue.Library, err error) {
	open := new(machines)
	l := &library{cfg: cfg, transport: &transport{machines: open}, store: &store{machines: open}}
	if l.store.log, err = glue.OpenLog(filepath.Join(cfg.DataDir, "raft")); err != nil {
		return nil, err
	}
	l.nodes, err = dragonboat.NewNodeHost(config.NodeHostConfig{
		NodeHostDir: "/dragonboat", RaftAddress: fmt.Sprint(cfg.ReplicaID), RTTMillisecond: uint64(tick.Milliseconds()),
		MaxSendQueueSize: queueBytes, MaxReceiveQueueSize: queueBytes,
		Expert: config.ExpertConfig{
			TransportFactory: l.transport, LogDBFactory: l.store,
			// Its remaining files are empty snapshots, and a marker that would tie the data to the host's name.
			FS: vfs.NewMem(),
			// One loop writes for all groups, so they share each sync.
			Engine: config.EngineConfig{ExecShards: 1, CommitShards: 1, ApplyShards: 1, SnapshotShards: 4, CloseShards: 1},
		},
	})
	if err != nil {
		return nil, errors.Join(err, l.store.log.Close())
	}
	return l, nil
}

func (l *library) Open(group uint64, voters []uint64, host glue.Host) error {
	if err := l.store.recover(group, len(voters), host); err != nil {
		return err
	}
	members := map[uint64]string{}
	for _, id := range voters {
		members[id] = fmt.Sprint(id)
	}
	m, heartbeat := &machine{host, make(chan struct{})}, uint64(max(l.cfg.Timing.Heartbeat/tick, 1))
	l.machines.Store(group, m)
	err := l.nodes.StartOnDiskReplica(members, false, func(_, _ uint64) sm.IOnDiskStateMachine { return m }, config.Config{
		ShardID: group, ReplicaID: l.cfg.ReplicaID, CheckQuorum: true, PreVote: true, WaitReady: true,
		HeartbeatRTT: heartbeat, ElectionRTT: max(uint64(l.cfg.Timing.ElectionTimeout/tick), 2*heartbeat+1),
	})
	if err != nil {
		l.machines.Delete(group)
	}
	return err
}

func (l *library) Propose(group uint64, command []byte) error {
	_, err := l.nodes.Propose(l.nodes.GetNoOPSession(group), command, requestTimeout)
	return err
}

func (l *library) Barrier(ctx context.Context, group uint64) error {
	_, err := l.nodes.SyncRead(ctx, group, nil)
	return err
}

func (l *library) Compact(group, index uint64) error {
	_, err := l.nodes.RequestSnapshot(group, dragonboat.SnapshotOption{OverrideCompactionOverhead: true, CompactionIndex: index - 1}, requestTimeout)
	return err
}

func (l *library) Transfer(group, to uint64) error { return l.nodes.RequestLeaderTransfer(group, to) }
func (l *library) Status(group uint64) glue.Status { return l.store.status(group) }
func (l *library) Destroy(group uint64) error      { return l.store.RemoveNodeData(group, l.cfg.ReplicaID) }

func (l *library) Close(group uint64) error {
	if err := l.nodes.StopShard(group); err != nil {
		return err
	}
	<-l.machines.get(group).closed
	l.machines.Delete(group)
	l.store.snapshots.Delete(group)
	return nil
}

func (l *library) Stop() error {
	l.nodes.Close()
	return l.store.log.Close()
}

// machines holds the state machine of each open group.
type machines struct{ sync.Map }

// get returns nil if the group is not open.
func (ms *machines) get(group uint64) *machine {
	value, _ := ms.Load(group)
	if m, ok := value.(*machine); ok {
		return m
	}
	return nil
}

// machine passes committed commands to the glue. Its snapshots are empty; see connection.SendChunk.
type machine struct {
	host   glue.Host
	closed chan struct{}
}

func (m *machine) Update(entries []sm.Entry) ([]sm.Entry, error) {
	for _, e := range entries {
		if err := m.host.Apply(e.Index, bytes.Clone(e.Cmd)); err != nil {
			return nil, err
		}
	}
	return entries, nil
}

// SaveSnapshot writes one byte, because Dragonboat panics if it receives none.
func (*machine) SaveSnapshot(_ any, w io.Writer, _ <-chan struct{}) error {
	_, err := w.Write([]byte{0})
	return err
}

func (m *machine) Open(<-chan struct{}) (uint64, error)               { return m.host.Sync() }
func (m *machine) Sync() error                                        { _, err := m.host.Sync(); return err }
func (m *machine) Close() error                                       { close(m.closed); return nil }
func (*machine) Lookup(any) (any, error)                              { return nil, nil }
func (*machine) PrepareSnapshot() (any, error)                        { return nil, nil }
func (*machine) RecoverFromSnapshot(io.Reader, <-chan struct{}) error { return nil }
