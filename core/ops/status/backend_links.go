package status

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/dnsfallback"
	"github.com/quorate/quorate/core/adminclient/diagnosis"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/humanize"
)

const (
	// silentPeer is how long a leader must have missed a peer. Its heartbeats are far more frequent.
	silentPeer = 5 * time.Second
	// slowSync is the age from which a sync may be why a plugin is silent.
	slowSync = time.Second
	// statusWait bounds the calls to a plugin, and probeWait the connections to its peers. Together they fit into the time
	// that the console has for a page.
	statusWait = 300 * time.Millisecond
	probeWait  = 500 * time.Millisecond
)

// Backends finds the peers that this node's plugins cannot reach. The contract does not report connections, so it goes
// by when a leader last heard from each peer. While a link is suspect, it also dials the peer's port. It works only when asked.
type Backends struct {
	Log    Log
	Topics Topics
	// Dir holds the plugins' data.
	Dir string
	// StallTimeout is the age from which a sync is reported.
	StallTimeout time.Duration
	// Dial connects to an address; nil means TCP.
	Dial func(ctx context.Context, address string) (net.Conn, error)

	shared singleflight.Group // callers at the same time share one survey, which bounds the probes
}

// surveyed is the result of a survey. It must not be changed.
type surveyed struct {
	leads    bool // the metadata log
	backends []diagnosis.Backend
	stalls   []diagnosis.Stall
}

// process is one plugin process and its groups.
type process struct {
	port   diagnosis.Port
	name   string
	client consensus.Client
	// groups holds the members of each, or nil if the plugin has to be asked for them.
	groups map[consensus.GroupID][]consensus.Member
}

func (b *Backends) processes() (all []process) {
	for _, r := range b.Log.Running() {
		if r.Role != "previous" { // its peers are being stopped
			all = append(all, process{diagnosis.MetadataPort, r.Backend, r.Client, map[consensus.GroupID][]consensus.Member{consensus.Metadata: nil}})
		}
	}
	img, own, running := b.Topics.Image(), b.Topics.members(), b.Topics.Backends()
	for _, name := range slices.Sorted(maps.Keys(running)) {
		p := process{diagnosis.TopicsPort, name, running[name], map[consensus.GroupID][]consensus.Member{}}
		for id := range own {
			if l, ok := img.Loglet(id); ok && l.Backend == name && inUse(l) {
				p.groups[id] = l.Members
			}
		}
		all = append(all, p)
	}
	return all
}

// inUse reports whether all members of a loglet should have it open.
func inUse(l *metadata.Loglet) bool { return l.Ending == "" || l.Partitions > 0 }

func (b *Backends) survey(ctx context.Context) surveyed {
	result, _, _ := b.shared.Do("", func() (any, error) { // it returns no error
		ctx := context.WithoutCancel(ctx) // other callers wait for it too
		processes := b.processes()
		s := surveyed{backends: make([]diagnosis.Backend, len(processes))}
		var all sync.WaitGroup
		for n, p := range processes {
			all.Go(func() { s.backends[n] = b.examine(ctx, p) })
			if age := p.client.Health().SyncAge; age >= b.StallTimeout {
				s.stalls = append(s.stalls, diagnosis.Stall{Job: fmt.Sprintf("the plugin for %s on %s", p.port, humanize.Backend(p.name, p.client.Describe().Backend)), Dir: b.Dir, Millis: age.Milliseconds()})
			}
		}
		all.Wait()
		lead, _ := b.Log.Client.LeaderFor(consensus.Metadata)
		s.leads = leads(lead)
		return s, nil
	})
	s, _ := result.(surveyed)
	return s
}

func leads(l consensus.Leadership) bool {
	return l.Role == consensus.Leader || l.Role == consensus.LeaderReady
}

func (b *Backends) examine(ctx context.Context, p process) diagnosis.Backend {
	health := p.client.Health()
	out := diagnosis.Backend{Port: p.port, Name: p.name, State: health.State, LastExit: health.LastExit, Syncing: health.SyncAge >= slowSync}
	out.Plugin = p.client.Describe().Backend
	out.StoreProblem, out.StoreProblemKind = health.StoreProblem, health.StoreProblemKind
	out.KeepsFailing = health.KeepsFailing()
	if !out.Runs() || p.client.Describe().OnStore() { // the clients of a store have no peer port
		return out
	}
	var suspects []diagnosis.Link
	suspects, out.Leaderless = b.suspects(ctx, p)
	var probes sync.WaitGroup
	for n := range suspects {
		probes.Go(func() { b.probe(ctx, &suspects[n]) })
	}
	probes.Wait()
	out.Links = slices.DeleteFunc(suspects, func(l diagnosis.Link) bool { return l.State == diagnosis.Up })
	return out
}

// suspects returns the links that are worth a probe, each in the state that holds if the probe succeeds. A group about which
// the plugin does not answer in time is left out; the supervisor reports a plugin that hangs.
func (b *Backends) suspects(ctx context.Context, p process) (suspects []diagnosis.Link, leaderless bool) {
	ctx, cancel := context.WithTimeout(ctx, statusWait)
	defer cancel()
	links, heard := map[int32]diagnosis.Link{}, map[int32]bool{b.Topics.Broker: true}
	for _, id := range slices.Sorted(maps.Keys(p.groups)) {
		lead, _ := p.client.LeaderFor(id)
		members, none := p.groups[id], lead.Leader == consensus.NoLeader
		leaderless = leaderless || none
		if !none && !leads(lead) {
			continue
		}
		if members == nil {
			if m, err := p.client.Members(ctx, id); err == nil {
				members = m.Members
			}
		}
		// Groups share their ports, so a peer that answers in one needs no further look.
		members = slices.DeleteFunc(slices.Clone(members), func(m consensus.Member) bool { return heard[m.BrokerID] })
		var contact map[uint64]time.Duration
		if !none && len(members) > 0 {
			contact = lastContacts(ctx, p.client, id)
		}
		for _, m := range members {
			link := diagnosis.Link{Peer: m.BrokerID, Address: m.Address}
			switch last, reported := contact[m.ReplicaID]; {
			case none:
				link.State = cmp.Or(links[m.BrokerID].State, diagnosis.Up)
			case !reported:
				continue
			case last < 0:
				link.State = diagnosis.Unheard
			case last >= silentPeer:
				link.State, link.FailingFor = diagnosis.Silent, last
			default:
				heard[m.BrokerID] = true
			}
			links[m.BrokerID] = link
		}
	}
	for _, peer := range slices.Sorted(maps.Keys(links)) {
		if !heard[peer] {
			suspects = append(suspects, links[peer])
		}
	}
	return suspects, leaderless
}

// lastContacts returns how long ago a leader heard from each replica, as far as that tells anything about the link.
func lastContacts(ctx context.Context, client consensus.Client, id consensus.GroupID) map[uint64]time.Duration {
	if slices.Contains(client.Describe().Capabilities, consensus.CapGroupQuiesce) { // an idle group is silent
		return nil
	}
	status, err := client.Status(ctx, id)
	if err != nil {
		return nil
	}
	contact := map[uint64]time.Duration{}
	for _, peer := range status.Peers {
		contact[peer.ReplicaID] = peer.LastContact
	}
	return contact
}

// probe dials the other end of a link and hangs up. It changes the link only if that fails.
func (b *Backends) probe(ctx context.Context, l *diagnosis.Link) {
	ctx, cancel := context.WithTimeout(ctx, probeWait)
	defer cancel()
	dial := b.Dial
	if dial == nil {
		dial = dnsfallback.Dial
	}
	switch conn, err := dial(ctx, l.Address); {
	case err == nil:
		conn.Close()
	case errors.Is(err, syscall.ECONNREFUSED):
		l.State = diagnosis.Refused
	default:
		l.State, l.Error = diagnosis.Silent, telling(err.Error())
	}
}

// telling returns the part of a connection's error that says more than "no answer", or "".
func telling(err string) string {
	for _, mark := range []string{"x509: ", "tls: ", "lookup ", "no route to host", "network is unreachable"} {
		if at := strings.Index(err, mark); at >= 0 {
			return err[at:]
		}
	}
	return ""
}
