package controller

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

func (n *node) mustRecord(steps ...metadata.SwitchStep) {
	n.c.t.Helper()
	for _, step := range steps {
		if err := n.controller.RecordSwitch(n.c.t.Context(), metadata.Switch{Highest: 1, Step: step}); err != nil {
			n.c.t.Fatalf("step %d: %v", step, err)
		}
	}
}

func TestFreezeDelaysDecisions(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		leader := c.node[1]
		leader.mustRecord(metadata.Prepared, metadata.Frozen)
		frozen := leader.images.Current()
		created := make(chan error, 1)
		go func() {
			_, err := c.node[2].create(t.Context(), "orders", 1, 1)
			created <- err
		}()
		c.kill(3)
		time.Sleep(5 * leader.controller.cfg.SessionTimeout)
		synctest.Wait()
		if leader.images.Current() != frozen || len(created) > 0 {
			t.Fatal("something was decided during the freeze")
		}
		if leader.controller.Silent(2) || !leader.controller.Silent(3) {
			t.Errorf("silent: broker 2 %v, broker 3 %v; want only the dead one", leader.controller.Silent(2), leader.controller.Silent(3))
		}

		leader.mustRecord(metadata.NoSwitch)
		if err := <-created; err != nil || leader.partition("orders", 0) == nil {
			t.Fatalf("the request that waited: %v", err)
		}
		c.eventually("only the dead broker is fenced", time.Second, func() bool {
			alive, _ := leader.images.Current().Broker(2)
			dead, _ := leader.images.Current().Broker(3)
			return !alive.Fenced && dead.Fenced
		})
	})
}

func TestHandOverExcludesAbort(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		c.node[1].mustRecord(metadata.Prepared, metadata.Frozen, metadata.HandedOver)
		abort := metadata.Switch{Highest: 1}
		if err := c.node[1].controller.RecordSwitch(t.Context(), abort); protocol.CodeOf(err) != protocol.InvalidRequest {
			t.Errorf("the same controller: got %v, want a refusal", err)
		}
		c.log.Elect(2, 2)
		synctest.Wait()
		if err := c.node[2].controller.RecordSwitch(t.Context(), abort); protocol.CodeOf(err) != protocol.NotController {
			t.Errorf("the old log's next leader: got %v, want it not to become the controller", err)
		}
	})
}
