//go:build integration

package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/node"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/openports"
)

// The ports that the command lists are those on which the node's processes listen, whatever the node goes through. A
// firewall that was set up from its first output never has to change.
func TestListedPortsAreTheOpenOnes(t *testing.T) {
	first, second := backends[0], backends[1]
	c := start(t, lab.Options{Backend: first, Nodes: 3})
	ctx := within(t, time.Minute)
	added, err := c.Grow(1, "observer")
	must.NoError(t, err)
	nodes := []*lab.Node{c.Node(1), added[0]}
	firewall := map[*lab.Node][]int{}
	for _, n := range nodes {
		firewall[n] = listedPorts(t, n, func(node.Port) bool { return true })
	}
	must.NoError(t, lab.StartNodes(ctx, added...))
	check := func(step, carrier string) {
		t.Helper()
		for _, n := range nodes {
			must.NoError(t, lab.Await(ctx, fmt.Sprintf("the listed ports of node %d %s", n.ID, step), func(context.Context) (bool, string) {
				open := openports.Of(t, n)
				if slices.ContainsFunc(open, func(port int) bool { return !slices.Contains(firewall[n], port) }) {
					t.Fatalf("%s, node %d listens on %v, but the first list was %v", step, n.ID, open, firewall[n])
				}
				listed := listedPorts(t, n, func(p node.Port) bool { return p.Use == node.Always || p.Use == node.ForTopics && p.Backend == carrier })
				return slices.Equal(open, listed), fmt.Sprintf("%v open and %v listed", open, listed)
			}))
		}
	}
	check("at the start", "")
	must.NoError(t, c.CreateTopicOn(ctx, "orders", 1, c.Node(1), c.Node(2), added[0]))
	must.NoError(t, c.Move(ctx, second, "orders"))
	check("with a consensus topic", second)
	must.NoError(t, c.Switch(ctx, second))
	check("after a switch", second)
}

func listedPorts(t *testing.T, n *lab.Node, keep func(node.Port) bool) (numbers []int) {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), binary, "config", "ports", "--config", n.ConfigFile(), "-o", "json").Output()
	must.NoError(t, err)
	var ports []node.Port
	must.NoError(t, json.Unmarshal(out, &ports))
	for _, p := range ports {
		if keep(p) {
			numbers = append(numbers, p.Port)
		}
	}
	return numbers
}
