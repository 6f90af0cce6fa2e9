//go:build linux

package network

import (
	"errors"
	"fmt"
	"strings"
)

// A Kind is a way for a node to be half broken.
type Kind string

// The kinds of fault. Only Link leaves the victim a working link.
const (
	CutOff       Kind = "cut-off"       // no packet passes between the victim and its peers
	Link         Kind = "link"          // the same for one peer, which is not the controller
	LargePackets Kind = "large-packets" // packets above 400 bytes are lost, as with a wrong MTU
	Loss         Kind = "loss"          // a fifth of the packets is lost
	Port         Kind = "port"          // a firewall blocks the victim's port for other brokers
	Deaf         Kind = "deaf"          // packets to the victim are lost
	Mute         Kind = "mute"          // packets from the victim are lost
	Inbound      Kind = "inbound"       // only the connections that the victim has opened work
	Outbound     Kind = "outbound"      // only the connections that its peers have opened work
	BrokerSyncs  Kind = "broker-syncs"  // the broker's syncs hang, but not those of its plugins
	Syncs        Kind = "syncs"         // all syncs hang
)

// A Fault is a kind of fault at the controller, or at another node.
type Fault struct {
	Kind       Kind
	Controller bool
}

// Faults returns each of the kinds at another node and at the controller.
func Faults(kinds ...Kind) (faults []Fault) {
	for _, kind := range kinds {
		faults = append(faults, Fault{kind, false}, Fault{kind, true})
	}
	return faults
}

func (f Fault) String() string {
	if f.Controller {
		return string(f.Kind) + "-at-controller"
	}
	return string(f.Kind) + "-at-other"
}

// Roles are the ids of the nodes in a fault.
type Roles struct {
	Victim  int
	Peer    int // the other end of a Link; never the controller
	Witness int // the third node
}

// Cast returns the roles in a cluster with the given controller. If there is a choice, the victim is not the node spared.
func (f Fault) Cast(controller, spared int) Roles {
	a := controller%Nodes + 1
	b := a%Nodes + 1
	if a == spared {
		a, b = b, a
	}
	if f.Controller {
		return Roles{Victim: controller, Peer: a, Witness: b}
	}
	return Roles{Victim: a, Peer: b, Witness: controller}
}

// toListener matches the packets from the side that has opened a connection. The nodes listen below the ephemeral
// ports of a new namespace.
const toListener = "tcp dport < 32768"

// Break begins a fault, which lasts until Mend.
func (l *LAN) Break(kind Kind, r Roles) error {
	victim, peers := l.hosts[r.Victim], []*host{l.hosts[r.Peer]}
	for id, h := range l.hosts {
		if id != r.Victim && id != r.Peer {
			peers = append(peers, h)
		}
	}
	const all = "counter"
	var in, out string // match the packets that are lost on the way to and from the victim
	switch kind {
	case CutOff:
		in, out = all, all
	case Link:
		in, out, peers = all, all, peers[:1]
	case LargePackets:
		in, out = "meta length > 400", "meta length > 400"
	case Loss:
		in, out = "numgen random mod 5 0", "numgen random mod 5 0"
	case Port:
		in = fmt.Sprint("tcp dport ", victim.clusterPort)
	case Deaf:
		in = all
	case Mute:
		out = all
	case Inbound:
		in = toListener
	case Outbound:
		out = toListener
	case BrokerSyncs:
		victim.disk.ShutFor(victim.broker)
		return victim.disk.Ready()
	case Syncs:
		victim.disk.Shut()
		return victim.disk.Ready()
	default:
		return fmt.Errorf("unknown fault %q", kind)
	}
	err := victim.drop(in, peers...)
	for _, peer := range peers {
		err = errors.Join(err, peer.drop(out, victim))
	}
	return err
}

// Mend ends all faults.
func (l *LAN) Mend() (err error) {
	for _, h := range l.hosts {
		h.disk.Open()
		err = errors.Join(err, h.drop(""))
	}
	return err
}

// drop makes the host discard the packets from the senders that match, and no others. An empty match stands for none.
func (h *host) drop(match string, senders ...*host) error {
	var rules []string
	for _, sender := range senders {
		if match != "" {
			rules = append(rules, fmt.Sprintf("ip saddr %s %s drop", sender.address, match))
		}
	}
	return h.namespace.Run(firewall(rules), "nft", "--file", "-")
}

// firewall returns a script for nft that replaces the rules for incoming packets.
func firewall(rules []string) string {
	return "table ip faults\ndelete table ip faults\ntable ip faults {\nchain input {\ntype filter hook input priority 0\n" + strings.Join(rules, "\n") + "\n}\n}"
}
