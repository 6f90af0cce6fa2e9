//go:build integration && linux

package container

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/quorate/quorate/test/must"
)

// Without arguments or variables, the image is a node that clients reach through published ports.
//
//test:dist
func TestDefaultNode(t *testing.T) {
	theImage(t)
	t.Parallel()
	w := newNetwork(t)
	node := w.container(t, "some-container-id")
	w.publish(t, 9092, node.names[0], 9092)
	w.publish(t, 9644, node.names[0], 9644)
	up(node)
	host := w.onHost(t, "127.0.0.1:9092")
	records := roundTrip(t, 1, host, node.quorate)
	wantConsole(t, w, "127.0.0.1:9644", "localhost")
	if _, err := w.get("http://127.0.0.1:9644/consensus", func(r *http.Request) { r.Host = "rebound.example:9644" }); err == nil || !strings.Contains(err.Error(), "403") {
		t.Errorf("a request for a stranger's name: %v", err)
	}
	wantIn(t, "the log", node.log(), "version="+version, "there is no authentication")
	wantIn(t, "the version", client(node.quorate).must(t, "version"), "quorate "+version+"\n")
	wantIn(t, "the check", client(node.quorate).must(t, "config", "validate"), "is valid: node 1")

	var s syscall.Stat_t
	must.NoError(t, syscall.Stat(filepath.Join(node.volumes["/var/lib/quorate"], "meta.properties"), &s))
	if s.Uid == 0 || len(node.volumes) != 1 {
		t.Errorf("the node runs as user %d, with the volumes %v", s.Uid, node.volumes)
	}
	for _, backend := range backends { // further processes, which must not need a writable root either
		host.must(t, "topic", "alter", "orders", "--config", "quorate.replication="+backend)
		eventually(t, "the topic on "+backend, func() error {
			out, err := host("topic", "describe", "orders", "-o", "json")
			if err == nil && !strings.Contains(out, `"replication": "`+backend+`"`) {
				return fmt.Errorf("the topic is %s", out)
			}
			return err
		})
		records = append(records, backend)
		host.must(t, "produce", "orders", backend)
	}

	stop(node)
	node.names[0], node.names = "another-id", append(node.names, node.names[0])
	up(node)
	wantRecords(t, host, records)
}

// The second container has only the volume that a compose file for another image names.
//
//test:dist
func TestVolumesOfOtherImagesKeepTheData(t *testing.T) {
	theImage(t)
	t.Parallel()
	w := newNetwork(t)
	for _, path := range []string{"/var/lib/kafka", "/bitnami/kafka"} {
		node := w.container(t, "kafka")
		node.addVolume(path)
		up(node)
		records := roundTrip(t, 1, node.quorate)
		stop(node)
		delete(node.volumes, "/var/lib/quorate")
		up(node)
		wantRecords(t, node.quorate, records)
		stop(node)
	}
}

//test:dist
func TestHealthCheckFailsUntilTheNodeServes(t *testing.T) {
	theImage(t)
	t.Parallel()
	node := newNetwork(t).container(t, "a")
	node.env = []string{"QUORATE_CLUSTER__PEERS__1=a:7001", "QUORATE_CLUSTER__PEERS__2=a:7002"}
	node.args = []string{"serve", "--admin-bind", "127.0.0.1:1234"} // which the check cannot know
	node.start()
	eventually(t, "a reason from the health check", func() error {
		out, err := node.exec(node.image.config.Healthcheck.Test[1:]...)
		if err == nil {
			t.Fatalf("a node without a majority is healthy: %s", out)
		}
		if strings.Contains(err.Error(), "exit status 1\n") && strings.Contains(out, "a new cluster needs a majority") {
			return nil
		}
		return err
	})
	stop(node)
}

//test:dist
func TestMistakesAreExplained(t *testing.T) {
	theImage(t)
	t.Parallel()
	w := newNetwork(t)
	for _, tt := range []struct {
		name    string
		prepare func(*container)
		code    int
		want    string
	}{
		{"a Java key store", func(c *container) {
			c.env = []string{"KAFKA_ADVERTISED_LISTENERS=SSL://localhost:9093", "KAFKA_SSL_KEYSTORE_FILENAME=kafka.jks"}
		}, 2, "KAFKA_SSL_KEYSTORE_TYPE=PEM"},
		{"a ZooKeeper in another container", func(c *container) {
			c.args, c.env = []string{"/etc/confluent/docker/run"}, []string{"KAFKA_ZOOKEEPER_CONNECT=zookeeper:2181"}
		}, 2, "there is no ZooKeeper"},
		{"a mounted server.properties", func(c *container) {
			c.volumes["/mnt/shared/config"] = publicDir(t)
			write(t, filepath.Join(c.volumes["/mnt/shared/config"], "server.properties"), "listeners=SSL://:9093\n")
		}, 2, "server.properties: is not read"},
		{"a volume that stays empty", func(c *container) {
			c.addVolume("/var/lib/kafka/data")
			c.env = []string{"QUORATE_NODE__DATA_DIR=/tmp/data"}
		}, 2, "set it to /var/lib/kafka/data"},
		{"a volume that belongs to root", func(c *container) { c.volumes["/var/lib/quorate"] = publicDir(t) }, 78, "writable by this user (id 1000)"},
		{"a volume with Kafka's data", func(c *container) {
			c.addVolume("/var/lib/kafka/data")
			c.env = []string{"KAFKA_LOG_DIRS=/var/lib/kafka/data", "CLUSTER_ID=MkU3OEVBNTcwNTJENDM2Qk"}
			dir := c.volumes["/var/lib/kafka/data"]
			write(t, filepath.Join(dir, "meta.properties"), "#\ncluster.id=MkU3OEVBNTcwNTJENDM2Qk\ndirectory.id=J8aAPcfLQt2bqs1JT_rMgQ\nnode.id=1\nversion=1\n")
			must.NoError(t, os.Mkdir(filepath.Join(dir, "__cluster_metadata-0"), 0o777))
		}, 78, "belongs to Apache Kafka"},
	} {
		c := w.container(t, "kafka")
		tt.prepare(c)
		c.start()
		if code := c.wait(); code != tt.code || !strings.Contains(c.log(), tt.want) {
			t.Errorf("%s: exit code %d, want %d and %q:\n%s", tt.name, code, tt.code, tt.want, c.log())
		}
	}
}
