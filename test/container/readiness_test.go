//go:build integration && linux

package container

import (
	"fmt"
	"strings"
	"testing"
)

//test:dist
func TestPodIsReadyOnceItHasCaughtUp(t *testing.T) {
	p := newPods(t)
	t.Parallel()
	p.upgrade("config: {kafka: {replica.fetch.max.bytes: 1}}")
	c := client(p.all[0].quorate)
	c.must(t, "topic", "create", "t", "-c", "leader.replication.throttled.replicas=*")
	p.delete(2)
	c.must(t, "broker", "config", "set", "leader.replication.throttled.rate=1")
	for range 5 {
		c.must(t, "produce", "t", strings.Repeat("x", 100_000))
	}
	late := p.start(2)
	late.awaitHealth()
	probe := fmt.Sprintf("http://%s:9644%s", late.address, p.set.Spec.Template.Spec.Containers[0].ReadinessProbe.HTTPGet.Path)
	eventually(t, "the reason for the wait", func() error {
		_, err := p.network.get(probe)
		if err == nil {
			t.Fatal("a node that is behind is ready")
		}
		if !strings.Contains(err.Error(), "still copying 1 of its partitions, such as t-0") {
			return err
		}
		return nil
	})
	c.must(t, "broker", "config", "set", "leader.replication.throttled.rate=1000000000")
	p.awaitReady(late)
}
