package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/cmd/lab/netdelay"
	"github.com/quorate/quorate/consensus/consensustest/faultproxy"
	"github.com/quorate/quorate/consensus/consensustest/fsyncpause"
	"github.com/quorate/quorate/test/network"
)

const (
	kafkaName        = "Kafka"
	syncingKafkaName = "Kafka that syncs"
)

// syncingKafka returns the same brokers, with topics that sync every write. That is the durability of Quorate's default.
func syncingKafka(kafka *server) *server {
	s := *kafka
	s.name, s.stop = syncingKafkaName, func() {}
	s.settings = map[string]*string{"flush.messages": new("1")}
	return &s
}

// kafkaCluster is Apache Kafka's brokers, each with a controller.
type kafkaCluster struct {
	dir      string
	lan      *network.LAN // nil: loopback
	settings string       // further lines of server.properties
	cmds     []*exec.Cmd

	rtt     time.Duration // between nodes on loopback; the fields below are nil if it is 0
	proxies *faultproxy.Network
	proxied map[string]string // the proxies' addresses, by those of the listeners
	line    *netdelay.Line
}

// startKafka starts Apache Kafka from the jars of r.kafka, with its default of not syncing. It runs on the network, or
// on loopback if that is nil.
func (r *runner) startKafka(ctx context.Context, nodes int, lan *network.LAN) (*server, error) {
	return r.launchKafka(ctx, &kafkaCluster{lan: lan}, nodes, awaitKafka)
}

// launchKafka starts the brokers of k, and calls await for each.
func (r *runner) launchKafka(ctx context.Context, k *kafkaCluster, nodes int, await func(ctx context.Context, addr string, nodes int) error) (*server, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	dir, err := os.MkdirTemp(r.scratch, "")
	if err != nil {
		return nil, err
	}
	k.dir = dir
	s := &server{name: kafkaName, stop: k.stop}
	opts := lab.Options{Binary: r.binary, Dir: dir, Backend: "etcd-raft", Nodes: nodes}
	if k.lan != nil {
		opts.Hosts = k.lan.Hosts()
	}
	// A lab that is never started reserves the ports.
	ports, err := lab.New(opts)
	if err != nil {
		return nil, err
	}
	defer func() { _ = ports.Close() }() // nothing was started
	if err := k.delay(ports.Nodes()); err != nil {
		k.stop()
		return nil, err
	}
	var voters []string
	for _, n := range ports.Nodes() {
		voters = append(voters, fmt.Sprintf("%d@%s", n.ID, k.advertised(n.Raft)))
	}
	for _, n := range ports.Nodes() {
		pid, err := r.startKafkaNode(ctx, k, n, strings.Join(voters, ","), nodes)
		if err != nil {
			k.stop()
			return nil, err
		}
		s.pids, s.bootstrap, s.started = append(s.pids, pid), append(s.bootstrap, n.Client), time.Now()
	}
	for _, addr := range s.bootstrap {
		if err := await(ctx, addr, nodes); err != nil {
			k.stop()
			return nil, err
		}
	}
	return s, nil
}

// awaitKafka waits until a broker knows the whole cluster. Its port opens before it can serve requests.
func awaitKafka(ctx context.Context, addr string, nodes int) error {
	return lab.Await(ctx, "Kafka at "+addr, func(ctx context.Context) (bool, string) {
		client, err := lab.Client(addr)
		if err != nil {
			return false, err.Error()
		}
		defer client.Close()
		brokers, err := kadm.NewClient(client).ListBrokers(ctx)
		return err == nil && len(brokers) == nodes, fmt.Sprintf("%d of %d brokers, error %v", len(brokers), nodes, err)
	})
}

func (r *runner) startKafkaNode(ctx context.Context, k *kafkaCluster, n *lab.Node, voters string, nodes int) (pid int, err error) {
	settings := fmt.Sprintf(`process.roles=broker,controller
node.id=%d
controller.quorum.voters=%s
listeners=CLIENTS://%s,BROKERS://%s,CONTROLLER://%s
advertised.listeners=CLIENTS://%s,BROKERS://%s,CONTROLLER://%s
controller.listener.names=CONTROLLER
inter.broker.listener.name=BROKERS
listener.security.protocol.map=CLIENTS:PLAINTEXT,BROKERS:PLAINTEXT,CONTROLLER:PLAINTEXT
log.dirs=%s
min.insync.replicas=%d
offsets.topic.num.partitions=1
offsets.topic.replication.factor=1
transaction.state.log.num.partitions=3
log.segment.delete.delay.ms=200
log.initial.task.delay.ms=200
`, n.ID, voters, n.Client, n.Broker, n.Raft, n.Client, k.advertised(n.Broker), k.advertised(n.Raft), filepath.Join(n.Dir, "kafka"), min(2, nodes))
	file := filepath.Join(n.Dir, "server.properties")
	if err := os.WriteFile(file, []byte(settings+k.settings), 0o644); err != nil {
		return 0, err
	}
	format := exec.CommandContext(ctx, "java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", r.kafka, "kafka.tools.StorageTool", "format", "-t", "MkU3OEVBNTcwNTJENDM2Qg", "-c", file)
	if out, err := format.CombinedOutput(); err != nil {
		return 0, fmt.Errorf("format Kafka's storage: %w\n%s", err, out)
	}
	log, err := os.Create(filepath.Join(n.Dir, "kafka.log"))
	if err != nil {
		return 0, err
	}
	defer log.Close() // the child has its own descriptor
	// The heap and collector settings are those of kafka-server-start.sh.
	cmd := exec.Command("java", "-Xms1g", "-Xmx1g", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35",
		"-cp", r.kafka, "kafka.Kafka", file)
	cmd.Stdout, cmd.Stderr, cmd.Dir = log, log, n.Dir
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if k.lan == nil {
		return k.start(cmd)
	}
	err = k.lan.Launch(n, func(gate *fsyncpause.Gate) (int, error) {
		cmd.Path, cmd.Args = r.binary, append([]string{r.binary}, gate.Args(cmd.Path, cmd.Args[1:]...)...)
		pid, err = k.start(cmd)
		return pid, err
	})
	return pid, err
}

func (k *kafkaCluster) start(cmd *exec.Cmd) (pid int, err error) {
	if err := cmd.Start(); err != nil {
		return 0, fmt.Errorf("start Kafka: %w", err)
	}
	k.cmds = append(k.cmds, cmd)
	return cmd.Process.Pid, nil
}

func (k *kafkaCluster) stop() {
	for _, cmd := range k.cmds {
		_ = cmd.Process.Kill() // it may have ended
		_ = cmd.Wait()         // killed
	}
	if k.proxies != nil {
		k.proxies.Close()
		k.line.Stop()
	}
	os.RemoveAll(k.dir)
}
