//go:build integration && linux

package container

import (
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/compose-spec/compose-go/v2/cli"
	"github.com/compose-spec/compose-go/v2/types"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// compose reads a file with Docker Compose's own loader, and returns its services in the order of their names. Their
// ports are published. All of them get our image.
func (w *network) compose(t *testing.T, file string, env ...string) (all []*container) {
	t.Helper()
	options, err := cli.NewProjectOptions([]string{file}, cli.WithEnv(env))
	must.NoError(t, err)
	project, err := options.LoadProject(t.Context())
	must.NoError(t, err)
	for _, name := range project.ServiceNames() {
		s := project.Services[name]
		c := w.container(t, name)
		if s.Hostname == "" {
			c.names = []string{"id-of-" + name, name}
		}
		c.entrypoint, c.args = s.Entrypoint, s.Command
		if s.HealthCheck != nil {
			c.check = s.HealthCheck.Test
		}
		for variable, value := range s.Environment {
			c.env = append(c.env, variable+"="+*value)
		}
		for _, v := range s.Volumes {
			if c.volumes[v.Target] = v.Source; v.Type == types.VolumeTypeVolume {
				c.addVolume(v.Target)
			}
		}
		if !s.ReadOnly {
			c.addVolume("/tmp")
		}
		for _, p := range s.Ports {
			published, err := strconv.Atoi(p.Published)
			must.NoError(t, err)
			w.publish(t, published, name, int(p.Target))
		}
		all = append(all, c)
	}
	return all
}

//test:dist
func TestComposeOneNode(t *testing.T) {
	theImage(t)
	t.Parallel()
	w := newNetwork(t)
	nodes := w.compose(t, repository+"/configs/container/compose.yaml")
	up(nodes...)
	roundTrip(t, 1, w.onHost(t, "127.0.0.1:9092"), w.inContainer(t, "quorate:9092"), nodes[0].quorate)
	wantConsole(t, w, "127.0.0.1:9644", "localhost")
	wantConsole(t, w, nodes[0].address.String()+":9644", "quorate")
}

// Each container comes back with a new address. In the end all do, with the other backend in their environment.
//
//test:dist
func TestComposeThreeNodes(t *testing.T) {
	theImage(t)
	t.Parallel()
	for i, backend := range backends {
		t.Run(backend, func(t *testing.T) {
			t.Parallel()
			w := newNetwork(t)
			nodes := w.compose(t, repository+"/configs/container/compose-cluster.yaml", "QUORATE_BACKEND="+backend)
			up(nodes...)
			host := w.onHost(t, "127.0.0.1:9092,127.0.0.1:9192,127.0.0.1:9292")
			records := roundTrip(t, 3, host, w.inContainer(t, "quorate-2:9092"))
			awaitBackend(t, nodes[0].quorate, backend)
			for _, to := range []string{"2", "3"} { // at least the second is sent by a node that does not lead
				eventually(t, "a transfer to "+to, func() error {
					_, err := nodes[0].quorate("consensus", "transfer-leader", "--to", to)
					return err
				})
			}
			for _, address := range []string{"127.0.0.1:9644", "127.0.0.1:9645", "127.0.0.1:9646"} {
				wantConsole(t, w, address, "localhost")
			}
			for _, node := range nodes {
				stop(node)
				up(node)
				awaitHealthyCluster(t, host)
			}
			stop(nodes...)
			for _, node := range nodes {
				node.env = append(node.env, "QUORATE_CONSENSUS__BACKEND="+backends[1-i])
			}
			up(nodes...)
			awaitBackend(t, nodes[0].quorate, backends[1-i])
			awaitHealthyCluster(t, host)
			wantRecords(t, host, records)
		})
	}
}

// Compose files for apache/kafka work with nothing changed but the image.
//
//test:dist
func TestComposeFilesForKafka(t *testing.T) {
	theImage(t)
	t.Parallel()
	for _, tt := range []struct {
		file, fromHost, fromContainers string
		ignored, setting, value        string
	}{
		{"kafka-one-node.yaml", "localhost:9092", "", "no effect: KAFKA_HEAP_OPTS, KAFKA_NUM_NETWORK_THREADS\n", "num.partitions", "4"},
		{"kafka-two-listeners.yaml", "localhost:9092", "kafka:29092", "no effect: KAFKA_JMX_HOSTNAME, KAFKA_JMX_PORT\n", "log.dirs", "/var/lib/kafka/data"},
		{"kafka-three-nodes.yaml", "localhost:29092", "broker-3:19092", "no effect: KAFKA_SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR\n", "log.retention.hours", "24"},
		{"kafka-one-controller.yaml", "", "second:9092", "no effect: KAFKA_NUM_IO_THREADS\n", "default.replication.factor", "2"},
	} {
		t.Run(tt.file, func(t *testing.T) {
			t.Parallel()
			w := newNetwork(t)
			nodes := w.compose(t, "testdata/"+tt.file)
			up(nodes...)
			var clients []client
			if tt.fromHost != "" {
				clients = append(clients, w.onHost(t, tt.fromHost))
			}
			if tt.fromContainers != "" {
				clients = append(clients, w.inContainer(t, tt.fromContainers))
			}
			records := roundTrip(t, len(nodes), clients...)
			wantIn(t, "what a group reads", clients[0].must(t, "consume", "orders", "-g", "shop", "-o", "start", "-n", strconv.Itoa(len(records))), records...)
			wantIn(t, "the log", nodes[0].log(), tt.ignored)
			if got := clients[0].must(t, "broker", "config", "get", tt.setting, "--broker", "1"); !slices.Contains(strings.Fields(got), tt.value) {
				t.Errorf("want the value %s:\n%s", tt.value, got)
			}
			stop(nodes...)
		})
	}
}

//test:dist
func TestKafkaVariablesForSecurity(t *testing.T) {
	theImage(t)
	t.Parallel()
	secrets := publicDir(t)
	certificates, err := lab.NewCertificates(t.TempDir())
	must.NoError(t, err)
	must.NoError(t, certificates.Issue("kafka"))
	write(t, filepath.Join(secrets, "kafka.pem"), read(t, certificates.Key("kafka"))+read(t, certificates.Cert("kafka")))
	write(t, filepath.Join(secrets, "password"), "correct horse\n")
	w := newNetwork(t)
	nodes := w.compose(t, "testdata/kafka-sasl-ssl.yaml", "SECRETS="+secrets)
	up(nodes...)
	anonymous := w.onHost(t, "localhost:9093").with("--tls-ca", certificates.CA())
	admin := anonymous.with("--user", "admin", "--password-file", filepath.Join(secrets, "password"))
	eventually(t, "the first user", func() error {
		_, err := admin("topic", "list")
		return err
	})
	roundTrip(t, 1, admin)
	wantLoginRequired(t, anonymous)
	for _, port := range []string{"9644", "29093", "29193"} { // the console, the cluster listener, the backend
		if conn, err := w.host.dial(t.Context(), "tcp", nodes[0].address.String()+":"+port); err == nil {
			conn.Close()
			t.Errorf("port %s is a way around the login", port)
		}
	}
}
