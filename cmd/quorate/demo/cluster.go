package demo

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/cmd/lab/verifiableload"
)

const (
	nodes      = 3
	topic      = "orders"
	partitions = 3
	rate       = 300 // records per second
	// outageTimeout is how long to wait for an outage to end before reporting it as ongoing.
	outageTimeout   = 30 * time.Second
	readBackTimeout = 10 * time.Second // timeout for reading back acknowledged records
)

// cluster is three nodes under load. Only one goroutine calls the methods that change nodes; any goroutine may call
// look.
type cluster struct {
	cfg  Config
	lab  *lab.Cluster
	load *verifiableload.Load
	turn sync.Mutex // held while a command runs, so that shutdown can wait for it
	// announce, if set, prints each step of a switch as it is reached.
	announce func(string)
	carrier  backend // what replicates the topic
	carriers int     // how many plugins have been asked to replicate it

	mu         sync.Mutex
	backend    backend
	progress   string // of a running switch
	conditions map[int]condition
	resume     map[int]func() error // resumes each node that is paused, or whose disk hangs
	isolated   map[int]condition    // faults of the network, which stay until heal, even across restarts
}

// connected returns the nodes that are running and can reach each other.
func (c *cluster) connected() (out []*lab.Node) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, n := range c.lab.Nodes() {
		if c.conditions[n.ID] == up {
			out = append(out, n)
		}
	}
	return out
}

// reachable counts the nodes that may still take part in a majority, if only with some of their links.
func (c *cluster) reachable() (count int) {
	for _, n := range c.lab.Nodes() {
		if now := c.condition(n.ID); now.runs() && now != cutOff {
			count++
		}
	}
	return count
}

func (c *cluster) condition(node int) condition {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.conditions[node]
}

func (c *cluster) setCondition(node int, to condition) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if to.onLinks() {
		c.isolated[node] = to
	}
	if fault := c.isolated[node]; to == up && fault != "" {
		to = fault
	}
	c.conditions[node] = to
}

// reconnect restores every link.
func (c *cluster) reconnect() error {
	c.mu.Lock()
	clear(c.isolated)
	c.mu.Unlock()
	return c.lab.Heal()
}

// kill ends a node's process with SIGKILL.
func (c *cluster) kill(ctx context.Context, node int) (string, error) {
	if c.condition(node) == killed {
		return "", fmt.Errorf("node %d is already down; restart %d starts it", node, node)
	}
	if err := c.unfreeze(node); err != nil {
		return "", err
	}
	// A dead node refuses connections, which is how its peers notice so quickly. Its proxies must too.
	report, err := c.lose(ctx, node, killed, "died", func() error {
		return errors.Join(c.setLinksTo(node, lab.Refused), c.lab.Node(node).Kill())
	})
	return report, errors.Join(err, c.setLinksTo(node, lab.Flowing))
}

// setLinksTo changes the links to a node, except those of a node with a fault of the network.
func (c *cluster) setLinksTo(node int, how lab.Traffic) (err error) {
	c.mu.Lock()
	isolated := maps.Clone(c.isolated)
	c.mu.Unlock()
	for _, other := range c.lab.Node(node).Others() {
		if isolated[node] == "" && isolated[other.ID] == "" {
			err = errors.Join(err, c.lab.Cut(other.ID, node, how))
		}
	}
	return err
}

// pause freezes a node, like a suspended virtual machine.
func (c *cluster) pause(ctx context.Context, node int) (string, error) {
	if now := c.condition(node); !now.runs() {
		return "", fmt.Errorf("node %d is already %s", node, now)
	}
	if err := c.unfreeze(node); err != nil {
		return "", err
	}
	n := c.lab.Node(node)
	return c.lose(ctx, node, paused, "is paused", func() error {
		plugins, err := n.PluginPIDs()
		if err != nil {
			return err
		}
		c.mu.Lock()
		c.resume[node] = func() error { return errors.Join(signalAll(plugins, syscall.SIGCONT), n.Resume()) }
		c.mu.Unlock()
		return errors.Join(signalAll(plugins, syscall.SIGSTOP), n.Pause())
	})
}

// signalAll signals those of the processes that still exist.
func signalAll(pids []int, s syscall.Signal) (err error) {
	for _, pid := range pids {
		if failed := syscall.Kill(pid, s); !errors.Is(failed, syscall.ESRCH) {
			err = errors.Join(err, failed)
		}
	}
	return err
}

// partition blocks all traffic between a node and the others; clients still reach it.
func (c *cluster) partition(ctx context.Context, node int) (string, error) {
	if now := c.condition(node); now != up {
		return "", fmt.Errorf("node %d is %s", node, now)
	}
	what := "is cut off from the others"
	if c.backend.plugin.OnStore || c.carrier.plugin.OnStore {
		what += "; it still reaches the store"
	}
	return c.lose(ctx, node, cutOff, what, func() error { return c.lab.Isolate(node, lab.Frozen) })
}

// lose takes a node down and reports how the others cope.
func (c *cluster) lose(ctx context.Context, node int, to condition, what string, do func() error) (string, error) {
	before := c.partitionsNow(ctx)
	c.load.Mark()
	if err := do(); err != nil {
		return "", err
	}
	c.setCondition(node, to)
	subject := fmt.Sprintf("node %d %s", node, what)
	if c.reachable() <= nodes/2 {
		return fmt.Sprintf("%s; without a majority nothing is acknowledged until another node is back", subject), nil
	}
	ctx, cancel := context.WithTimeout(ctx, outageTimeout)
	defer cancel()
	after, gap, err := c.recovered(ctx, node)
	if err != nil {
		return fmt.Sprintf("%s; after %v some partitions still acknowledge nothing", subject, outageTimeout), nil
	}
	return fmt.Sprintf("%s; %s; %s", subject, successors(node, before, after, gap), c.verdict(ctx)), nil
}

// recovered waits until other nodes lead every partition and each partition has since acknowledged
// a record. It returns the longest time without an acknowledgement.
func (c *cluster) recovered(ctx context.Context, without int) (after []partitionState, gap time.Duration, err error) {
	err = lab.Await(ctx, "other leaders", func(ctx context.Context) (bool, string) {
		after = c.partitionsNow(ctx)
		return len(after) == partitions && !slices.ContainsFunc(after, func(p partitionState) bool {
			return p.leader < 0 || p.leader == int32(without)
		}), "none yet"
	})
	if err != nil {
		return nil, 0, err
	}
	gap, err = c.acknowledgedSince(ctx, time.Now())
	return after, gap, err
}

// acknowledgedSince waits until every partition has acknowledged a record since a moment. It returns the longest time
// without an acknowledgement.
func (c *cluster) acknowledgedSince(ctx context.Context, moment time.Time) (gap time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, outageTimeout)
	defer cancel()
	err = lab.Await(ctx, "the load", func(context.Context) (all bool, _ string) {
		gap, all = c.load.Since(moment)
		return all, "partitions without an acknowledgement"
	})
	return gap, err
}

// successors describes the new leaders of a node's partitions.
func successors(node int, before, after []partitionState, gap time.Duration) string {
	var leaders []int32
	for p, was := range before {
		if was.leader == int32(node) && !slices.Contains(leaders, after[p].leader) {
			leaders = append(leaders, after[p].leader)
		}
	}
	slices.Sort(leaders)
	took := fmt.Sprintf("after %.2f s", gap.Seconds())
	switch len(leaders) {
	case 0:
		return fmt.Sprintf("it led no partition, and the longest wait for an acknowledgement was %.2f s", gap.Seconds())
	case 1:
		return fmt.Sprintf("node %d took over %s", leaders[0], took)
	default:
		return fmt.Sprintf("nodes %d and %d took over %s", leaders[0], leaders[1], took)
	}
}

// verdict reads back what was acknowledged and says whether all of it is there.
func (c *cluster) verdict(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, readBackTimeout)
	defer cancel()
	f, err := c.load.Settle(ctx)
	switch {
	case f != (verifiableload.Faults{}):
		return fmt.Sprintf("%d acknowledged records are LOST and %d are DUPLICATED", f.Lost, f.Doubled)
	case err != nil:
		return fmt.Sprintf("%d acknowledged records could not be read back yet", c.load.Open())
	default:
		return "no acknowledged record lost"
	}
}

// heal restores the links and the disks, and lets paused nodes continue.
func (c *cluster) heal(ctx context.Context) (string, error) {
	var back []string
	begun, state := time.Now(), " reachable again"
	if err := c.reconnect(); err != nil {
		return "", err
	}
	for _, n := range c.lab.Nodes() {
		if now := c.condition(n.ID); now != up && now != killed {
			if now == diskHung {
				state = " working again"
			}
			if err := c.unfreeze(n.ID); err != nil {
				return "", err
			}
			c.setCondition(n.ID, up)
			back = append(back, fmt.Sprint(n.ID))
		}
	}
	if back == nil {
		return "", errors.New("no node is paused, cut off or half broken; restart N starts one that was killed")
	}
	return c.rejoined(ctx, begun, noun(back)+state), nil
}

func noun(ids []string) string {
	if len(ids) == 1 {
		return "node " + ids[0] + " is"
	}
	return "nodes " + strings.Join(ids, " and ") + " are"
}

// unfreeze resumes a node if it is paused, or its disk if that hangs.
func (c *cluster) unfreeze(node int) error {
	c.mu.Lock()
	resume := c.resume[node]
	delete(c.resume, node)
	c.mu.Unlock()
	if resume == nil {
		return nil
	}
	return resume()
}

// restart stops a node gracefully if it is running, and starts it again.
func (c *cluster) restart(ctx context.Context, node int) (string, error) {
	n, begun, what := c.lab.Node(node), time.Now(), fmt.Sprintf("node %d restarted", node)
	if c.condition(node) == killed {
		what = fmt.Sprintf("node %d started", node)
	} else {
		if err := c.unfreeze(node); err != nil {
			return "", err
		}
		stopping, cancel := context.WithTimeout(ctx, outageTimeout)
		defer cancel()
		if err := n.Stop(stopping); err != nil {
			return "", err
		}
		c.setCondition(node, killed)
	}
	if err := n.Start(); err != nil {
		return "", err
	}
	c.setCondition(node, up)
	if now := c.condition(node); now.onLinks() {
		return fmt.Sprintf("%s; it stays %s until heal", what, now), nil
	}
	return c.rejoined(ctx, begun, what), nil
}

// rejoined waits until every connected node is in sync again.
func (c *cluster) rejoined(ctx context.Context, begun time.Time, what string) string {
	ctx, cancel := context.WithTimeout(ctx, outageTimeout)
	defer cancel()
	want := len(c.connected())
	for _, n := range c.connected() {
		if err := n.AwaitReady(ctx); err != nil {
			return fmt.Sprintf("%s; node %d is not ready after %v", what, n.ID, outageTimeout)
		}
	}
	ready := time.Now()
	err := lab.Await(ctx, "replicas in sync", func(ctx context.Context) (bool, string) {
		parts := c.partitionsNow(ctx)
		_, served := c.load.Since(ready)
		return served && len(parts) == partitions && !slices.ContainsFunc(parts, func(p partitionState) bool {
			return p.leader < 0 || len(p.inSync) < want
		}), "not yet"
	})
	if err != nil {
		return fmt.Sprintf("%s; after %v not every replica is in sync", what, outageTimeout)
	}
	return fmt.Sprintf("%s; %s are in sync after %.2f s; %s", what, c.inSync(), time.Since(begun).Seconds(), c.verdict(ctx))
}

// inSync names the replicas that rejoined waits for.
func (c *cluster) inSync() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch conditions := slices.Collect(maps.Values(c.conditions)); {
	case slices.ContainsFunc(conditions, condition.onLinks):
		return "all reachable replicas"
	case slices.Contains(conditions, diskHung):
		return "all working replicas"
	case slices.Contains(conditions, killed), slices.Contains(conditions, paused):
		return "all running replicas"
	default:
		return "all replicas"
	}
}
