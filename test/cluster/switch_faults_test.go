//go:build integration

package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// A node that cannot run the wished backend keeps the switch from starting, and the cluster says which node and why.
//
//test:long
func TestSwitchToUnusableBackend(t *testing.T) {
	t.Parallel()
	p := newPuppet(t, "wished", backends[1])
	c := start(t, lab.Options{Backend: backends[0], Nodes: 3, Sections: map[string]lab.Section{p.name: p.section}})
	ctx := within(t, 2*time.Minute)
	l := startTraffic(ctx, t, c, false)
	wrong := strings.Repeat("0", 64)
	for _, tt := range []struct {
		section lab.Section
		reason  string
	}{
		{lab.Section{Path: filepath.Join(c.Dir, "not-installed"), SHA256: wrong}, "not-installed"},
		{lab.Section{Path: p.section.Path, Args: p.section.Args, SHA256: wrong}, "SHA-256"},
		{lab.Section{Path: p.section.Path, Args: p.section.Args, Options: map[string]any{"no_such_option": 1}}, "no_such_option"},
	} {
		must.NoError(t, c.Node(2).SetSection(p.name, tt.section))
		must.NoError(t, c.Wish(ctx, p.name))
		s, err := c.Node(1).AwaitSwitching(ctx, "the reason "+tt.reason, func(s lab.Switching) bool { return strings.Contains(s.Switch.Blocked, tt.reason) })
		must.NoError(t, err)
		t.Log(s.Switch.Blocked)
		if !strings.Contains(s.Switch.Blocked, "node 2") || s.Switch.Step != "" {
			t.Errorf("got %+v, want no step and a reason that names node 2", s)
		}
		wantExplained(ctx, t, c, tt.reason)
		l.awaitProgress(ctx, t)
	}

	t.Log("the node also starts with such a file")
	restart(ctx, t, c.Node(2), func() error {
		return c.Node(2).SetSection(p.name, lab.Section{Path: filepath.Join(c.Dir, "still-missing"), SHA256: wrong})
	})
	wantExplained(ctx, t, c, "still-missing")

	must.NoError(t, c.Node(2).SetSection(p.name, p.section))
	must.NoError(t, c.Node(2).Reload(ctx))
	if s := awaitOneBackend(ctx, t, c, p.name); s.Generation != 1 {
		t.Errorf("the log is in generation %d, want 1: no earlier attempt should have started", s.Generation)
	}
	l.finish(ctx, t)
}

// wantExplained waits until consensus status, cluster health and the log of some node give a reason.
func wantExplained(ctx context.Context, t *testing.T, c *lab.Cluster, reason string) {
	t.Helper()
	awaitOutput(ctx, t, c, []string{"consensus", "status"}, reason)
	awaitOutput(ctx, t, c, []string{"cluster", "health", "--bootstrap", strings.Join(c.Bootstrap(), ",")}, reason)
	awaitLogged(ctx, t, c, reason)
}

// awaitLogged waits until some node has logged a text.
func awaitLogged(ctx context.Context, t *testing.T, c *lab.Cluster, text string) {
	t.Helper()
	must.NoError(t, lab.Await(ctx, fmt.Sprintf("a node to log %q", text), func(context.Context) (bool, string) {
		return slices.ContainsFunc(c.Nodes(), func(n *lab.Node) bool {
			log, err := n.Log()
			return err == nil && strings.Contains(log, text)
		}), "no such line"
	}))
}

// A backend that fails before the commit point costs an attempt and no request. Once it is repaired, the switch succeeds.
//
//test:gate /exit_copy
//test:long
func TestSwitchToFailingBackend(t *testing.T) {
	t.Parallel()
	for i, tt := range []struct{ order, reason string }{
		{"no-start", "told not to start"},
		{"no-leader", "did not elect a leader"},
		{"exit prepare", "exited"},
		{"exit copy", "exited"},
		{"stop copy", "failing"}, // the supervisor or the time limit notices first
		{"hold copy", "did not commit the copy"},
	} {
		t.Run(tt.order, func(t *testing.T) {
			t.Parallel()
			old := backends[i%2]
			p := newPuppet(t, "failing", backends[(i+1)%2])
			c := start(t, lab.Options{Backend: old, Nodes: 3, Sections: map[string]lab.Section{p.name: p.section}})
			ctx := within(t, 2*time.Minute)
			l := startTraffic(ctx, t, c, false)
			leaders, err := c.Leaders(ctx, c.Node(1), faultTopic)
			must.NoError(t, err)

			p.order(t, tt.order)
			must.NoError(t, c.Wish(ctx, p.name))
			s, err := c.Node(1).AwaitSwitching(ctx, "a switch that was given up", func(s lab.Switching) bool { return s.Switch.GivenUp != "" })
			must.NoError(t, err)
			t.Log(s.Switch.GivenUp)
			if s.Name != old || !strings.Contains(s.Switch.GivenUp, tt.reason) {
				t.Errorf("got %+v, want the backend %s and a reason with %q", s, old, tt.reason)
			}
			wantExplained(ctx, t, c, tt.reason)
			awaitOutput(ctx, t, c, []string{"consensus", "status"}, "given up")
			awaitLogged(ctx, t, c, "switch of the consensus backend given up")
			l.awaitProgress(ctx, t)

			p.order(t, "")
			l.switchTo(ctx, t, p.name)
			if after, err := c.Leaders(ctx, c.Node(1), faultTopic); err != nil || !maps.Equal(after, leaders) {
				t.Errorf("the partitions' leaders and epochs are %v, want %v as before: %v", after, leaders, err)
			}
			l.finish(ctx, t)
			l.wantNoFailedChange(t)
		})
	}
}

// switchSteps lists the steps of a switch, and whether the new log records them.
var switchSteps = []struct {
	name  string
	inNew bool
}{{"prepare", true}, {"freeze", false}, {"copy", true}, {"hand-over", false}, {"begin", true}, {"retire", true}}

// Each kind of fault hits each step of a switch, at the leader that is about to record the step. The other nodes keep
// changing the metadata while the fault lasts, and the switch ends on the wished backend after the repair.
//
//test:long /(cut_off_node|kill_plugin|kill_all_nodes)
//test:stress /(kill_node|pause_node|pause_plugin)
func TestSwitchWithFaultAtEveryStep(t *testing.T) {
	t.Parallel()
	for i, tt := range []struct {
		name   string
		fenced bool // the fault lasts until the others have fenced the node
		fault  func(c *lab.Cluster, n *lab.Node, plugin int) fault
	}{
		{"kill node", true, func(_ *lab.Cluster, n *lab.Node, _ int) fault { return kill(n) }},
		{"pause node", true, func(_ *lab.Cluster, n *lab.Node, _ int) fault { return pauseNode(n) }},
		{"cut off node", true, func(c *lab.Cluster, n *lab.Node, _ int) fault { return isolate(c, n.ID, lab.Frozen) }},
		{"kill plugin", false, func(_ *lab.Cluster, n *lab.Node, pid int) fault { return signalPlugin(n, pid, syscall.SIGKILL) }},
		{"pause plugin", false, func(_ *lab.Cluster, n *lab.Node, pid int) fault { return signalPlugin(n, pid, syscall.SIGSTOP) }},
		{"kill all nodes", false, func(c *lab.Cluster, _ *lab.Node, _ int) fault { return killAll(c) }},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			from, to := newPuppet(t, "left", backends[i%2]), newPuppet(t, "right", backends[(i+1)%2])
			c := start(t, lab.Options{
				Backend: from.name, Nodes: 3, Proxies: tt.name == "cut off node",
				Sections: map[string]lab.Section{from.name: from.section, to.name: to.section},
			})
			l := startTraffic(within(t, 10*time.Minute), t, c, false)
			for _, step := range switchSteps {
				ctx, begun := within(t, time.Minute), time.Now()
				holder := from
				if step.inNew {
					holder = to
				}
				holder.order(t, "hold "+step.name)
				must.NoError(t, c.Wish(ctx, to.name))
				n, plugin := holder.awaitMet(ctx, t, c)
				t.Logf("%s: node %d at %s", step.name, n.ID, time.Now().UTC().Format("15:04:05.000"))
				repair, err := tt.fault(c, n, plugin).do(ctx)
				must.NoError(t, err)
				holder.order(t, "")
				if tt.fenced {
					awaitFenced(ctx, t, n)
				}
				if tt.fenced && step.name == "begin" { // the node has not seen the new log begin
					_, err := n.Others()[0].AwaitSwitching(ctx, "that retire waits for the node", func(s lab.Switching) bool {
						return s.Switch.Step == "retire" && slices.Equal(s.Switch.WaitingFor, []int32{int32(n.ID)})
					})
					must.NoError(t, err)
				}
				must.NoError(t, repair(ctx))
				s := awaitOneBackend(ctx, t, c, to.name)
				for _, n := range c.Nodes() {
					must.NoError(t, n.AwaitTopic(ctx, faultTopic, 3))
				}
				l.awaitProgress(ctx, t)
				l.changes.verify(ctx, t, c)
				t.Logf("%s: generation %d after %v", step.name, s.Generation, time.Since(begun).Round(time.Millisecond))
				from, to = to, from
			}
			l.finish(within(t, time.Minute), t)
		})
	}
}

// signalPlugin signals one of a node's plugins. The repair only waits until the node has got rid of that process.
func signalPlugin(n *lab.Node, pid int, signal syscall.Signal) fault {
	gone := func(ctx context.Context) error {
		return lab.Await(ctx, fmt.Sprintf("the end of process %d", pid), func(context.Context) (bool, string) {
			pids, err := n.PluginPIDs()
			return err == nil && !slices.Contains(pids, pid), fmt.Sprint(pids, err)
		})
	}
	return fault{fmt.Sprintf("%v to a plugin of node %d", signal, n.ID), []int{n.ID}, func(context.Context) (func(context.Context) error, error) {
		if pids, err := n.PluginPIDs(); err != nil || !slices.Contains(pids, pid) {
			return nil, errors.Join(fmt.Errorf("process %d is not among the plugins %v of node %d", pid, pids, n.ID), err)
		}
		return gone, syscall.Kill(pid, signal)
	}}
}

// awaitFenced waits until the other nodes no longer offer a node to clients, which takes a change of the metadata.
func awaitFenced(ctx context.Context, t *testing.T, n *lab.Node) {
	t.Helper()
	for _, other := range n.Others() {
		client, err := lab.Client(other.Client)
		must.NoError(t, err)
		defer client.Close()
		must.NoError(t, lab.Await(ctx, fmt.Sprintf("node %d to fence node %d", other.ID, n.ID), func(ctx context.Context) (bool, string) {
			resp, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, client.SeedBrokers()[0])
			if err != nil {
				return false, err.Error()
			}
			listed := slices.ContainsFunc(resp.Brokers, func(b kmsg.MetadataResponseBroker) bool { return int(b.NodeID) == n.ID })
			return !listed, fmt.Sprint(resp.Brokers)
		}))
	}
}
