//go:build integration && linux

package container

import (
	"strings"
	"testing"
)

//test:dist
func TestPodIsReadyOnceItHasCaughtUp(t *testing.T) {
	k := newKubernetes(t)
	k.install("config: {kafka: {replica.fetch.max.bytes: 1}}")
	c := k.pod(0)
	c.must(t, "topic", "create", "t", "-c", "leader.replication.throttled.replicas=*")
	k.whileDown(func() {
		c.must(t, "broker", "config", "set", "leader.replication.throttled.rate=1")
		for range 5 {
			c.must(t, "produce", "t", strings.Repeat("x", 100_000))
		}
	}, 2)
	k.await("kubectl exec quorate-2 -- quorate probe")
	probe := "http://" + k.field(2, "status.podIP") + ":9644" + k.field(2, "spec.containers[0].readinessProbe.httpGet.path")
	eventually(t, "the reason for the wait", func() error {
		_, err := k.network.get(probe)
		if err == nil {
			t.Fatal("a node that is behind is ready")
		}
		if !strings.Contains(err.Error(), "still copying 1 of its partitions, such as t-0") {
			return err
		}
		return nil
	})
	k.run("kubectl wait --for=condition=Ready=false --timeout 0 pod/quorate-2")
	c.must(t, "broker", "config", "set", "leader.replication.throttled.rate=1000000000")
	k.awaitRollout()
}
