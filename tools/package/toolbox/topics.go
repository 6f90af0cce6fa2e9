package main

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const topicsUsage = `--bootstrap-server HOST:PORT, and one of
  --create --topic NAME [--if-not-exists] [--partitions N] [--replication-factor N] [--config KEY=VALUE]...
  --list [--topic PATTERN] [--exclude-internal]
  --describe [--topic PATTERN] [--exclude-internal] [--if-exists]
  --delete --topic PATTERN [--if-exists]
For anything else, see quorate topic --help.`

// topicsCommand is a command line of kafka-topics.
type topicsCommand struct {
	call
	topic                                  string
	partitions                             int32
	replicas                               int16
	configs                                map[string]*string
	ifExists, ifNotExists, excludeInternal bool
}

// topicActions holds each action, with the flags that apply to it.
var topicActions = map[string]struct {
	run        func(*topicsCommand, context.Context, *kadm.Client) error
	needsTopic bool
	flags      []string
}{
	"create":   {(*topicsCommand).create, true, []string{"if-not-exists", "partitions", "replication-factor", "config"}},
	"list":     {(*topicsCommand).list, false, []string{"exclude-internal"}},
	"describe": {(*topicsCommand).describe, false, []string{"exclude-internal", "if-exists"}},
	"delete":   {(*topicsCommand).delete, true, []string{"if-exists"}},
}

func kafkaTopics(c call) error {
	t, o := &topicsCommand{call: c, configs: map[string]*string{}}, c.options(topicsUsage)
	conn := o.connection("command-config", "")
	o.StringVar(&t.topic, "topic", "", "")
	o.Int32Var(&t.partitions, "partitions", -1, "")
	o.Int16Var(&t.replicas, "replication-factor", -1, "")
	o.BoolVar(&t.ifExists, "if-exists", false, "")
	o.BoolVar(&t.ifNotExists, "if-not-exists", false, "")
	o.BoolVar(&t.excludeInternal, "exclude-internal", false, "")
	o.Func("config", "", func(pair string) error {
		key, value, ok := strings.Cut(pair, "=")
		if !ok {
			return errors.New("not KEY=VALUE")
		}
		t.configs[strings.TrimSpace(key)] = new(strings.TrimSpace(value))
		return nil
	})
	var chosen []string
	for name := range topicActions {
		o.BoolFunc(name, "", func(string) error {
			chosen = append(chosen, name)
			return nil
		})
	}
	if err := o.parse(0, 0); err != nil {
		return err
	}
	if len(chosen) != 1 {
		return o.unsupported("choose one action")
	}
	action := topicActions[chosen[0]]
	for _, other := range topicActions {
		for _, flag := range other.flags {
			if o.Changed(flag) && !slices.Contains(action.flags, flag) {
				return o.unsupported("--%s does not apply to --%s", flag, chosen[0])
			}
		}
	}
	if action.needsTopic && t.topic == "" {
		return o.unsupported("--%s needs --topic", chosen[0])
	}
	return conn.use(adminTimeout, 1, func(ctx context.Context, admin *kadm.Client) error { return action.run(t, ctx, admin) })
}

func (t *topicsCommand) create(ctx context.Context, admin *kadm.Client) error {
	created, err := admin.CreateTopic(ctx, t.partitions, t.replicas, t.configs, t.topic)
	switch {
	case t.ifNotExists && errors.Is(err, kerr.TopicAlreadyExists):
		return nil
	case err != nil:
		return fmt.Errorf("create topic %s: %w", t.topic, explain(err, created.ErrMessage))
	}
	return t.println("Created topic " + t.topic + ".")
}

// matching returns the topics that --topic selects. As in Kafka, it is a regular expression, in which a comma means "or".
func (t *topicsCommand) matching(ctx context.Context, admin *kadm.Client, mustExist bool) ([]kadm.TopicDetail, error) {
	re, err := regexp.Compile("^(?:" + strings.NewReplacer(",", "|", " ", "").Replace(t.topic) + ")$")
	if err != nil {
		return nil, exitError{2, fmt.Errorf("--topic: %w", err)}
	}
	all, err := admin.ListTopicsWithInternal(ctx)
	if err != nil {
		return nil, err
	}
	topics := slices.DeleteFunc(all.Sorted(), func(d kadm.TopicDetail) bool {
		return t.topic != "" && !re.MatchString(d.Topic) || t.excludeInternal && d.IsInternal
	})
	if mustExist && t.topic != "" && len(topics) == 0 {
		return nil, fmt.Errorf("topic %s does not exist", t.topic)
	}
	return topics, nil
}

func (t *topicsCommand) list(ctx context.Context, admin *kadm.Client) error {
	topics, err := t.matching(ctx, admin, false)
	for _, d := range topics {
		if err := t.println(d.Topic); err != nil {
			return err
		}
	}
	return err
}

func (t *topicsCommand) describe(ctx context.Context, admin *kadm.Client) error {
	topics, err := t.matching(ctx, admin, !t.ifExists)
	for _, d := range topics {
		configs, err := ownConfigs(ctx, admin, d.Topic)
		if err := errors.Join(d.Err, err); err != nil {
			return fmt.Errorf("describe topic %s: %w", d.Topic, err)
		}
		text := fmt.Sprintf("Topic: %s\tTopicId: %s\tPartitionCount: %d\tReplicationFactor: %d\tConfigs: %s",
			d.Topic, formatID(d.ID), len(d.Partitions), d.Partitions.NumReplicas(), strings.Join(configs, ","))
		lines := []string{text}
		for _, p := range d.Partitions.Sorted() {
			leader := "none"
			if p.Leader >= 0 {
				leader = fmt.Sprint(p.Leader)
			}
			lines = append(lines, fmt.Sprintf("\tTopic: %s\tPartition: %d\tLeader: %s\tReplicas: %s\tIsr: %s", d.Topic, p.Partition, leader, commas(p.Replicas), commas(p.ISR)))
		}
		if err := t.println(strings.Join(lines, "\n")); err != nil {
			return err
		}
	}
	return err
}

// ownConfigs returns the settings of a topic that are not defaults.
func ownConfigs(ctx context.Context, admin *kadm.Client, topic string) (pairs []string, err error) {
	described, err := admin.DescribeTopicConfigs(ctx, topic)
	for _, resource := range described {
		err = errors.Join(err, resource.Err)
		for _, c := range resource.Configs {
			if c.Source != kmsg.ConfigSourceDefaultConfig {
				pairs = append(pairs, c.Key+"="+c.MaybeValue())
			}
		}
	}
	return pairs, err
}

func commas(ids []int32) string {
	return strings.ReplaceAll(strings.Trim(fmt.Sprint(ids), "[]"), " ", ",")
}

func (t *topicsCommand) delete(ctx context.Context, admin *kadm.Client) error {
	topics, err := t.matching(ctx, admin, !t.ifExists)
	for _, d := range topics {
		if deleted, err := admin.DeleteTopic(ctx, d.Topic); err != nil {
			return fmt.Errorf("delete topic %s: %w", d.Topic, explain(err, deleted.ErrMessage))
		}
	}
	return err
}
