//go:build integration && linux

package container

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/must"
)

const kafkaReady = "Transitioning from RECOVERY to RUNNING"

// The page's compose file waits for the broker with Kafka's scripts, and creates a topic at every start.
//
//test:dist
func TestComposeFileCreatesTopics(t *testing.T) {
	theImage(t)
	t.Parallel()
	file := filepath.Join(t.TempDir(), "compose.yaml")
	write(t, file, block(t, "yaml"))
	w := newNetwork(t)
	services := w.compose(t, file)
	broker, step := services[0], services[1]
	up(broker)
	for _, want := range []string{"Created topic orders.\n", ""} {
		step.start()
		if code := step.wait(); code != 0 || step.log() != want {
			t.Errorf("the step exits with %d and prints %q, want %q", code, step.log(), want)
		}
	}
	wantIn(t, "the topic", client(broker.quorate).must(t, "topic", "describe", "orders", "-o", "json"), `"partition": 2`)
}

//test:dist
func TestKafkaScripts(t *testing.T) {
	theImage(t)
	t.Parallel()
	w := newNetwork(t)
	node, early := w.container(t, "kafka"), w.container(t, "early")
	node.env = []string{ // the second is a published port, which nothing in the container can reach
		"KAFKA_LISTENERS=PLAINTEXT://:9092,HOST://:9093", "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://kafka:9092,HOST://localhost:19093",
		"KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT", "CLUSTER_ID=MkU3OEVBNTcwNTJENDM2Qk",
	}
	early.args = strings.Fields("kafka-topics --bootstrap-server kafka:9092 --create --topic early") // it waits for the broker
	early.start()
	up(node)
	if code := early.wait(); code != 0 {
		t.Fatalf("a step that starts before the broker exits with %d", code)
	}
	const at = " --bootstrap-server localhost:9092 "
	for _, tt := range []struct{ script, want string }{
		{"/opt/kafka/bin/kafka-topics.sh" + at + "--create --topic a.b --partitions 2 --replication-factor 1 --config retention.ms=1000", "Created topic a.b.\n0\n"},
		{"kafka-topics" + at + "--create --topic a.b", "(TOPIC_ALREADY_EXISTS)\n1\n"},
		{"kafka-topics" + at + "--create --if-not-exists --topic wide --replication-factor 2", "(INVALID_REPLICATION_FACTOR)\n1\n"},
		{"/opt/bitnami/kafka/bin/kafka-topics.sh --bootstrap-server=PLAINTEXT://kafka:9092 --list", "a.b\nearly\n0\n"},
		{"kafka-topics.sh" + at + "--list | grep -qx early", "0\n"},
		{"/bin/kafka-topics" + at + "--describe --topic a.b | grep -c 'PartitionCount: 2.*retention.ms=1000\\|Leader: 1.Replicas: 1.Isr: 1'", "3\n0\n"},
		{"kafka-topics" + at + "--describe --topic absent", "topic absent does not exist\n1\n"},
		{"kafka-topics" + at + "--delete --topic 'a.*' && kafka-topics" + at + "--delete --if-exists --topic a.b && kafka-topics" + at + "--list", "early\n0\n"},
		{"kafka-broker-api-versions" + at + "| grep -c 'kafka:9092 (id: 1 rack: null) -> (\\|Produce(0): '", "2\n0\n"},
		{"/opt/kafka/bin/kafka-broker-api-versions.sh --bootstrap-server localhost:9093 | grep -c 'id: 1 .* ERROR'", "1\n0\n"},
		{"kafka-broker-api-versions --bootstrap-server localhost:1", "connection refused\n1\n"},
		{"/opt/kafka/bin/kafka-cluster.sh cluster-id" + at, "Cluster ID: MkU3OEVBNTcwNTJENDM2Qk\n0\n"},
		{"cub kafka-ready -b kafka:9092 1 60", "0\n"},
		{"cub kafka-ready -b kafka:9092 2 0.5 2>/dev/null", "1\n"},
		{"nc -z localhost 9092 && timeout 60 bash -c '</dev/tcp/kafka/9092'", "0\n"},
		{"hostname -i", node.address.String() + "\n0\n"},
		{"kafka-console-producer.sh" + at, "use quorate produce\n2\n"},
	} {
		got, err := node.exec("/bin/sh", "-c", "{ "+tt.script+"; } 2>&1; echo $?")
		must.NoError(t, err)
		if !strings.HasSuffix("\n"+got, tt.want) || len(tt.want) == 2 && got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.script, got, tt.want)
		}
	}
	links, err := os.ReadDir(filepath.Join(node.image.root, "usr/bin"))
	must.NoError(t, err)
	for _, link := range links {
		if name := link.Name(); link.Type() == os.ModeSymlink && name != "quorate-entrypoint" {
			if _, err := node.exec(name, "--unheard-of"); err == nil || !strings.Contains(err.Error(), "exit status 2\n"+name+": ") || !strings.Contains(err.Error(), "Quorate's image") {
				t.Errorf("%s does not refuse an unknown option: %v", name, err)
			}
		}
	}
}

// Like Testcontainers, the test supplies a start script that sets the advertised address, and waits for Kafka's log line.
// TestTestcontainers runs the modules themselves.
//
//test:dist
func TestStartScripts(t *testing.T) {
	theImage(t)
	t.Parallel()
	for name, script := range map[string]string{
		"apache":     "/etc/kafka/docker/run",
		"confluent":  "zookeeper-server-start zookeeper.properties &\nexport KAFKA_ZOOKEEPER_CONNECT=localhost:2181\n/etc/confluent/docker/run",
		"background": "/etc/kafka/docker/run &\nwait",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newNetwork(t)
			node := w.container(t, "kafka")
			node.addVolume("/tmp")
			node.args = []string{"sh", "-c", "until [ -f /tmp/start ]; do sleep 0.1; done; /tmp/start"}
			node.env = []string{"KAFKA_LISTENERS=PLAINTEXT://:9092"}
			node.start()
			w.publish(t, 40123, "kafka", 9092)
			file := filepath.Join(node.volumes["/tmp"], "start")
			write(t, file+".new", "#!/bin/bash\nexport KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://127.0.0.1:40123\n"+script+"\n")
			must.NoError(t, os.Chmod(file+".new", 0o755))
			must.NoError(t, os.Rename(file+".new", file))
			eventually(t, "Kafka's log line", func() error {
				node.mustRun()
				if !strings.Contains(node.log(), kafkaReady) {
					return os.ErrNotExist
				}
				return nil
			})
			host := w.onHost(t, "127.0.0.1:40123")
			host.must(t, "topic", "create", "first") // without a retry: the line means that the node is ready
			roundTrip(t, 1, host)
			_, err := output(node.runc("kill", node.id, "SIGTERM"))
			must.NoError(t, err)
			node.wait()
			wantIn(t, "the log", node.log(), "msg=stopped")
		})
	}
}
