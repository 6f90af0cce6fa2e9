package configs

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// inImage loads a configuration from the blank-separated variables in env. In their values, _B_ stands for a blank and
// PEM_FILE for a file that exists.
func inImage(t *testing.T, file, env string) (Config, error) {
	t.Helper()
	dir := t.TempDir()
	src := Source{Env: []string{ContainerVariable + "=true"}}
	for entry := range strings.FieldsSeq(env) {
		src.Env = append(src.Env, strings.NewReplacer("_B_", " ", "_CR_", "\r", "PEM_FILE", filepath.Join(dir, "file")).Replace(entry))
	}
	if err := os.WriteFile(filepath.Join(dir, "file"), []byte(file), 0o600); err != nil {
		t.Fatal(err)
	}
	if file != "" {
		src.Path = filepath.Join(dir, "file")
	}
	return Load(src)
}

const (
	threeVoters   = "KAFKA_NODE_ID=2 KAFKA_CONTROLLER_QUORUM_VOTERS=1@k1:9093,2@k2:9093,3@k3:9093 "
	dynamicQuorum = "KAFKA_LISTENERS=PLAINTEXT://:9092,CONTROLLER://:9093 KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS=localhost:9093 "
	namedQuorum   = dynamicQuorum + "KAFKA_PROCESS_ROLES=broker,controller KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS=kafka:9093 "
	pemKeystore   = "KAFKA_SSL_KEYSTORE_TYPE=PEM KAFKA_SSL_KEYSTORE_LOCATION=PEM_FILE "
	clusterTLS    = "QUORATE_CLUSTER__TLS__CA=PEM_FILE QUORATE_CLUSTER__TLS__CERT=PEM_FILE QUORATE_CLUSTER__TLS__KEY=PEM_FILE "
)

func TestContainerSettings(t *testing.T) {
	hostname, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		name, file, env string
		want            string // KEY=VALUE, separated by blanks
		warning         string
	}{
		{
			name: "nothing is set", warning: "there is no authentication",
			want: "node/data_dir=/var/lib/quorate listeners/0/bind=0.0.0.0:9092 listeners/0/advertise=localhost:9092 admin/bind=0.0.0.0:9644 cluster/bind=127.0.0.1:0",
		},
		{
			name: "a cluster by Quorate's own variables", env: "QUORATE_NODE__ID=2 QUORATE_CLUSTER__PEERS__1=a:7001 QUORATE_CLUSTER__PEERS__2=b:7001",
			want: "listeners/0/advertise=b:9092 cluster/bind=0.0.0.0:7001 consensus/peer/listen=0.0.0.0:7101 consensus/peer/advertise=b:7101",
		},
		{
			name: "a node joins", env: "QUORATE_NODE__ID=4 QUORATE_CLUSTER__JOIN=true QUORATE_CLUSTER__PEERS__1=a:7001 QUORATE_CLUSTER__ADVERTISE=d:7001",
			want: "listeners/0/advertise=d:9092 cluster/bind=0.0.0.0:7001 consensus/peer/advertise=d:7101",
		},
		{name: "the console is no wider than the listeners", env: "QUORATE_LISTENERS__0__BIND=127.0.0.1:9092", want: "admin/bind=127.0.0.1:9644"},
		{name: "nor on another network", env: "QUORATE_LISTENERS__0__BIND=192.0.2.1:9092", want: "admin/bind=192.0.2.1:9644"},
		{
			name: "security closes the console", env: "QUORATE_KAFKA__AUTHORIZER_ENABLE=true QUORATE_LISTENERS__0__ALLOW_PLAINTEXT=true",
			want: "admin/bind=127.0.0.1:9644 admin/allow_plaintext=false cluster/insecure_peers=false",
		},
		{
			name: "Kubernetes' variables",
			env: "KAFKA_PORT=tcp://192.0.2.1:9092 KAFKA_SERVICE_HOST=192.0.2.1 KAFKA_SERVICE_PORT=9092 KAFKA_SERVICE_PORT_SASL=9094 KAFKA_PORT_9092_TCP_PROTO=tcp " +
				"KAFKA_SSL_PORT=tcp://192.0.2.2:9093 KAFKA_SSL_PORT_9093_TCP_ADDR=192.0.2.2 QUORATE_PORT=tcp://192.0.2.3:9092 QUORATE__A_SERVICE_HOST=192.0.2.4 KAFKA_HEAP_OPTS=-Xmx1G",
			want: "listeners/0/bind=0.0.0.0:9092", warning: "no effect: KAFKA_HEAP_OPTS\n",
		},
		{
			name: "one Kafka node",
			env: "CLUSTER_ID=abc KAFKA_NODE_ID=7 KAFKA_PROCESS_ROLES=controller,_B_Broker KAFKA_LISTENERS=PLAINTEXT://:9092,CONTROLLER://:9093 KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER " +
				"KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:19092,CONTROLLER://localhost:9093 KAFKA_CONTROLLER_QUORUM_VOTERS=7@localhost:9093 KAFKA_LOG_DIRS=/tmp/logs " +
				"KAFKA_NUM_PARTITIONS=3_CR_ KAFKA_BROKER_RACK=r1 KAFKA_LOG4J_ROOT_LOGLEVEL=WARN KAFKA_AUTO_CREATE_TOPICS_ENABLE=FALSE KAFKA_DELETE_TOPIC_ENABLE=false",
			want: "cluster/id=abc node/id=7 listeners/0/name=PLAINTEXT listeners/0/bind=0.0.0.0:9092 listeners/0/advertise=localhost:19092 listeners/1/name= cluster/bind=localhost:9093 " +
				"node/data_dir=/tmp/logs kafka/num.partitions=3 node/rack=r1 log/level=warn kafka/auto.create.topics.enable=false kafka/delete.topic.enable=false",
		},
		{
			name: "listeners follow from the advertised ones",
			env:  "KAFKA_ADVERTISED_LISTENERS=in://kafka:29092,_B_OUT_SIDE://localhost:9092, KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=IN:plaintext,_B_OUT_SIDE:PLAINTEXT",
			want: "listeners/0/name=IN listeners/0/bind=0.0.0.0:29092 listeners/0/advertise=kafka:29092 listeners/1/name=OUT_SIDE listeners/1/bind=0.0.0.0:9092 " +
				"admin/allowed_hosts=[localhost,kafka]",
		},
		{name: "the host name is advertised", env: "KAFKA_LISTENERS=PLAINTEXT://0.0.0.0:9092", want: "listeners/0/advertise=" + hostname + ":9092"},
		{name: "IPv6", env: "KAFKA_LISTENERS=PLAINTEXT://[::]:9092 KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://[::1]:9092", want: "listeners/0/bind=[::]:9092 listeners/0/advertise=[::1]:9092"},
		{name: "IPv6 without brackets", env: "KAFKA_LISTENERS=PLAINTEXT://:::9092 KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://::1:9092", want: "listeners/0/bind=[::]:9092 listeners/0/advertise=[::1]:9092"},
		{
			name: "three voters", env: threeVoters + "KAFKA_LISTENERS=PLAINTEXT://:9092,CONTROLLER://k2:9093",
			want: "cluster/peers/3=k3:9093 cluster/bind=k2:9093 consensus/peers/3=k3:9193",
		},
		{
			name: "a broker that does not vote", env: threeVoters + "KAFKA_NODE_ID=4 KAFKA_PROCESS_ROLES=broker KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://k4:9092",
			want: "cluster/join=true consensus/role=observer cluster/advertise=k4:7001 cluster/bind=0.0.0.0:7001",
		},
		{
			name: "node 0", env: "KAFKA_BROKER_ID=0 KAFKA_CONTROLLER_QUORUM_VOTERS=0@a:9093,1@b:9093", warning: "this is node 100000",
			want: "node/id=100000 cluster/peers/100000=a:9093 cluster/peers/1=b:9093",
		},
		{name: "a lone voter without a host", env: "KAFKA_CONTROLLER_QUORUM_VOTERS=1@0.0.0.0:9093", want: "cluster/peers/1=localhost:9093"},
		{name: "a dynamic quorum of one", env: dynamicQuorum + "KAFKA_PROCESS_ROLES=broker,controller", warning: "no effect: KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS"},
		{
			name: "Quorate's variables win, and Kafka's over the file", file: "node: {rack: file}\nkafka: {num.partitions: 2}",
			env:  "KAFKA_BROKER_RACK=kafka KAFKA_NUM_PARTITIONS=3 QUORATE_KAFKA__NUM_PARTITIONS=4",
			want: "node/rack=kafka kafka/num.partitions=4",
		},
		{
			name: "variables without effect",
			env: "KAFKA_NUM_IO_THREADS=8 KAFKA_OPTS=-Dsecret=x KAFKA_GROUP_COORDINATOR_REBALANCE_PROTOCOLS=classic,share KAFKA_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM= " +
				"KAFKA_SSL_CLIENT_AUTH=none KAFKA_LEADER_IMBALANCE_PER_BROKER_PERCENTAGE=5 KAFKA_JMX_OPTS=-Dcom.sun.management.jmxremote.ssl=false",
			warning: "no effect: KAFKA_GROUP_COORDINATOR_REBALANCE_PROTOCOLS, KAFKA_JMX_OPTS, KAFKA_LEADER_IMBALANCE_PER_BROKER_PERCENTAGE, KAFKA_NUM_IO_THREADS, KAFKA_OPTS, " +
				"KAFKA_SSL_CLIENT_AUTH, KAFKA_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM\n",
		},
		{name: "a quorum of the advertised controller", env: namedQuorum + "KAFKA_ADVERTISED_LISTENERS=CONTROLLER://kafka:9093", want: "cluster/join=false"},
		{name: "a quorum of the advertised host", env: namedQuorum + "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://kafka:9092", want: "cluster/join=false"},
		{
			name: "quotes that were kept", env: dynamicQuorum + `KAFKA_PROCESS_ROLES="broker,controller" KAFKA_LOG_DIRS="/logs" KAFKA_NODE_ID='3' CLUSTER_ID='a'`,
			want: "node/data_dir=/logs node/id=3 cluster/id='a'",
		},
		{name: "another service's secret", env: "KAFKA_CONFLUENT_TELEMETRY_EXPORTER_C3PLUSPLUS_API_SECRET=dummy", warning: "no effect: KAFKA_CONFLUENT"},
		{
			name: "Confluent's audit log and links", warning: "no effect: KAFKA_CONFLUENT",
			env: "KAFKA_CONFLUENT_SECURITY_EVENT_LOGGER_EXPORTER_KAFKA_TOPIC_REPLICAS=1 KAFKA_PASSWORD_ENCODER_SECRET=x",
		},
		{
			name: "values out of range", warning: "KAFKA_SOCKET_REQUEST_MAX_BYTES is 2147483647, which is outside",
			env:  "KAFKA_SOCKET_REQUEST_MAX_BYTES=2147483647 KAFKA_GROUP_MIN_SESSION_TIMEOUT_MS=0 KAFKA_LOG_RETENTION_MS=-2 KAFKA_CONNECTIONS_MAX_IDLE_MS=500",
			want: "kafka/socket.request.max.bytes=1073741824 kafka/group.min.session.timeout.ms=1 kafka/log.retention.ms=-1 kafka/connections.max.idle.ms=1000",
		},
		{
			name: "values in conflict", warning: "KAFKA_BROKER_HEARTBEAT_INTERVAL_MS: broker.heartbeat.interval.ms=2000 does not fit",
			env:  "KAFKA_BROKER_HEARTBEAT_INTERVAL_MS=2000 KAFKA_LOG_CLEANER_MIN_COMPACTION_LAG_MS=9 KAFKA_LOG_CLEANER_MAX_COMPACTION_LAG_MS=5",
			want: "kafka/broker.heartbeat.interval.ms=150 kafka/log.cleaner.max.compaction.lag.ms=9",
		},
		{
			name: "values that only Kafka knows", warning: "no effect: KAFKA_CORDONED_LOG_DIRS, KAFKA_LOG4J_ROOT_LOGLEVEL, KAFKA_REPLICA_SELECTOR_CLASS\n",
			env: "KAFKA_REPLICA_SELECTOR_CLASS=com.example.Mine KAFKA_CORDONED_LOG_DIRS=/a KAFKA_LOG4J_ROOT_LOGLEVEL=loud " +
				"KAFKA_GROUP_CONSUMER_ASSIGNORS=org.apache.kafka.coordinator.group.assignor.RangeAssignor",
			want: "kafka/group.consumer.assignors=range",
		},
		{name: "super users with commas", env: "KAFKA_SUPER_USERS=User:a,User:b", warning: "would be one user"},
		{name: "more replicas than voters", env: "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=3", warning: "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 3 is more than the number of nodes"},
		{name: "more in-sync replicas than replicas", env: "KAFKA_MIN_INSYNC_REPLICAS=4 KAFKA_TRANSACTION_STATE_LOG_MIN_ISR=2", warning: "nothing could be written"},
		{
			name: "the controller's host with Quorate's peers", env: "KAFKA_LISTENERS=PLAINTEXT://:9092,CONTROLLER://192.0.2.1:9093 QUORATE_CLUSTER__PEERS__1=a:9093 QUORATE_CLUSTER__PEERS__2=b:9093",
			want: "cluster/bind=192.0.2.1:9093 consensus/peer/listen=192.0.2.1:9193",
		},
		{
			name: "only the cluster listener is open", env: "QUORATE_LISTENERS__0__BIND=127.0.0.1:9092 QUORATE_CLUSTER__PEERS__1=a:7001 QUORATE_CLUSTER__PEERS__2=b:7001",
			warning: "no authentication at 0.0.0.0:7001:",
		},
		{
			name: "one listener of two is open", env: "KAFKA_LISTENERS=SASL_PLAINTEXT://:1,PLAINTEXT://:2 KAFKA_SASL_ENABLED_MECHANISMS=SCRAM-SHA-256 QUORATE_KAFKA__AUTHORIZER_ENABLE=false",
			warning: "no authentication at 0.0.0.0:2:",
		},
		{
			name: "TLS alone does not open the console", env: pemKeystore + "KAFKA_LISTENERS=SSL://:9093 QUORATE_ADMIN__TLS__CERT=PEM_FILE QUORATE_ADMIN__TLS__KEY=PEM_FILE",
			want: "admin/bind=127.0.0.1:9644",
		},
		{
			name: "TLS and users do", env: pemKeystore + "KAFKA_LISTENERS=SASL_SSL://:9093 KAFKA_SASL_ENABLED_MECHANISMS=PLAIN QUORATE_KAFKA__AUTHORIZER_ENABLE=true QUORATE_ADMIN__TLS__CERT=PEM_FILE QUORATE_ADMIN__TLS__KEY=PEM_FILE",
			want: "admin/bind=0.0.0.0:9644",
		},
		{name: "batches above the size of a request", env: "KAFKA_MESSAGE_MAX_BYTES=200000000", warning: "more than socket.request.max.bytes"},
		{
			name: "TLS, SASL and ACLs",
			env: pemKeystore + "KAFKA_LISTENERS=SSL://:9093,OUT_SIDE://:9094,CONTROLLER://k:29093 KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=SSL:SSL,OUT_SIDE:SASL_SSL,CONTROLLER:PLAINTEXT " +
				"KAFKA_SSL_TRUSTSTORE_TYPE=pem KAFKA_SSL_TRUSTSTORE_LOCATION=PEM_FILE KAFKA_SSL_CLIENT_AUTH=required KAFKA_CONTROLLER_QUORUM_VOTERS=1@k:29093 KAFKA_INTER_BROKER_LISTENER_NAME=SSL " +
				"KAFKA_LISTENER_NAME_OUT__SIDE_SASL_ENABLED_MECHANISMS=scram-sha-256,_B_PLAIN KAFKA_AUTHORIZER_CLASS_NAME=org.apache.kafka.metadata.authorizer.StandardAuthorizer KAFKA_SUPER_USERS=User:a",
			want: "listeners/0/tls/client_auth=require listeners/1/tls/client_auth=none listeners/1/sasl=[SCRAM-SHA-256,PLAIN] kafka/authorizer.enable=true kafka/super.users=User:a " +
				"cluster/bind=127.0.0.1:29093 admin/bind=127.0.0.1:9644",
		},
		{
			name: "Quorate's variables provide what Kafka's ask for",
			env:  threeVoters + clusterTLS + "KAFKA_LISTENERS=SSL://:9092 KAFKA_SECURITY_INTER_BROKER_PROTOCOL=SSL QUORATE_LISTENERS__0__TLS__CERT=PEM_FILE QUORATE_LISTENERS__0__TLS__KEY=PEM_FILE",
			want: "cluster/bind=0.0.0.0:9093 cluster/insecure_peers=false",
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c, err := inImage(t, tt.file, tt.env)
			if err != nil {
				t.Fatal(err)
			}
			values := flatten(c).layer()
			for pair := range strings.FieldsSeq(tt.want) {
				key, want, _ := strings.Cut(pair, "=")
				got := ""
				if v, ok := values[key]; ok {
					got = strings.NewReplacer(`"`, "", " ", "").Replace(text(v))
				}
				if got != want {
					t.Errorf("%s is %s, want %s", key, got, want)
				}
			}
			if got := strings.Join(c.Warnings, "\n") + "\n"; !strings.Contains(got, tt.warning) {
				t.Errorf("the warnings lack %q:\n%s", tt.warning, got)
			}
		})
	}
}

func TestContainerRefusals(t *testing.T) {
	const sasl = "KAFKA_LISTENERS=SASL_PLAINTEXT://:9092 KAFKA_SASL_ENABLED_MECHANISMS=SCRAM-SHA-512 "
	for _, tt := range []struct{ file, env, want string }{
		{"", "KAFKA_LISTENERS=SSL://:9093", "KAFKA_LISTENERS: the listener SSL needs a certificate"},
		{"", "KAFKA_ADVERTISED_LISTENERS=A://a:1 KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=A:SASL_SSL " + pemKeystore, "the listener A needs mechanisms for SASL_SSL"},
		{"", "KAFKA_LISTENERS=PLAINTEXT://:9092 KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=PLAINTEXT:SSL", "the listener PLAINTEXT needs a certificate"},
		{"", "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=PLAINTEXT:SSL", "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: the listener PLAINTEXT needs a certificate"},
		{"", sasl + "QUORATE_LISTENERS__0__SASL=", "needs mechanisms"},
		{"", "KAFKA_LISTENERS=SSL://:9093 KAFKA_SSL_KEYSTORE_FILENAME=k.jks", "KAFKA_SSL_KEYSTORE_FILENAME: asks for security that this node would not provide: only listeners with SSL"},
		{"", "KAFKA_LISTENERS=SSL://:9093 KAFKA_SSL_KEYSTORE_TYPE=PEM KAFKA_SSL_KEYSTORE_FILENAME=none.pem", "open /etc/kafka/secrets/none.pem"},
		{"", "KAFKA_LISTENERS=SSL://:9093 KAFKA_SSL_CLIENT_AUTH=required " + pemKeystore, "listeners/0/tls/ca: is needed"},
		{"", "KAFKA_LISTENERS=SSL://:9093 KAFKA_SSL_CLIENT_AUTH=yes " + pemKeystore, "none, requested, required"},
		{"", "KAFKA_LISTENERS=SSL://:9093 KAFKA_SSL_ENABLED_PROTOCOLS=TLSv1.3 " + pemKeystore, "KAFKA_SSL_ENABLED_PROTOCOLS: asks for security"},
		{"", "KAFKA_SSL_CLIENT_AUTH=required", "no listener has the protocol"},
		{"", sasl + "KAFKA_SASL_ENABLED_MECHANISMS=GSSAPI", "GSSAPI"},
		{"", sasl + "KAFKA_SASL_ENABLED_MECHANISMS=PLAIN", "PLAIN sends the password itself"},
		{"", sasl + "KAFKA_OPTS=-Djava.security.auth.login.config=/jaas.conf", "KAFKA_OPTS: asks for security that this node would not provide: users are kept"},
		{"", sasl + "KAFKA_LISTENER_NAME_SASL__PLAINTEXT_SCRAM___SHA___512_SASL_JAAS_CONFIG=hunter2", "QUORATE_FIRST_USER__NAME"},
		{"", sasl + threeVoters, "traffic between nodes would not be encrypted"},
		{"", threeVoters + "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:SSL", "asks for SSL between nodes"},
		{"", threeVoters + sasl + "KAFKA_INTER_BROKER_LISTENER_NAME=SASL_PLAINTEXT QUORATE_CLUSTER__INSECURE_PEERS=true", "asks for SASL_PLAINTEXT between nodes"},
		{"", threeVoters + "KAFKA_SECURITY_INTER_BROKER_PROTOCOL=SSL", "asks for SSL between nodes"},
		{"", threeVoters + "KAFKA_INTER_BROKER_LISTENER_NAME=SSL", "KAFKA_INTER_BROKER_LISTENER_NAME: SSL is not one of"},
		{"", "KAFKA_AUTHORIZER_CLASS_NAME=com.example.Mine", "the only authorizer is"},
		{"", "KAFKA_CREATE_TOPIC_POLICY_CLASS_NAME=com.example.Mine", "asks for security"},
		{"", "KAFKA_MAX_CONNECTIONS_PER_IP_OVERRIDES=192.0.2.1:5", "asks for security"},
		{"", "KAFKA_ADVERTISED_LISTENER=SSL://a:9093", "asks for security"},
		{"", "KAFKA_CFG_NODE_ID=1", "rename it to KAFKA_NODE_ID"},
		{"", "QUORATE_LISTENERS__0__SASL=SCRAM-SHA-512", "sasl does not encrypt"},
		{"", "QUORATE_LISTENERS__0__ALLOW_PLAINTEXT=false", "any client could connect"},
		{"", "QUORATE_FIRST_USER__NAME=a QUORATE_FIRST_USER__PASSWORD_FILE=/p", "any client could connect"},
		{"", "KAFKA_LISTENERS=PLAINTEXT://:9092 QUORATE_LISTENERS__0__TLS__CLIENT_AUTH=require", "listeners/0/tls/client_auth: needs cert"},
		{"", "QUORATE_ADMIN__TLS__CLIENT_AUTH=require", "admin/tls/client_auth: needs cert"},
		{"", "QUORATE_LISTENERS_0_SASL=SCRAM-SHA-512", "two underscores"},
		{"", "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=OUT:SASL_SSL", "asks for SASL_SSL on the listener OUT"},
		{"", "KAFKA_LISTENERS=PLAINTEXT://:1 KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=OUT:SSL QUORATE_LISTENERS__1__NAME=out QUORATE_LISTENERS__1__BIND=:2", "asks for SSL on the listener OUT"},
		{"", "KAFKA_LISTENERS=A://:1 KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=A:SSL,A:PLAINTEXT", "two protocols for A"},
		{"", "KAFKA_AUTHORIZER_CLASS_NAME=kafka.security.authorizer.AclAuthorizer KAFKA_AUTHORIZER_ENABLE=false", "contradicts"},
		{"", "KAFKA_AUTHORISER_CLASS_NAME=kafka.security.authorizer.AclAuthorizer", "the only authorizer is KAFKA_AUTHORIZER_CLASS_NAME"},
		{"", "KAFKA_NODE_ID=4 KAFKA_PROCESS_ROLES=broker", "only a broker must join"},
		{"", "KAFKA_PROCESS_ROLES=broker KAFKA_CONTROLLER_QUORUM_VOTERS=1@c:9093", "only a broker must join"},
		{"", dynamicQuorum + "KAFKA_PROCESS_ROLES=broker", "lacks the ids"},
		{"", dynamicQuorum + "KAFKA_LISTENERS=PLAINTEXT://:9094,CONTROLLER://:9095", "lacks the ids"},
		{"", "KAFKA_PROCESS_ROLES=broker,controller KAFKA_CONTROLLER_QUORUM_VOTERS=", "a controller needs its quorum"},
		{"", "KAFKA_PROCESS_ROLES=controller", "every node is a broker"},
		{"", "KAFKA_ZOOKEEPER_CONNECT=zk:2181", "there is no ZooKeeper"},
		{"", "KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS=a:9093", "lacks the ids"},
		{"", "KAFKA_CONTROLLER_QUORUM_VOTERS=1@a:9093,2@b:9093", "set KAFKA_NODE_ID"},
		{"", threeVoters + "KAFKA_NODE_ID=4", "KAFKA_NODE_ID: node/id: 4 is not in cluster/peers"},
		{"", "KAFKA_NODE_ID=1 KAFKA_CONTROLLER_QUORUM_VOTERS=1@a:9093,1@b:9093", `"1@b:9093" is not a voter`},
		{"", "KAFKA_LISTENERS=kafka:9092", `"kafka:9092" is not a listener`},
		{"", "KAFKA_LISTENERS=INSIDE://:9092", "INSIDE has no protocol"},
		{"", "KAFKA_LISTENERS=PLAINTEXT://:9092 KAFKA_ADVERTISED_LISTENERS=SSL://a:9093", "SSL is not one of KAFKA_LISTENERS"},
		{"", "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://0.0.0.0:9092", "KAFKA_ADVERTISED_LISTENERS: listeners/0/advertise"},
		{"", "KAFKA_LOG_DIRS=,", "names no directory"},
		{"", "KAFKA_OFFSETS_RETENTION_MINUTES=-1", "too small"},
		{"", "KAFKA_LOG_RETENTION_MS=0", "delete the records"},
		{"", "QUORATE_KAFKA__BROKER_HEARTBEAT_INTERVAL_MS=2000", "less than twice"},
		{"", "KAFKA_CONFLUENT_AUTHORIZER_ACCESS_RULE_PROVIDERS=CONFLUENT", "asks for security"},
		{"", namedQuorum + "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://second:9092,CONTROLLER://second:9093", "lacks the ids"},
		{"", namedQuorum + "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://kafka:29092,CONTROLLER://kafka:29093", "lacks the ids"},
		{"", dynamicQuorum + "KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS=localhost:9093,second:9093", "lacks the ids"},
		{"", "KAFKA_NUM_PARTITIONS=many", "KAFKA_NUM_PARTITIONS: kafka/num.partitions"},
		{"listeners: [{name: a, bind: '127.0.0.1:1'}]", "KAFKA_LISTENERS=PLAINTEXT://:9092", "listeners: is also in the config file"},
	} {
		t.Run(tt.want, func(t *testing.T) {
			_, err := inImage(t, tt.file, tt.env)
			problems, ok := errors.AsType[*Problems](err)
			if !ok {
				t.Fatalf("%s: got %v, want problems", tt.env, err)
			}
			if got := problems.Error(); !strings.Contains(got, tt.want) || strings.Contains(got, "hunter2") {
				t.Errorf("%s:\n%s", tt.env, got)
			}
		})
	}
}

// Machines that run Kafka's tools have such variables too.
func TestKafkaVariablesCountOnlyInTheImage(t *testing.T) {
	c, err := Load(Source{Env: []string{"KAFKA_NODE_ID=5", "CLUSTER_ID=x", "KAFKA_SSL_KEY_PASSWORD=x"}})
	if err != nil || c.Node.ID != 1 || c.Cluster.ID != "quorate" || len(c.Warnings) > 0 {
		t.Errorf("got node %d of %s, %q, %v", c.Node.ID, c.Cluster.ID, c.Warnings, err)
	}
}

func TestDescribesNode(t *testing.T) {
	for entry, want := range map[string]bool{
		"QUORATE_NODE__ID=1": true, "QUORATE_CONTAINER=true": true,
		"QUORATE_CONTAINER=false": false, "QUORATE_CONSENSUS__BACKEND=solo": false, "QUORATE_BOOTSTRAP=a:1": false, "KAFKA_NODE_ID=1": false, "QUORATE__A_SERVICE_HOST=a": false,
	} {
		if got := DescribesNode([]string{entry}); got != want {
			t.Errorf("%s: got %v", entry, got)
		}
	}
}

func TestListenerNameHidesNoSecurity(t *testing.T) {
	for _, listener := range []string{"SASL_CLIENT", "SASL_LOGIN", "SSL_ENDPOINT"} {
		name := "KAFKA_LISTENER_NAME_" + listener + "_SSL_CLIENT_AUTH"
		_, err := inImage(t, "", pemKeystore+"KAFKA_LISTENERS="+listener+"://:9092 KAFKA_LISTENER_SECURITY_PROTOCOL_MAP="+listener+":SASL_SSL "+
			"KAFKA_SASL_ENABLED_MECHANISMS=SCRAM-SHA-512 "+name+"=required")
		if err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s is not refused: %v", name, err)
		}
	}
}
