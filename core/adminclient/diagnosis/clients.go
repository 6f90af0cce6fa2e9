package diagnosis

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/core/adminclient/clienterror"
)

// Advertised is an address that a broker gives to clients.
type Advertised struct {
	Broker int32
	Host   string
	Port   int32
	// Machine tells equal addresses apart that are valid only on the broker's own machine.
	Machine string
}

// Shared is an address that several brokers advertise.
type Shared struct {
	Address string  `json:"address"`
	Brokers []int32 `json:"brokers"`
}

// FindShared returns the addresses that belong to more than one broker.
func FindShared(all []Advertised) (shared []Shared) {
	type place struct{ address, machine string }
	brokers := map[place][]int32{}
	for _, a := range all {
		at := place{net.JoinHostPort(strings.ToLower(a.Host), strconv.Itoa(int(a.Port))), a.Machine}
		if !slices.Contains(brokers[at], a.Broker) {
			brokers[at] = append(brokers[at], a.Broker)
		}
	}
	for at, ids := range brokers {
		if len(ids) > 1 {
			shared = append(shared, Shared{at.address, slices.Sorted(slices.Values(ids))})
		}
	}
	slices.SortFunc(shared, func(a, b Shared) int {
		return cmp.Or(cmp.Compare(a.Address, b.Address), slices.Compare(a.Brokers, b.Brokers))
	})
	return shared
}

// findAddresses reports the shared addresses that the asker has met, and those that the brokers know on other listeners.
func (d *diagnosis) findAddresses() {
	freshest, _ := d.Freshest()
	for _, s := range slices.Concat(d.Shared, freshest.Shared) {
		isSame := func(c Cause) bool { return c.Kind == Address && c.Address == s.Address }
		if len(s.Brokers) < 2 || slices.ContainsFunc(d.causes, isSame) {
			continue
		}
		d.add(Cause{
			Kind: Address, Node: s.Brokers[0], From: s.Brokers[1:], Address: s.Address,
			Text:   fmt.Sprintf("%s advertise the same address, %s, so clients cannot reach the leaders of all partitions", nodes(s.Brokers), s.Address),
			Advice: "give each node's listener its own advertise, and restart the nodes; a load balancer needs a name or a port for each node",
		})
	}
}

// findLimits reports the brokers that run, but close the asker's connections.
func (d *diagnosis) findLimits() {
	for _, node := range slices.Sorted(slices.Values(d.HungUp)) {
		if d.Runs(node) && len(d.Shared) == 0 {
			d.add(Cause{
				Kind: Limit, Node: node,
				Text:   fmt.Sprintf("node %d runs, but closes this client's connections: %s", node, clienterror.AtLimit),
				Advice: "find the client that holds too many, or raise the limit that the log names, and ulimit -n; if the log names none, compare its listener's TLS with the others'",
			})
		}
	}
}
