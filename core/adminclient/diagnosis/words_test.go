package diagnosis

import (
	"strings"
	"testing"
	"time"
)

func TestASilentNodeIsNeverSaidToHaveStopped(t *testing.T) {
	for name, tt := range map[string]struct {
		state  LinkState
		change func(c *cluster)
		advice string
	}{
		"its port is closed":   {Refused, func(*cluster) {}, "its /readyz and its log say what it waits for"},
		"it hangs":             {Silent, func(*cluster) {}, "runs or hangs"},
		"it waits for a store": {Refused, func(c *cluster) { c.Views[1].Backends[0].StoreProblem = "refused" }, "repair the store first"},
		"only it has TLS":      {Silent, func(c *cluster) { c.link(1, 3).HangsUp = true }, "cluster/tls"},
		"its certificate":      {Silent, func(c *cluster) { c.link(1, 3).Error = "x509: expired" }, "cluster/tls"},
	} {
		c := newCluster(3)
		c.cut(tt.state, 3, 1, 2)
		c.silence(3)
		tt.change(c)
		all := Diagnose(c.Evidence)
		got := all[len(all)-1]
		if got.Kind != Down || !strings.Contains(got.Advice, tt.advice) || strings.Contains(got.Advice, "start node") || strings.Contains(got.Text, "is down") {
			t.Errorf("%s: got %+v, want %q", name, got, tt.advice)
		}
	}
}

func TestLinksMayLagBehindARestart(t *testing.T) {
	for name, tt := range map[string]struct {
		uptime, failing time.Duration
		causes          int
	}{
		"it has just started":        {2 * time.Second, 6 * time.Second, 0},
		"the links failed later":     {8 * time.Second, 6 * time.Second, 2},
		"they have not recovered":    {time.Minute, time.Hour, 2},
		"a node of an older release": {0, 6 * time.Second, 2},
	} {
		c := newCluster(4)
		c.change(1, func(v *View) { v.Uptime = tt.uptime })
		c.block(Refused, 1, 2)
		c.miss(0, 3, 1, Silent)
		c.link(2, 1).FailingFor, c.Views[3].Backends[0].Links[0].FailingFor = tt.failing, tt.failing
		if got := Diagnose(c.Evidence); len(got) != tt.causes {
			t.Errorf("%s: got %+v, want %d causes", name, got, tt.causes)
		}
	}
}

func TestAStoreProblemIsReadOnce(t *testing.T) {
	c := newCluster(4)
	for id, problem := range map[int32]string{1: "refused", 2: "wrong password", 3: "refused", 4: "refused"} {
		c.Views[id].Backends[0].StoreProblem = problem
	}
	got := Folded(Diagnose(c.Evidence))
	if len(got) != 2 || !strings.Contains(got[0].Text, "on nodes 1, 3 and 4: refused") || !strings.Contains(got[1].Text, "on node 2: wrong password") {
		t.Errorf("got %+v", got)
	}
}

func TestAFailedLookUpPointsToTheNameServer(t *testing.T) {
	for kind, fault := range map[Kind]func(c *cluster){
		Blocked:  func(c *cluster) { c.block(Silent, 3, 1, 2) },
		Cut:      func(c *cluster) { c.block(Silent, 3, 1) },
		Isolated: func(c *cluster) { c.block(Silent, 3, 1); c.block(Silent, 2, 1) },
		Down:     func(c *cluster) { c.cut(Silent, 3, 1, 2); c.silence(3) },
	} {
		for failure, want := range map[string]bool{"lookup n3: i/o timeout": true, "no route to host": false} {
			c := newCluster(3)
			fault(c)
			c.link(1, 3).Error = failure
			got := Diagnose(c.Evidence)
			if len(got) != 1 || got[0].Kind != kind || strings.Contains(got[0].Advice, "name server answers, and knows the name in n3:7001;") != want {
				t.Errorf("%s with %q: got %+v", kind, failure, got)
			}
		}
	}
}
