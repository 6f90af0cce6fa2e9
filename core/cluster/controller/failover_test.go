package controller

import (
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

func TestClusterForms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.log.Elect(2, 1)
		c.awaitUnfenced()
		for id, n := range c.node { // any node accepts the request and sees its result immediately
			n.mustCreate(fmt.Sprint("from-", id), 2, 3)
		}
		img := c.node[1].images.Current()
		b, ok := img.Broker(3)
		if !ok || b.Epoch != c.node[3].registration.Epoch() || b.Cluster.Port != 7003 || b.Cluster.Security != "SSL" || len(b.Listeners) != 1 || b.Listeners[0].Name != "clients" {
			t.Errorf("broker 3 is registered as %+v", b)
		}
		if img.ClusterID != "test" {
			t.Errorf("got cluster id %q, want test", img.ClusterID)
		}
		before := len(c.log.Entries())
		time.Sleep(10 * time.Second)
		if after := len(c.log.Entries()); after != before {
			t.Errorf("got %d new entries in an idle cluster, want 0", after-before)
		}
	})
}

func TestDeadLeaderIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.log.Elect(1, 1)
		c.awaitUnfenced()
		c.node[1].mustCreate("orders", 3, 3)
		c.kill(3)
		c.eventually("broker 3 leads nothing and is in no isr", c.node[1].controller.cfg.ProbeAfter*2, func() bool {
			for p := range 3 {
				if got := c.node[2].partition("orders", p); got.Leader == 3 || len(got.ISR) != 2 {
					return false
				}
			}
			return true
		})
		old := c.node[3].registration.Epoch()
		c.start(3)
		c.awaitUnfenced()
		if now := c.node[3].registration.Epoch(); now <= old {
			t.Errorf("got broker epoch %d, want more than %d", now, old)
		}
	})
}

func TestDeadBrokerThatHungUpIsFencedBeforeItMissesAHeartbeat(t *testing.T) {
	for _, uptime := range []time.Duration{time.Second, 1200 * time.Millisecond} { // different phases of the timers
		inCluster(t, 3, func(_ *testing.T, c *cluster) {
			n := c.node[1]
			time.Sleep(uptime)
			c.kill(3)
			n.controller.Suspect(3)
			c.eventually("broker 3 is fenced", n.controller.cfg.HeartbeatInterval/2, func() bool {
				b, _ := n.images.Current().Broker(3)
				return b.Fenced
			})
		})
	}
}

func TestHungBrokerIsFencedWhenItsSessionEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.log.Elect(1, 1)
		c.awaitUnfenced()
		c.node[1].mustCreate("orders", 3, 3)
		c.node[3].stop() // its sockets stay open, so a probe succeeds
		c.node[3].done.Wait()
		fenced := func() bool { b, _ := c.node[1].images.Current().Broker(3); return b.Fenced }
		time.Sleep(time.Second)
		if fenced() {
			t.Fatal("fenced before its session ended")
		}
		c.eventually("broker 3 is fenced", time.Second, fenced)
	})
}

func TestLastReplicaComesBackWithANewEpoch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		c.log.Elect(1, 1)
		c.awaitUnfenced()
		var name string
		for n := 0; name == ""; n++ { // find a topic on broker 2
			try := fmt.Sprint("t", n)
			c.node[1].mustCreate(try, 1, 1)
			if c.node[1].partition(try, 0).Leader == 2 {
				name = try
			}
		}
		c.kill(2)
		c.eventually("the partition has no leader", time.Second, func() bool { return c.node[1].partition(name, 0).Leader == metadata.NoLeader })
		if p := c.node[1].partition(name, 0); len(p.ISR) != 1 || p.ISR[0] != 2 || p.LeaderEpoch != 1 {
			t.Errorf("offline partition: got %+v, want ISR [2] and leader epoch 1", p)
		}
		c.start(2)
		c.eventually("broker 2 leads again", time.Second, func() bool { return c.node[1].partition(name, 0).Leader == 2 })
		if p := c.node[1].partition(name, 0); p.LeaderEpoch != 2 {
			t.Errorf("after the restart: got %+v, want leader epoch 2", p)
		}
	})
}

func TestQuickRestartStartsANewEpoch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1)
		c.log.Elect(1, 1)
		c.awaitUnfenced()
		c.node[1].mustCreate("orders", 1, 1)
		c.kill(1)
		c.start(1)
		c.log.Elect(1, 2)
		c.awaitUnfenced()
		c.eventually("the partition has a leader", time.Second, func() bool { return c.node[1].partition("orders", 0).Leader == 1 })
		if p := c.node[1].partition("orders", 0); p.LeaderEpoch != 2 {
			t.Errorf("got partition %+v, want leader epoch 2", p)
		}
	})
}

func TestControllerFailover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.log.Elect(1, 1)
		c.awaitUnfenced()
		c.node[2].mustCreate("orders", 3, 3)
		c.kill(1)
		c.log.Elect(2, 2)
		c.eventually("the dead controller leads nothing", 200*time.Millisecond, func() bool {
			for p := range 3 {
				if c.node[3].partition("orders", p).Leader == 1 {
					return false
				}
			}
			return true
		})
		c.node[3].mustCreate("after", 1, 2)
		for _, id := range []int32{2, 3} {
			if b, _ := c.node[2].images.Current().Broker(id); b.Fenced {
				t.Errorf("broker %d was fenced by the failover", id)
			}
		}
	})
}

func TestBrokersAbandonAHungController(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.log.Elect(1, 1)
		c.awaitUnfenced()
		c.set(c.hung, 1, true) // heartbeats sent to it hang
		time.Sleep(500 * time.Millisecond)
		c.log.Elect(2, 2)
		c.eventually("the new controller hears from broker 3", 200*time.Millisecond, func() bool {
			now := time.Now()
			term := c.node[2].controller.active.Load()
			return term != nil && term.live.silence(3, now) < now.Sub(term.live.start)
		})
		before := len(c.log.Entries())
		time.Sleep(5 * time.Second)
		if after := len(c.log.Entries()); after != before {
			t.Error("broker 3 waited for the hung controller and lost its session with the new one")
		}
	})
}

func TestControlledShutdown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.log.Elect(1, 1)
		c.awaitUnfenced()
		c.node[1].mustCreate("orders", 3, 3)
		epoch := c.node[3].registration.Epoch()
		if err := c.node[3].registration.Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		for p := range 3 {
			if got := c.node[1].partition("orders", p); got.Leader == 3 || len(got.ISR) != 2 {
				t.Errorf("partition %d: got %+v, want broker 3 neither leading nor in the ISR", p, got)
			}
		}
		time.Sleep(5 * time.Second)
		if b, _ := c.node[1].images.Current().Broker(3); !b.Fenced || b.Epoch != epoch {
			t.Errorf("broker 3 rejoined after its shutdown: %+v", b)
		}
		c.kill(3)
		c.start(3)
		c.awaitUnfenced()
		if b, _ := c.node[1].images.Current().Broker(3); b.InControlledShutdown {
			t.Error("broker 3 is still in controlled shutdown after a restart")
		}
	})
}

func TestTwoProcessesWithOneBrokerID(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		c.log.Elect(1, 1)
		c.awaitUnfenced()
		first := c.node[2]
		second := c.start(2)
		time.Sleep(5 * time.Second)
		if first.registration.Fenced() || !second.registration.Fenced() {
			t.Error("the second process took the first one's place")
		}
		first.stop()
		first.done.Wait()
		c.awaitUnfenced()
	})
}

func TestForeignClusterStopsTheBroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1)
		c.log.Elect(1, 1)
		c.awaitUnfenced()
		n := c.node[1]
		cfg := n.registration.cfg
		cfg.ClusterID = "other"
		foreign := NewRegistration(cfg, n.client, n.fake, n.images, slog.New(slog.DiscardHandler))
		if err := foreign.Run(t.Context()); protocol.CodeOf(err) != protocol.InconsistentClusterID && !errors.Is(err, protocol.Errorf(protocol.InconsistentClusterID, "")) {
			t.Errorf("got %v, want INCONSISTENT_CLUSTER_ID", err)
		}
		other := New(cfg.Config, n.fake, n.images, c, slog.New(slog.DiscardHandler))
		if err := other.Run(t.Context()); err == nil {
			t.Error("a controller accepted another cluster's log")
		}
	})
}

// A broker stays fenced while it recovers its logs, and is unfenced as soon as it is ready.
func TestBrokerStaysFencedUntilReady(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1)
		c.log.Elect(1, 1)
		c.awaitUnfenced()
		n := c.node[1]
		ready := make(chan struct{})
		cfg := n.registration.cfg
		cfg.BrokerID, cfg.Incarnation, cfg.Ready = 2, metadata.UUID{}, ready
		slow := NewRegistration(cfg, n.client, n.fake, n.images, slog.New(slog.DiscardHandler))
		n.done.Go(func() { _ = slow.Run(t.Context()) })
		time.Sleep(10 * time.Second)
		if slow.Epoch() < 0 || !slow.Fenced() {
			t.Errorf("got epoch %d, fenced %v; want a registered but fenced broker", slow.Epoch(), slow.Fenced())
		}
		close(ready)
		time.Sleep(cfg.HeartbeatInterval / 2)
		if slow.Fenced() {
			t.Error("the broker is ready but still fenced")
		}
		n.stop()
	})
}
