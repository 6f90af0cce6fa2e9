package conformance

import (
	"context"
	"errors"
	"fmt"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensuspb"
)

var versionCases = []Case{
	{Number: 3, Name: "fields of a later version are ignored", Level: 1, Nodes: 1, Rules: []string{"V2"}, run: unknownFieldsIgnored},
	{Number: 3, Name: "enum values of a later version do nothing", Level: 1, Nodes: 1, Rules: []string{"V2"}, run: unknownEnumValues},
	{Number: 26, Name: "an upgrade in place", Level: 1, Nodes: 1, Rules: []string{"V5", "S1", "D3"}, Upgrade: true, run: upgradeInPlace},
	{Number: 26, Name: "a rolling upgrade under load", Level: 3, Nodes: 3, Rules: []string{"V2", "V5", "S1", "D3", "P3"}, Upgrade: true, run: rollingUpgrade},
}

// unknownFieldsIgnored makes every call of the contract that does not need other replicas, with unknown fields in every
// message.
func unknownFieldsIgnored(l *lab) {
	l.cluster.strange = true
	n := l.cluster.nodes[0]
	for _, mode := range []consensus.OpenMode{consensus.OpenBootstrap, consensus.OpenRecover} {
		if err := n.tryStart(mode); err != nil {
			l.cluster.strange = false
			n.start(mode) // ends the case unless the unknown fields were the cause
			l.giveUp("V2", "it does not start: %v", err)
		}
		l.cluster.eventually("V2", "a leader that is ready", func() bool { leader, _ := l.cluster.ready(); return leader != nil })
		_, at := l.cluster.ready()
		command := l.load.command()
		r := l.load.await(l.load.propose(n, at.Term, command))
		if r.Outcome != consensus.Committed {
			l.giveUp("V2", "a proposal: %s: %v", r.Outcome, r.Err)
		}
		l.cluster.eventually("V2", "the proposal is delivered", func() bool { return l.checks.wasDelivered(command) })
		if index, _, err := n.readIndex(l.opts.Patience); err != nil || index < r.Index {
			l.checks.breaks("V2", "read index %d after a commit at %d: %v", index, r.Index, err)
		}
		meta, err := n.save(0)
		if err != nil {
			l.checks.breaks("V2", "save a snapshot: %v", err)
		} else {
			wantSnapshot(l, n, meta)
		}
		checkReadOnlyCalls(l, n)
		n.shutDown()
	}
}

// checkReadOnlyCalls makes the read-only calls.
func checkReadOnlyCalls(l *lab, n *node) {
	ctx, cancel := context.WithTimeout(l.ctx, l.opts.Patience)
	defer cancel()
	rpc, err := n.client().RPC()
	l.must(err)
	const group = uint64(consensus.Metadata)
	for name, call := range map[string]func() error{
		"Describe": func() error {
			_, err := rpc.Describe(ctx, &consensuspb.DescribeRequest{HostContractMinor: 99})
			return err
		},
		"ValidateConfig": func() error { _, err := rpc.ValidateConfig(ctx, &consensuspb.ValidateConfigRequest{}); return err },
		"Health":         func() error { _, err := rpc.Health(ctx, &consensuspb.HealthRequest{}); return err },
		"ListGroups":     func() error { _, err := rpc.ListGroups(ctx, &consensuspb.ListGroupsRequest{}); return err },
		"LeaderFor":      func() error { _, err := rpc.LeaderFor(ctx, &consensuspb.LeaderForRequest{GroupId: group}); return err },
		"GetMembership": func() error {
			_, err := rpc.GetMembership(ctx, &consensuspb.GetMembershipRequest{GroupId: group})
			return err
		},
		"GetStatus": func() error {
			_, err := rpc.GetStatus(ctx, &consensuspb.GetStatusRequest{IncludePeers: true})
			return err
		},
	} {
		if err := call(); err != nil {
			l.checks.breaks("V2", "%s: %v", name, err)
		}
	}
	if _, err := rpc.GetMetrics(ctx, &consensuspb.GetMetricsRequest{}); err != nil && status.Code(err) != codes.Unimplemented {
		l.checks.breaks("V2", "GetMetrics: %v", err)
	}
}

// laterValue is an enum value that no version of the contract has.
const laterValue = 99

// unknownEnumValues sends enum values from a hypothetical later version. They count as unspecified, which is an error in
// any call that changes state.
func unknownEnumValues(l *lab) {
	n := l.cluster.nodes[0]
	launch := n.launch(consensus.OpenBootstrap)
	opened := launch.Groups[0]
	launch.Groups = nil
	ctx, cancel := context.WithTimeout(l.ctx, max(startPatience, l.opts.Patience))
	defer cancel()
	r, err := n.startReplica(ctx, launch)
	n.mustHaveStarted(err)
	rpc, err := r.RPC()
	l.must(err)
	m := opened.Members[0]
	_, err = rpc.OpenGroup(ctx, &consensuspb.OpenGroupRequest{
		GroupId: uint64(opened.ID), Name: opened.Name, Mode: laterValue,
		InitialMembers: []*consensuspb.Member{{ReplicaId: m.ReplicaID, BrokerId: m.BrokerID, Address: m.Address, Role: consensuspb.MemberRole_MEMBER_ROLE_VOTER}},
	})
	n.endReplica(r, Replica.Kill)
	if err == nil {
		l.checks.breaks("V2", "a group was opened in unknown mode %d", laterValue)
		return
	}
	n.start(consensus.OpenBootstrap)
	l.load.commit(3, 1)
	before := l.members.of(n)
	if rpc, err = n.client().RPC(); err != nil {
		l.must(err)
	}
	_, err = rpc.ChangeMembership(ctx, &consensuspb.ChangeMembershipRequest{
		GroupId: uint64(consensus.Metadata), ExpectedConfigIndex: before.ConfigIndex, TimeoutMs: uint32(l.opts.Patience.Milliseconds()),
		Changes: []*consensuspb.MemberChange{{Op: laterValue, Member: &consensuspb.Member{ReplicaId: n.id}}},
	})
	if after := l.members.of(n); err == nil || after.ConfigIndex != before.ConfigIndex || len(after.Members) != len(before.Members) {
		l.checks.breaks("V2", "unknown change %d produced %+v from %+v: %v", laterValue, after, before, err)
	}
	l.load.commit(3, 1)
	l.load.converge()
}

// upgradeNode restarts n on the version under test, keeping its data.
func upgradeNode(l *lab, n *node) {
	n.front = nil
	if err := n.tryStart(consensus.OpenRecover); err != nil {
		l.giveUp("V5", "replica %d does not start on the data of the earlier version: %v", n.id, err)
	}
}

// startEarlier starts every replica on the earlier version.
func startEarlier(l *lab) {
	for _, n := range l.cluster.nodes {
		n.front = l.opts.Previous
	}
	l.cluster.startAll(consensus.OpenBootstrap)
}

func upgradeInPlace(l *lab) {
	startEarlier(l)
	n := l.cluster.nodes[0]
	l.load.commit(100, 16)
	l.load.converge()
	mustSave(l, n, 1<<20)
	l.load.commit(50, 16)
	acknowledged := l.checks.acknowledged()
	n.kill() // the old version may not have stopped cleanly
	upgradeNode(l, n)
	l.cluster.leader()
	l.cluster.eventually("V5", fmt.Sprintf("%d entries, which the earlier version committed, are delivered after the upgrade", len(acknowledged)), func() bool {
		state := n.copyState()
		for name, index := range acknowledged {
			if state.Applied[name] != index {
				return false
			}
		}
		return true
	})
	l.load.commit(50, 16)
	l.load.converge()
}

// rollingUpgrade upgrades one replica at a time. In between, the two versions take turns as leader.
func rollingUpgrade(l *lab) {
	said := checkPeerProtocol(l)
	startEarlier(l)
	l.load.commit(50, 16)
	stop := l.load.start(16)
	for round, i := range l.random.Perm(len(l.cluster.nodes)) {
		n := l.cluster.nodes[i]
		l.load.advance(20)
		if l.random.IntN(2) == 0 {
			n.kill()
		} else {
			n.shutDown()
		}
		l.load.advance(20)
		upgradeNode(l, n)
		followsLoad(l, n, said || round > 0)
		bothLead(l)
	}
	stop()
	l.load.converge()
	l.cluster.killAll()
	l.cluster.startAll(consensus.OpenRecover)
	l.load.commit(10, 4)
	l.load.converge()
}

// checkPeerProtocol skips the case if the two versions declare themselves incompatible, which V5 allows. It reports
// whether they declare themselves compatible.
func checkPeerProtocol(l *lab) (said bool) {
	earlier, err := l.opts.Previous.Describe(l.ctx)
	if err != nil {
		l.giveUp("kit", "describe the earlier version: %v", err)
	}
	theirs, ours := earlier.PeerProtocol, l.described.PeerProtocol
	if theirs != 0 && ours != 0 && theirs != ours {
		l.notRun("the earlier version speaks peer protocol %d and this version speaks %d, which are incompatible: all replicas have to be stopped for the upgrade", theirs, ours)
	}
	return theirs == ours
}

// followsLoad checks that the upgraded n receives the entries committed while it was down.
func followsLoad(l *lab, n *node, said bool) {
	target := l.checks.highestCommitted()
	switch {
	case l.within(l.opts.Patience, func() bool { return n.applied() >= target }):
	case !said:
		l.notRun("the earlier version does not report its peer protocol and replicates nothing to an upgraded replica: the refusal may be intentional")
	default:
		l.giveUp("V2", "timed out after %s waiting for upgraded replica %d to reach index %d%s", l.opts.Patience, n.id, target, l.cluster.status())
	}
}

// bothLead deposes the current leader so that other replicas get to lead.
func bothLead(l *lab) {
	leader, _ := l.cluster.leader()
	leader.kill()
	l.load.advance(20)
	front := leader.front
	if err := leader.tryStart(consensus.OpenRecover); err != nil {
		rule := startRule
		if front == nil {
			rule = "V5"
		}
		l.giveUp(rule, "replica %d does not start again: %v", leader.id, err)
	}
	l.load.advance(20)
}

func statusOf(l *lab, n *node) (consensus.Status, error) {
	c := n.client()
	if c == nil {
		return consensus.Status{}, errors.New("it is down")
	}
	ctx, cancel := context.WithTimeout(l.ctx, l.opts.Patience)
	defer cancel()
	return c.Status(ctx, consensus.Metadata)
}
