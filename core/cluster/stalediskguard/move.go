package stalediskguard

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/cluster/membership"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/disk"
)

// formerAddresses detects a move, and returns the addresses that this node and its peers had before it. It returns nil if
// the node still advertises the same address, or has no peers. stored is Local.Addresses.
func (s *state) formerAddresses(advertise string, stored map[int32]string) map[int32]string {
	former := map[int32]string{}
	maps.Copy(former, stored)
	maps.Copy(former, s.Members.addresses())
	own := cmp.Or(s.Address, former[s.Node])
	former[s.Node] = own
	stayed := own == "" || own == advertise || advertise == "" || strings.HasSuffix(advertise, ":0")
	if stayed || len(former) == 1 && len(s.Peers) == 0 {
		return nil
	}
	return former
}

// movedFrom extends formerAddresses to observers whose file predates feature level 7, and so lacks their own address. Until a broker
// supplies it, such an observer counts as moved if a member's configured address differs from the stored one.
func (s *state) movedFrom(cfg Config, local Local) map[int32]string {
	if !local.Observer || s.Address != "" {
		return s.formerAddresses(cfg.Advertise, local.Addresses)
	}
	former := s.Members.addresses()
	maps.Copy(former, local.Addresses)
	for node, address := range cfg.Peers {
		if former[node] != "" && former[node] != address {
			return former
		}
	}
	return s.formerAddresses(cfg.Advertise, local.Addresses)
}

// abandonFormer stops using the addresses from before a move. If former is nil, the node has not moved since its last run, and the
// abandoned addresses on file apply.
func (st *startup) abandonFormer(former map[int32]string) {
	abandoned := st.file.get().Abandoned
	if former != nil {
		abandoned = slices.Collect(maps.Values(former))
	}
	st.former = former
	st.addresses.abandon(slices.Concat(abandoned, st.leftBehind), st.cfg)
}

// findLastAddress asks the cluster where an observer last ran, unless that address is on file. It reports whether the address is now
// known.
func (st *startup) findLastAddress(ctx context.Context) bool {
	s := *st.file.get()
	if !st.local.Observer || s.Address != "" {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, st.cfg.waits().straggler)
	defer cancel()
	asked := slices.AppendSeq(slices.Collect(maps.Values(st.cfg.Peers)), maps.Values(st.greeter.known()))
	asked = slices.DeleteFunc(asked, func(address string) bool { return address == st.cfg.Advertise })
	slices.Sort(asked)
	s.Address = membership.RegisteredAddress(ctx, st.cfg.Node, slices.Compact(asked))
	if s.Address == "" {
		return false
	}
	st.abandonFormer(s.formerAddresses(st.cfg.Advertise, st.local.Addresses))
	return true
}

// lastRun is where and when a node last ran.
type lastRun struct {
	address string // empty unless the node has moved
	epoch   int64  // the next broker epoch
}

// wholeClusterMoved reports whether this node is a member, and all members have new addresses. A member that had stayed would have
// named this node's former address in a hello, so that address would no longer be abandoned.
func (k *Keeper) wholeClusterMoved() bool {
	h := k.handler
	return !h.observer.Load() && h.addresses.isAbandoned(k.lastRun.address)
}

// abandonObservers abandons the observers' former addresses after the whole cluster has moved. Only the metadata lists them.
// An observer that has moved too announces its address by greeting this node.
func (k *Keeper) abandonObservers(img *metadata.Image) {
	if !k.wholeClusterMoved() {
		return
	}
	h := k.handler
	for b := range img.Brokers() {
		if b.Epoch < k.lastRun.epoch {
			h.addresses.abandonUnknown(Progress{Image: img}.addressOf(b.ID), h.cfg)
		}
	}
}

// HasMoved reports whether a stopped node last ran at another cluster address than advertise. If so, its directory may be a
// copy, and its backends would dial the original nodes.
func HasMoved(dir, advertise string) (bool, error) {
	f, err := openFile(disk.OS{}, dir)
	if err != nil && !errors.Is(err, errDamaged) {
		return false, err
	}
	return f.get().formerAddresses(advertise, nil) != nil, nil
}

// recordAddresses completes a move by storing the node's new address and the abandoned ones. It does nothing until the cluster
// has registered the node at the new address.
func (k *Keeper) recordAddresses(p Progress) {
	h := k.handler
	s := h.file.get()
	if !p.Image.IsServed() || !p.led() || p.position() != s.Position || p.addressOf(s.Node) != h.cfg.Advertise {
		return
	}
	if len(s.Abandoned) > 0 && !k.wholeClusterMoved() { // an observer may have taken an abandoned address, and hellos list only members
		for b := range p.Image.Brokers() {
			if !b.Fenced && b.ID != s.Node && !s.Members.has(b.Replica) {
				h.addresses.reuse(p.addressOf(b.ID))
			}
		}
	}
	abandoned := h.addresses.allAbandoned()
	h.file.update(func(s *state) { s.Address, s.Abandoned = h.cfg.Advertise, abandoned })
}

// Restrict returns cfg with a dialer that avoids the addresses that the peers had before this node moved.
func (k *Keeper) Restrict(cfg interbroker.Config) interbroker.Config {
	return k.handler.addresses.restrict(cfg)
}

// LeftBehind reports whether another node is still registered at an address from before this one moved.
func (k *Keeper) LeftBehind(img *metadata.Image, node int32) bool {
	return node != k.handler.cfg.BrokerID && k.handler.addresses.avoids(Progress{Image: img}.addressOf(node))
}

// Moving returns the other members that the cluster still lists at an abandoned address. absent holds those that have sent
// no hello since the move. Role is never set, and Address only if the member has announced one for this generation.
func (k *Keeper) Moving(generation uint64) (all, absent []consensus.Member) {
	h := k.handler
	heard := h.addresses.allHeard()
	for _, m := range h.file.get().Members {
		if m.Node == h.cfg.BrokerID || !h.addresses.isAbandoned(m.Address) {
			continue
		}
		ids := consensus.Member{ReplicaID: m.Replica, BrokerID: m.Node, Address: heard[m.Node].replicaAddresses[generation]}
		all = append(all, ids)
		if _, ok := heard[m.Node]; !ok {
			absent = append(absent, ids)
		}
	}
	return all, absent
}

// Peers returns the nodes that greetings have named. They are known before the node has any metadata.
func (k *Keeper) Peers() []int32 { return slices.Sorted(maps.Keys(k.handler.addresses.allHints())) }

// Listener returns the cluster listener of one of Peers, or "".
func (k *Keeper) Listener(node int32) string { return k.handler.addresses.hint(node) }
