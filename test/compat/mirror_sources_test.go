//go:build integration

package compat

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/consensus/consensustest/ports"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
	"github.com/quorate/quorate/test/must"
)

// kafkaRelease is one way to run a source.
type kafkaRelease struct {
	name, project, properties string
	zooKeeper                 bool
	noLogins                  bool // it can neither read PEM files nor create users and quotas by request
}

// TestMirrorSources moves a topic from each release of Kafka, with each login.
//
//test:long
func TestMirrorSources(t *testing.T) {
	need(t, "java", installJava)
	for _, release := range []kafkaRelease{
		{name: "2.4", project: "kafka-2.4", zooKeeper: true, noLogins: true},
		{name: "2.8", project: "kafka-2.8", zooKeeper: true},
		{name: "3.9-without-topic-ids", project: "kafka-3.9", zooKeeper: true, properties: "inter.broker.protocol.version=2.7\nlog.message.format.version=2.7\n"},
		{name: "3.9-kraft", project: "kafka-3.9"},
		{name: "4.4"},
	} {
		t.Run(release.name, func(t *testing.T) {
			ctx, fail := context.WithCancelCause(within(t, 2*time.Minute))
			defer fail(nil)
			m := &sourceMove{t: t, fail: fail, old: &secureKafka{t: t, dir: t.TempDir()}, kafkaRelease: release}
			m.startKafka(ctx)
			m.startQuorate(ctx)
			m.copyOnlyRulesThatApply(ctx)
			m.moveApplication(ctx)
			if m.zooKeeper {
				m.passOldRecords(ctx)
			}
			if !m.noLogins {
				m.exceedQuota(ctx)
				m.useEachLogin(ctx)
			}
		})
	}
}

// sourceMove is the state of TestMirrorSources.
type sourceMove struct {
	move
	kafkaRelease
	sources map[string]any // for the config file; "old" needs no login
	client  *kgo.Client
}

const sourceProperties = `broker.id=0
allow.everyone.if.no.acl.found=true
offsets.topic.replication.factor=1
offsets.topic.num.partitions=1
group.initial.rebalance.delay.ms=0
log.cleaner.dedupe.buffer.size=8388608
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL,L0:SASL_SSL,L1:SASL_SSL,L2:SASL_SSL,L3:SASL_SSL
`

func (m *sourceMove) startKafka(ctx context.Context) {
	reserved, err := ports.Reserve(7)
	must.NoError(m.t, err)
	m.t.Cleanup(func() { must.NoError(m.t, reserved.Release()) })
	var at []string
	for _, port := range reserved.Numbers {
		at = append(at, fmt.Sprint("127.0.0.1:", port))
	}
	jars := javaClient(m.t)
	if m.project != "" {
		jars = mavenJars(m.t, m.project)
	}
	m.old.open, m.sources = at[:1], map[string]any{"old": map[string]any{"bootstrap": at[0], "refresh": "500ms"}}
	properties, listeners := m.logins(at[2:])
	properties += sourceProperties + m.properties + "log.dirs=" + m.t.TempDir() + "\nlisteners=PLAINTEXT://" + at[0] + listeners
	var file string
	if m.zooKeeper {
		config := fmt.Sprintf("dataDir=%s\nclientPortAddress=127.0.0.1\nclientPort=%d\nadmin.enableServer=false\n", m.t.TempDir(), reserved.Numbers[1])
		startJVM(m.t, m.fail, jars, "org.apache.zookeeper.server.ZooKeeperServerMain", m.old.write("zoo.cfg", config))
		file = m.old.write("kafka.properties", properties+"\nauthorizer.class.name=kafka.security.authorizer.AclAuthorizer\nzookeeper.session.timeout.ms=60000\nzookeeper.connect="+at[1])
	} else {
		file = m.old.write("kafka.properties", properties+",CONTROLLER://"+at[1]+"\nauthorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nsuper.users=User:ANONYMOUS"+
			"\nnode.id=0\nprocess.roles=broker,controller\ncontroller.listener.names=CONTROLLER\ncontroller.quorum.voters=0@"+at[1])
		_, err := combined(ctx, "java", jvmArgs(jars, "kafka.tools.StorageTool", "format", "-t", "MkU3OEVBNTcwNTJENDM2Qg", "-c", file)...)
		must.NoError(m.t, err)
	}
	startJVM(m.t, m.fail, jars, "kafka.Kafka", file)
	m.client = patientClient(m.t, m.old.open, kgo.DisableIdempotentWrite(), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(16<<10))
	m.old.admin = kadm.NewClient(m.client)
	must.NoError(m.t, lab.Await(ctx, "Kafka to start", func(ctx context.Context) (bool, string) {
		found, err := m.old.admin.BrokerMetadata(ctx)
		return len(found.Brokers) == 1, fmt.Sprint(err)
	}))
}

// logins gives each mechanism a listener, and a source that does not name it. The password's file is written later.
func (m *sourceMove) logins(at []string) (properties, listeners string) {
	if m.noLogins {
		return "", ""
	}
	certs, err := lab.NewCertificates(m.old.dir)
	must.NoError(m.t, err)
	must.NoError(m.t, certs.Issue("kafka"))
	properties = "ssl.keystore.type=PEM\nssl.truststore.type=PEM\nssl.client.auth=required\nssl.truststore.location=" + certs.CA() + "\n"
	for name, path := range map[string]string{"key": certs.Key("kafka"), "certificate.chain": certs.Cert("kafka")} {
		pem, err := os.ReadFile(path)
		must.NoError(m.t, err)
		properties += "ssl.keystore." + name + "=" + strings.ReplaceAll(string(pem), "\n", `\n`) + "\n"
	}
	encode := base64.RawURLEncoding.EncodeToString
	token := encode([]byte(`{"alg":"none"}`)) + "." + encode(fmt.Appendf(nil, `{"sub":"mirror","exp":%d}`, time.Now().Add(time.Hour).Unix())) + "."
	password := map[string]any{"user": "mirror", "password_file": filepath.Join(m.old.dir, "password")}
	for i, login := range []struct {
		mechanism, module string
		sasl              map[string]any
	}{
		{"plain", `plain.PlainLoginModule required user_mirror="` + kafkaPassword + `"`, password},
		{"scram-sha-256", "scram.ScramLoginModule required", password},
		{"scram-sha-512", "scram.ScramLoginModule required", password},
		{"oauthbearer", `oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="kafka"`, map[string]any{
			"token_file": m.old.write("token", token), "extensions": map[string]any{"logicalCluster": "lkc-1"},
		}},
	} {
		properties += fmt.Sprintf("listener.name.l%d.sasl.enabled.mechanisms=%s\nlistener.name.l%[1]d.%[3]s.sasl.jaas.config=org.apache.kafka.common.security.%[4]s;\n",
			i, strings.ToUpper(login.mechanism), login.mechanism, login.module)
		listeners += fmt.Sprintf(",L%d://%s", i, at[i])
		m.sources[login.mechanism] = map[string]any{"bootstrap": at[i], "tls": map[string]any{"ca": certs.CA()}, "sasl": login.sasl}
	}
	m.sources["certificate"] = map[string]any{"bootstrap": at[4], "tls": map[string]any{"ca": certs.CA(), "cert": certs.Cert("kafka"), "key": certs.Key("kafka")}}
	return properties, listeners + ",SSL://" + at[4]
}

func (m *sourceMove) startQuorate(ctx context.Context) {
	var err error
	m.cluster, err = lab.New(lab.Options{Binary: binary, Dir: m.t.TempDir(), Backend: backends[0], Nodes: 1, Kafka: map[string]any{"offsets.topic.num.partitions": 1}})
	must.NoError(m.t, err)
	m.t.Cleanup(func() { must.NoError(m.t, m.cluster.Close()) })
	must.NoError(m.t, m.cluster.Node(1).Edit(func(file map[string]any) { file["mirror"] = map[string]any{"sources": m.sources} }))
	must.NoError(m.t, m.cluster.Start(ctx))
}

// fill creates a topic with one record at the source.
func (m *sourceMove) fill(ctx context.Context, topic string, settings map[string]*string) {
	_, err := m.old.admin.CreateTopic(ctx, 1, 1, settings, topic)
	must.NoError(m.t, err)
	m.produce(ctx, topic)
}

func (m *sourceMove) produce(ctx context.Context, topic string) {
	must.NoError(m.t, m.client.ProduceSync(ctx, &kgo.Record{Topic: topic, Key: []byte("k"), Value: []byte("v")}).FirstErr())
}

// until repeats a subcommand of quorate mirror until it prints a text.
func (m *sourceMove) until(ctx context.Context, command, want string) {
	m.t.Helper()
	var last string
	must.NoError(m.t, lab.Await(ctx, want, func(ctx context.Context) (bool, string) {
		out, err := m.cluster.Mirror(ctx, strings.Fields(command)...)
		if ctx.Err() == nil {
			last = fmt.Sprint(out, err)
		}
		return strings.Contains(last, want), last
	}))
}

func (m *sourceMove) moveApplication(ctx context.Context) {
	m.fill(ctx, "orders", map[string]*string{"cleanup.policy": new("compact")})
	member := patientClient(m.t, m.old.open, kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"))
	must.NoError(m.t, errors.Join(member.PollFetches(ctx).Err(), member.CommitUncommittedOffsets(ctx)))
	m.want(ctx, "quorate mirror create old --topics orders --acls", "allow.everyone.if.no.acl.found", "transactional ids are not copied")
	m.until(ctx, "status", "has members at the source")
	member.LeaveGroup()
	m.until(ctx, "status", "ready to move")
	m.produce(ctx, "orders")
	m.until(ctx, "verify old", "no differences in 2 records")
	m.want(ctx, "quorate mirror promote old --all", "^promoted orders$", "transactional ids are not copied")
	m.produce(ctx, "orders")
	m.until(ctx, "status", "orders-0: offsets 2 to 2")
	early := func(client *kgo.Client) error {
		return client.ProduceSync(ctx, &kgo.Record{Topic: "orders", Key: []byte("k"), Timestamp: time.Now().Add(2 * time.Hour)}).FirstErr()
	}
	there, here := early(m.client), early(patientClient(m.t, m.cluster.Bootstrap()))
	if (there == nil) != (here == nil) {
		m.t.Errorf("a record from the future got %v at the source, and %v here", there, here)
	}
	m.want(ctx, "quorate mirror delete old")
}

// copyOnlyRulesThatApply denies a topic to a subnet. Kafka stores the rule in every release, and applies it from 4.4 on.
func (m *sourceMove) copyOnlyRulesThatApply(ctx context.Context) {
	m.fill(ctx, "guarded", nil)
	rules := kadm.NewACLs().Topics("guarded").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpAll).
		Allow("User:*").AllowHosts("*").Deny("User:alice").DenyHosts("127.0.0.0/8")
	created, err := m.old.admin.CreateACLs(ctx, rules)
	must.NoError(m.t, errors.Join(err, created[0].Err, created[1].Err))
	const preview = "create old --topics guarded --acls --dry-run"
	if m.name == "4.4" {
		m.until(ctx, preview, "2 ACLs")
	} else {
		m.until(ctx, preview, "1 ACL")
		m.want(ctx, "quorate mirror "+preview, "match no client at the source")
	}
	_, err = m.old.admin.DeleteACLs(ctx, rules)
	must.NoError(m.t, err)
}

func (m *sourceMove) passOldRecords(ctx context.Context) {
	m.fill(ctx, "ancient", map[string]*string{"message.format.version": new("0.10.2")})
	m.want(ctx, "quorate mirror create old --topics ancient", "has message.format.version=0.10.2")
	m.until(ctx, "status", "raise its message.format.version")
	_, err := m.old.admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "message.format.version", Value: new("2.4")}}, "ancient")
	must.NoError(m.t, err)
	must.NoError(m.t, lab.Await(ctx, "a record in the new format", func(ctx context.Context) (bool, string) {
		_, err := m.old.admin.DeleteRecords(ctx, kadm.OffsetsList{{Topic: "ancient", At: -1}}.Offsets()) // as retention would
		m.produce(ctx, "ancient")
		reader := patientClient(m.t, m.old.open, kgo.ConsumeTopics("ancient"))
		defer reader.Close()
		records := reader.PollFetches(ctx).Records()
		return len(records) == 1 && records[0].LeaderEpoch >= 0, fmt.Sprint(records, err)
	}))
	m.want(ctx, "quorate mirror resume ancient --accept-loss")
	m.until(ctx, "verify old", "no differences in 1 record")
	m.want(ctx, "quorate mirror delete old --delete-topics")
}

func (m *sourceMove) exceedQuota(ctx context.Context) {
	limit := func(remove bool) {
		_, err := m.old.admin.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{
			Entity: kadm.ClientQuotaEntity{{Type: "client-id", Name: new("quorate-mirror")}}, Ops: []kadm.AlterClientQuotaOp{{Key: "consumer_byte_rate", Value: 20_000, Remove: remove}},
		}})
		must.NoError(m.t, err)
	}
	limit(false)
	m.fill(ctx, "bulk", nil)
	m.want(ctx, "quorate mirror create old --topics bulk")
	m.until(ctx, "status", "following, lag 0")
	for range 200 {
		must.NoError(m.t, m.client.ProduceSync(ctx, &kgo.Record{Topic: "bulk", Value: make([]byte, 10_000)}).FirstErr())
	}
	must.NoError(m.t, m.cluster.AwaitMirror(ctx, "the throttled copy's lag", func(s mirrors.Status) bool {
		p := s.Topics[0].Partitions[0]
		return p.Throttled && p.SourceEnd == 201
	}))
	limit(true)
	m.until(ctx, "status", "following, lag 0")
}

func (m *sourceMove) useEachLogin(ctx context.Context) {
	for _, mechanism := range []kadm.ScramMechanism{kadm.ScramSha256, kadm.ScramSha512} {
		altered, err := m.old.admin.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{{User: "mirror", Mechanism: mechanism, Iterations: 4096, Password: kafkaPassword}})
		must.NoError(m.t, errors.Join(err, altered.Error()))
	}
	m.want(ctx, "! quorate mirror create scram-sha-512 --topics any", "password: no such file")
	m.old.write("password", kafkaPassword)
	for name := range m.sources {
		m.fill(ctx, "via-"+name, nil)
		m.until(ctx, "create "+name+" --topics via-"+name, "mirror "+name+" copies")
		m.until(ctx, "verify via-"+name, "no differences in 1 record")
	}
}
