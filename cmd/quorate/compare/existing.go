package compare

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/cmd/lab/verifiableload"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/humanize"
)

// topicPrefix begins the name of every topic on an existing cluster. The manual names it for ACLs.
const topicPrefix = "quorate-compare-"

// errLeftBehind is wrapped by the error for a topic that could not be deleted. It ends the run, and is reported even after
// Ctrl-C.
var errLeftBehind = errors.New("may be left on the cluster")

// Cluster describes the existing cluster on which a run took place.
type Cluster struct {
	ID      string `json:"id"`
	Brokers int    `json:"brokers"`
}

func (c *Cluster) String() string {
	if c == nil {
		return "clusters on one machine"
	}
	return fmt.Sprintf("cluster %s with %s", c.ID, humanize.Plural(c.Brokers, "broker"))
}

// existing is a cluster that the user runs. A run only creates, uses and deletes topics of its own there, one at a time.
type existing struct {
	connection *kafka.Connection
	client     *kgo.Client
	prefix     string // of this run's topics; it is random, so that no other topic has it
}

// existingContenders returns a contender for each name of a backend.
func existingContenders(names []string) (out []Contender, _ error) {
	for _, name := range names {
		if strings.EqualFold(name, verifiableload.ISR) {
			return nil, cli.Usagef("%s is always measured; name two backends, or one twice", verifiableload.ISR)
		}
		if strings.ContainsAny(name, "/?:") {
			return nil, cli.Usagef("an existing cluster runs only the backends in its nodes' config files: name each as in %s, without a path or options", verifiableload.ReplicationSetting)
		}
		out = append(out, Contender{Label: uniqueLabel(out, name), Argument: name, Backend: name})
	}
	return out, nil
}

// connectExisting connects to a cluster, and checks that it allows the run. The caller must close the client.
func connectExisting(ctx context.Context, cfg Config, contenders []Contender) (_ *existing, described *Cluster, err error) {
	e := &existing{connection: cfg.Connection, prefix: topicPrefix + strings.ToLower(rand.Text()[:12])}
	if e.client, err = cfg.Connection.NewClient(); err != nil {
		return nil, nil, err
	}
	if described, err = e.inspect(ctx, cfg.Workload, contenders); err != nil {
		e.client.Close()
		return nil, nil, err
	}
	return e, described, nil
}

// inspect changes nothing. It finds what would make every turn fail, or leave its topic behind.
func (e *existing) inspect(ctx context.Context, w Workload, contenders []Contender) (*Cluster, error) {
	ctx, cancel := context.WithTimeout(ctx, e.connection.Timeout)
	defer cancel()
	if err := e.connection.Ping(ctx, e.client); err != nil {
		return nil, e.connection.Unreachable(err)
	}
	admin := kadm.NewClient(e.client)
	metadata, err := admin.BrokerMetadata(ctx)
	if err != nil {
		return nil, clienterror.Of("list the brokers", err)
	}
	if n := len(metadata.Brokers); n < replicas {
		return nil, fmt.Errorf("compare needs %d brokers, but the cluster has %d that are up", replicas, n)
	}
	for _, c := range contenders {
		answers, err := admin.ValidateCreateTopics(ctx, int32(w.Partitions), replicas, topicSettings(c.Backend), e.prefix)
		if err == nil {
			err = clienterror.WithMessage(answers[e.prefix].Err, answers[e.prefix].ErrMessage)
		}
		if err != nil {
			return nil, refusal("the cluster would refuse a topic on "+c.Backend, err)
		}
	}
	if err := e.delete(ctx, e.prefix); err != nil { // no topic has this name
		return nil, refusal("the cluster would not let the run delete its topics", err)
	}
	return &Cluster{ID: metadata.Cluster, Brokers: len(metadata.Brokers)}, nil
}

// refusal explains an error of the cluster, and names the ACL that a run needs if the login lacks it.
func refusal(what string, err error) error {
	if _, hasCode := errors.AsType[*kerr.Error](err); !hasCode {
		return fmt.Errorf("%s: %w", what, err)
	}
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		return fmt.Errorf("%w; the login needs Create, Write, Read and Delete on the topics that begin with %s", clienterror.Of(what, err), topicPrefix)
	}
	return clienterror.Of(what, err)
}

// topicSettings keeps the cluster's defaults from favouring a mechanism, or from refusing the records.
func topicSettings(mechanism string) map[string]*string {
	return map[string]*string{
		verifiableload.ReplicationSetting: &mechanism,
		"min.insync.replicas":             new("2"),
		"durability.sync":                 new("always"), // as every backend does
		"cleanup.policy":                  new("delete"), // the records have no keys
		"compression.type":                new("producer"),
		"max.message.bytes":               new("1048588"),
		"retention.ms":                    new("3600000"), // frees the disks after a run that was killed
	}
}

// measureExisting measures the records of a visit on a new topic, and deletes that.
func (r *run) measureExisting(ctx context.Context, v visit) (err error) {
	e, column := r.existing, r.result.columnOf(v)
	topic := verifiableload.Replication{Client: e.client, Topic: fmt.Sprintf("%s-%d-%d", e.prefix, v.round+1, column+1), Mechanism: verifiableload.ISR}
	if !v.again {
		topic.Mechanism = r.result.Contenders[v.contender].Backend
	}
	// A creation that seems to have failed may still have taken effect.
	defer func() { err = errors.Join(err, e.remove(ctx, topic.Topic)) }()
	if err := e.create(ctx, topic, r.cfg.Workload.Partitions); err != nil {
		return refusal("create topic "+topic.Topic, err)
	}
	measuring, cancel := context.WithTimeout(ctx, 2*stepTimeout)
	defer cancel()
	if err := e.await(measuring, topic); err != nil {
		return err
	}
	if err := (stream{run: r, visit: v, topic: topic, connect: e.connection.NewClient}).measure(measuring); err != nil {
		return refusal("records on "+topic.Mechanism, err)
	}
	return nil
}

// create waits for its answer even after Ctrl-C. Otherwise the deletion could overtake it.
func (e *existing) create(ctx context.Context, topic verifiableload.Replication, partitions int) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), e.connection.Timeout)
	defer cancel()
	created, err := kadm.NewClient(e.client).CreateTopic(ctx, int32(partitions), replicas, topicSettings(topic.Mechanism), topic.Topic)
	if errors.Is(err, kerr.TopicAlreadyExists) { // the client has repeated the request
		return nil
	}
	return clienterror.WithMessage(err, created.ErrMessage)
}

// await waits until every broker knows the topic, and the topic is on its mechanism.
func (e *existing) await(ctx context.Context, topic verifiableload.Replication) error {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	if err := e.awaitBrokers(ctx, topic.Topic, true); err != nil {
		return err
	}
	return topic.Await(ctx)
}

// awaitBrokers gives the brokers a few seconds to learn that a topic exists, or that it no longer does.
func (e *existing) awaitBrokers(ctx context.Context, topic string, exists bool) error {
	return kafka.SeenEverywhere(ctx, e.client, io.Discard, func(ctx context.Context, broker int32) bool {
		req := kmsg.NewPtrMetadataRequest()
		req.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
		resp, err := req.RequestWith(ctx, e.client.Broker(int(broker)))
		return err == nil && exists == slices.ContainsFunc(resp.Topics, func(t kmsg.MetadataResponseTopic) bool { return t.ErrorCode == 0 })
	})
}

// remove deletes a topic even after Ctrl-C.
func (e *existing) remove(ctx context.Context, topic string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), e.connection.Timeout)
	defer cancel()
	if err := kafka.UntilAvailable(ctx, func() error { return e.delete(ctx, topic) }); err != nil {
		return fmt.Errorf("topic %s %w: %w; remove it with: quorate topic delete %[1]s", topic, errLeftBehind, clienterror.Explain(err, ""))
	}
	return e.awaitBrokers(ctx, topic, false)
}

// delete deletes a topic if it exists.
func (e *existing) delete(ctx context.Context, topic string) error {
	deleted, err := kadm.NewClient(e.client).DeleteTopic(ctx, topic)
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		return nil
	}
	return clienterror.WithMessage(err, deleted.ErrMessage)
}
