// Package offlinereplay reads one replica's log without its peers, using nothing but the plugin contract.
//
// A backend delivers only committed entries, and commits only with a majority. [Read] therefore runs a copy of the
// replica on the loopback interface, beside empty stand-ins for just enough of the other members. They look like members
// that open the group late (rule G1). Every majority includes the copy, so their leader must keep each of its entries that
// may have been committed.
//
// The processes trust only a certificate authority that is made for them, so the real members never hear their votes.
// The original directory is only read. No certificate would keep them from an external store, so such a backend is
// not started, and Read fails with host.ErrLiveStore.
package offlinereplay

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/node/certreload"
	"github.com/quorate/quorate/core/node/datadir"
)

// Read calls read with a copy of the replica that spec describes, in which group is open. The group elects a leader
// unless the backend ignores the members' new addresses. Read owns the directory scratch, and removes it.
func Read(ctx context.Context, spec host.Spec, group consensus.GroupSpec, scratch string, read func(*host.Host) error) (err error) {
	if err := os.RemoveAll(scratch); err != nil { // left by a process that was killed
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(scratch)) }()
	c := &cast{spec: spec, scratch: scratch}
	defer c.stop()
	if c.tls, err = certreload.Temporary(); err != nil {
		return fmt.Errorf("make a certificate: %w", err)
	}
	self := consensus.Member{ReplicaID: spec.Start.ReplicaID, BrokerID: spec.Start.BrokerID}
	if err := copyLog(spec.Start.DataDir, c.dir(self, "data")); err != nil {
		return fmt.Errorf("copy the log to %s: %w", scratch, err)
	}
	if group.Members, err = c.members(ctx, self, group); err != nil {
		return err
	}
	copied, err := c.startMajority(ctx, group)
	if err != nil {
		return err
	}
	return read(copied)
}

// copyLog copies a backend's directory, unless that might fill the disk under a running node.
func copyLog(from, to string) error {
	const copies = 3 // two stand-ins may fetch as much
	if err := os.MkdirAll(to, 0o700); err != nil {
		return err
	}
	if err := datadir.CheckCopy(from, to, copies); err != nil {
		return err
	}
	_, err := datadir.CopyTree(from, to)
	return err
}

// cast is the processes of one call of Read.
type cast struct {
	spec    host.Spec
	scratch string
	tls     *consensus.PeerTLS

	stops   []context.CancelFunc
	running sync.WaitGroup
}

func (c *cast) dir(m consensus.Member, name string) string {
	return filepath.Join(c.scratch, strconv.FormatUint(m.ReplicaID, 10), name)
}

// members asks the copy for the group's members. It then stops the copy, because a group takes addresses only when it opens.
func (c *cast) members(ctx context.Context, self consensus.Member, group consensus.GroupSpec) ([]consensus.Member, error) {
	defer c.stop()
	alone, err := onLoopback([]consensus.Member{self})
	if err != nil {
		return nil, err
	}
	h, err := c.start(ctx, alone[0], group)
	if err != nil {
		return nil, err
	}
	stored, err := h.Members(ctx, group.ID)
	return stored.Members, err
}

// startMajority returns the copy. With one more stand-in, the stand-ins could elect a leader without it.
func (c *cast) startMajority(ctx context.Context, group consensus.GroupSpec) (_ *host.Host, err error) {
	if group.Members, err = onLoopback(group.Members); err != nil {
		return nil, err
	}
	voters := slices.DeleteFunc(slices.Clone(group.Members), func(m consensus.Member) bool { return m.Role != consensus.Voter })
	own := slices.IndexFunc(voters, func(m consensus.Member) bool { return m.ReplicaID == c.spec.Start.ReplicaID })
	if own < 0 {
		return nil, fmt.Errorf("replica %d is not a voter of the group", c.spec.Start.ReplicaID)
	}
	voters[0], voters[own] = voters[own], voters[0]
	empty := group
	empty.Mode = consensus.OpenBootstrap
	for _, m := range voters[1 : len(voters)/2+1] {
		if _, err := c.start(ctx, m, empty); err != nil {
			return nil, fmt.Errorf("start a stand-in for replica %d: %w", m.ReplicaID, err)
		}
	}
	return c.start(ctx, voters[0], group)
}

// start runs a process as m until stop is called. It logs nothing, because backends complain about the absent members.
func (c *cast) start(ctx context.Context, m consensus.Member, group consensus.GroupSpec) (*host.Host, error) {
	spec := c.spec
	spec.StandIn = true
	spec.RunDir, spec.GroupsDir, spec.Groups = c.dir(m, "run"), c.dir(m, "groups"), nil
	spec.Start.ReplicaID, spec.Start.BrokerID, spec.Start.DataDir = m.ReplicaID, m.BrokerID, c.dir(m, "data")
	spec.Start.Peer = consensus.PeerEndpoint{Listen: m.Address, Advertise: m.Address, TLS: c.tls}
	if err := os.MkdirAll(spec.Start.DataDir, 0o700); err != nil {
		return nil, err
	}
	h, err := host.Launch(ctx, spec, slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(ctx)
	c.stops = append(c.stops, stop)
	c.running.Go(func() { _ = h.Run(ctx) }) // a failure shows in the reader's calls, or as a group without a leader
	return h, h.OpenGroup(ctx, group)
}

func (c *cast) stop() {
	for _, stop := range c.stops {
		stop()
	}
	c.running.Wait()
}

// onLoopback returns the members with distinct free ports.
func onLoopback(members []consensus.Member) (moved []consensus.Member, err error) {
	var held []net.Listener
	defer func() {
		for _, l := range held {
			err = errors.Join(err, l.Close())
		}
	}()
	for _, m := range members {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		m.Address = l.Addr().String()
		held, moved = append(held, l), append(moved, m)
	}
	return moved, nil
}
