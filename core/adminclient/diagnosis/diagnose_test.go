package diagnosis

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/humanize"
)

// cluster is evidence under construction, of nodes whose links all work.
type cluster struct{ Evidence }

func newCluster(size int32) *cluster {
	c := &cluster{Evidence{Views: map[int32]View{}}}
	for id := int32(1); id <= size; id++ {
		v := View{Broker: id, Index: 10, Backends: []Backend{{Port: MetadataPort, Name: "raft", State: "running"}, {Port: TopicsPort, Name: "raft", State: "running"}}}
		for peer := int32(1); peer <= size; peer++ {
			if peer != id {
				v.Links = append(v.Links, Link{Peer: peer, Address: fmt.Sprintf("n%d:7001", peer), State: Up, Heard: true})
			}
		}
		c.Views[id] = v
	}
	return c
}

func (c *cluster) link(from, to int32) *Link {
	links := c.Views[from].Links
	return &links[slices.IndexFunc(links, func(l Link) bool { return l.Peer == to })]
}

// block breaks the connections that some nodes dial to another.
func (c *cluster) block(how LinkState, to int32, from ...int32) {
	for _, id := range from {
		c.link(id, to).State, c.link(to, id).Heard = how, how == Lossy
	}
}

func (c *cluster) cut(how LinkState, node int32, others ...int32) {
	for _, id := range others {
		c.block(how, node, id)
		c.block(how, id, node)
	}
}

func (c *cluster) silence(nodes ...int32) {
	for _, id := range nodes {
		delete(c.Views, id)
	}
	c.Unanswered = nodes
}

func (c *cluster) change(node int32, f func(*View)) {
	v := c.Views[node]
	f(&v)
	c.Views[node] = v
}

// miss makes a node's metadata (0) or topics (1) backend miss a peer.
func (c *cluster) miss(backend int, from, to int32, how LinkState) {
	b := &c.Views[from].Backends[backend]
	b.Links = append(b.Links, Link{Peer: to, Address: fmt.Sprintf("n%d:%d", to, 7101+500*backend), State: how})
}

func TestDiagnose(t *testing.T) {
	const blocked = "port 1 [2 3]: nodes 2 and 3 cannot reach node 1 at n1:7001, its cluster port"
	for _, tt := range []struct {
		name  string
		size  int32
		fault func(c *cluster)
		want  []string
	}{
		{"all is well", 3, func(*cluster) {}, nil},
		{"a single node", 1, func(*cluster) {}, nil},
		{"no broker has a view", 0, func(c *cluster) { c.Unanswered, c.Relayed = []int32{1}, true }, nil},
		{"only the client cannot reach a node", 3, func(c *cluster) { c.silence(1) }, nil},
		{"a blocked port", 3, func(c *cluster) { c.block(Silent, 1, 2, 3) }, []string{blocked}},
		{"a blocked port, in another node's console", 3, func(c *cluster) { c.block(Silent, 1, 2, 3); c.silence(1); c.Relayed = true }, []string{blocked}},
		{"a firewall that rejects", 3, func(c *cluster) { c.block(Refused, 1, 2, 3) }, []string{
			"port 1 [2 3]: nodes 2 and 3 cannot reach node 1 at n1:7001 (connection refused), its cluster port",
		}},
		{"a stopped voter is not registered, so nobody has asked it", 3, func(c *cluster) { c.cut(Refused, 1, 2, 3); delete(c.Views, 1) }, []string{
			"down 1 [2 3]: node 1 does not answer: nodes 2 and 3 cannot reach node 1 at n1:7001 (connection refused)",
		}},
		{"two blocked ports do not blame the third node", 3, func(c *cluster) { c.block(Silent, 1, 2, 3); c.block(Silent, 2, 1, 3) }, []string{
			blocked, "port 2 [1 3]: nodes 1 and 3 cannot reach node 2 at n2:7001, its cluster port",
		}},
		{"a node is cut off, and its backends with it", 3, func(c *cluster) {
			c.cut(Silent, 1, 2, 3)
			c.miss(0, 2, 1, Silent)
			c.miss(0, 1, 3, Silent)
			c.change(2, func(v *View) { v.Sidelined, v.Index = map[int32]string{1: "its links"}, 11 })
		}, []string{"isolated 1 [2 3]: node 1 is cut off: nodes 2 and 3 cannot reach node 1 at n1:7001, nor can it reach them"}},
		{"the console of a node that is cut off", 3, func(c *cluster) { c.cut(Silent, 1, 2, 3); c.silence(2, 3); c.Relayed = true }, []string{
			"isolated 1 [2 3]: node 1 cannot reach nodes 2 and 3 at n2:7001 and n3:7001",
		}},
		{"another node's console", 3, func(c *cluster) { c.cut(Silent, 1, 2, 3); c.silence(1); c.Relayed = true }, []string{
			"down 1 [2 3]: node 1 does not answer, or is cut off: nodes 2 and 3 cannot reach node 1 at n1:7001",
		}},
		{"a node cannot dial", 3, func(c *cluster) { c.block(Silent, 2, 1); c.block(Silent, 3, 1) }, []string{
			"isolated 1 [2 3]: node 1 cannot reach nodes 2 and 3 at n2:7001 and n3:7001, although they reach it",
		}},
		{"lost packets", 3, func(c *cluster) { c.block(Lossy, 1, 2); c.block(Lossy, 3, 1) }, []string{
			"isolated 1 [2 3]: the links between node 1 and nodes 2 and 3 lose packets, or are very slow",
		}},
		{"one link", 3, func(c *cluster) { c.cut(Silent, 1, 2); c.miss(0, 2, 1, Silent) }, []string{
			"link 2 [1]: nodes 1 and 2 cannot reach each other at n1:7001 and n2:7001",
		}},
		{"one direction of a link", 3, func(c *cluster) { c.block(Silent, 1, 3); c.link(3, 1).Error = "bad certificate" }, []string{
			"link 1 [3]: node 3 cannot reach node 1 at n1:7001 (bad certificate)",
		}},
		{"two of five nodes are cut off", 5, func(c *cluster) { c.cut(Silent, 4, 1, 2, 3); c.cut(Silent, 5, 1, 2, 3) }, []string{
			"isolated 4 [1 2 3]: node 4 is cut off: nodes 1, 2 and 3 cannot reach node 4 at n4:7001, nor can it reach them",
			"isolated 5 [1 2 3]: node 5 is cut off: nodes 1, 2 and 3 cannot reach node 5 at n5:7001, nor can it reach them",
		}},
		{"the last node running", 3, func(c *cluster) { c.cut(Refused, 1, 2, 3); c.silence(2, 3); c.Relayed = true }, []string{
			"down 2 [1]: node 2 does not answer: node 1 cannot reach node 2 at n2:7001 (connection refused)",
			"down 3 [1]: node 3 does not answer: node 1 cannot reach node 3 at n3:7001 (connection refused)",
		}},
		{"a dead node and a cut link", 3, func(c *cluster) { c.cut(Silent, 3, 1, 2); c.cut(Silent, 1, 2); c.silence(3) }, []string{
			"down 3 [1 2]: node 3 does not answer: nodes 1 and 2 cannot reach node 3 at n3:7001",
			"link 2 [1]: nodes 1 and 2 cannot reach each other at n1:7001 and n2:7001",
		}},
		{"a disk hangs, and with it the plugin and a job", 3, func(c *cluster) {
			c.change(1, func(v *View) {
				v.Stalls, v.Backends[0].State = []Stall{{Job: "a job", Millis: 9000}, {Job: "the log", Dir: "/data", Millis: 7400}}, "hung"
			})
			c.miss(1, 2, 1, Silent)
		}, []string{"disk 1 []: the disk of node 1 hangs, or is very slow: the log has been waiting for /data for 7s"}},
		{"the backends' ports", 3, func(c *cluster) { c.miss(1, 2, 1, Silent); c.miss(1, 3, 1, Silent); c.miss(0, 2, 3, Refused) }, []string{
			"port 3 [2]: node 2 cannot reach node 3 at n3:7101 (connection refused), its port for metadata on raft",
			"port 1 [2 3]: nodes 2 and 3 cannot reach node 1 at n1:7601, its port for topics on raft",
		}},
		{"a new leader has not heard a follower yet", 3, func(c *cluster) { c.miss(0, 2, 1, Unheard) }, nil},
		{"nor has the follower heard it", 3, func(c *cluster) { c.miss(0, 2, 1, Unheard); c.Views[1].Backends[0].Leaderless = true }, []string{
			"port 1 [2]: node 2 cannot reach node 1 at n1:7101, its port for metadata on raft",
		}},
		{"a plugin waits for its disk", 3, func(c *cluster) { c.miss(0, 2, 1, Silent); c.Views[1].Backends[0].Syncing = true }, nil},
		{"a plugin is starting", 3, func(c *cluster) { c.miss(0, 2, 1, Refused); c.Views[1].Backends[0].State = "starting" }, nil},
		{"a plugin has crashed", 3, func(c *cluster) {
			c.miss(0, 2, 1, Refused)
			c.Views[1].Backends[0].State, c.Views[1].Backends[0].LastExit = "backoff", "exit status 2"
		}, []string{"plugin 1 []: the plugin for metadata on raft does not run on node 1: exit status 2"}},
		{"a stuck job", 3, func(c *cluster) { c.change(2, func(v *View) { v.Stalls = []Stall{{Job: "a job", Millis: 61000}} }) }, []string{
			"stuck 2 []: node 2 is stuck: a job has made no progress for 1m1s",
		}},
		{"only the newest metadata says who is sidelined", 3, func(c *cluster) {
			c.change(1, func(v *View) { v.Sidelined = map[int32]string{2: "long ago"} })
			c.change(3, func(v *View) { v.Sidelined, v.Index = map[int32]string{1: "its disk"}, 11 })
		}, []string{"sidelined 1 []: node 1 was sidelined: its disk"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := newCluster(tt.size)
			tt.fault(c)
			var got []string
			for _, cause := range Diagnose(c.Evidence) {
				got = append(got, fmt.Sprintf("%s %d %v: %s", cause.Kind, cause.Node, cause.From, cause.Text))
				if cause.Advice == "" {
					t.Errorf("no advice for %q", cause.Text)
				}
			}
			if !slices.Equal(got, tt.want) {
				t.Errorf("got  %q\nwant %q", got, tt.want)
			}
		})
	}
}

func TestAnUnreachableStoreIsOneCauseForEachNode(t *testing.T) {
	c := newCluster(3)
	for n := range c.Views[2].Backends {
		c.Views[2].Backends[n].StoreProblem = "connection refused"
	}
	restarting := &c.Views[2].Backends[1]
	restarting.State, restarting.LastExit = "starting", "it was killed"
	const want = "the plugin for metadata on raft cannot use its store on node 2: connection refused"
	if got := Diagnose(c.Evidence); len(got) != 1 || got[0].Kind != Store || got[0].Text != want {
		t.Errorf("got %+v, want only %q", got, want)
	}
}

func TestOnlyPassingFaultsOfAPluginAdviseWaiting(t *testing.T) {
	store := func(kind consensus.StoreProblemKind, words string) func(*Backend) {
		return func(b *Backend) { b.StoreProblem, b.StoreProblemKind = words, kind }
	}
	for name, tt := range map[string]struct {
		change       func(b *Backend)
		text, advice string
	}{
		"restarting":                   {func(b *Backend) { b.State, b.LastExit = "backoff", "killed" }, "does not run", "wait a moment"},
		"hanging once":                 {func(b *Backend) { b.State = "hung" }, "hangs", "wait a moment"},
		"failing":                      {func(b *Backend) { b.State, b.KeepsFailing = "backoff", true }, "keeps failing", humanize.LeaveAdvice},
		"between two crashes":          {func(b *Backend) { b.KeepsFailing = true }, "keeps failing", humanize.LeaveAdvice},
		"a store that is away":         {func(b *Backend) { b.StoreProblem = "connection refused" }, "cannot use its store", humanize.AwayStoreAdvice},
		"a loss in other words":        {store(consensus.StoreLost, "it no longer has the (hidden)"), "has lost entries", humanize.LostStoreAdvice},
		"the words of a loss":          {store(consensus.StoreUnreachable, "the proxy no longer has the login"), "cannot use its store", humanize.AwayStoreAdvice},
		"a slow store":                 {store(consensus.StoreSlow, "late"), "cannot use its store", "election_timeout"},
		"the cost of a longer timeout": {store(consensus.StoreSlow, "late"), "cannot use its store", "restart all nodes together, which interrupts"},
		"a store that refuses":         {store(consensus.StoreRefusing, "full"), "cannot use its store", "objects to"},
		"a damaged store":              {store(consensus.StoreDamaged, "missing"), "cannot use its store", "restart no node"},
	} {
		c := newCluster(3)
		tt.change(&c.Views[2].Backends[0])
		if got := Diagnose(c.Evidence); len(got) != 1 || !strings.Contains(got[0].Text, tt.text) || !strings.Contains(got[0].Advice, tt.advice) {
			t.Errorf("%s: got %+v, want %q and %q", name, got, tt.text, tt.advice)
		}
	}
}
