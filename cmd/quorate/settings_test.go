package main

import (
	"testing"

	"github.com/quorate/quorate/cmd/internal/cli"
)

func TestTopicAlter(t *testing.T) {
	s := newSession(t, "authorizer.enable=true", "allow.everyone.if.no.acl.found=true")
	s.ok("", "topic create t -p 2 -c retention.ms=1000 -c segment.ms=60000")
	s.ok(`^altered t: 3 partitions, cleanup.policy=compact, delete, retention.ms unset\n$`, "topic alter t -p 3 --unset retention.ms -c", "cleanup.policy=compact, delete")
	if s.stderr != "" {
		t.Errorf("got %q on standard error", s.stderr)
	}
	before := s.ok(`\n cleanup.policy=compact, ?delete\n segment.ms=60000\nPARTITION.*\n.*\n.*\n 2 .*\n$`, "topic describe t")

	s.fails(cli.ExitFailure, "INVALID_CONFIG", "topic alter t -p 4 -c retention.ms=soon")
	s.fails(cli.ExitFailure, `there is no setting "retension.ms"`, "topic alter t -p 4 --unset retension.ms")
	s.fails(cli.ExitFailure, "partitions cannot be removed", "topic alter t -p 2 -c retention.ms=5")
	s.fails(cli.ExitFailure, "alter topic t: ", "topic alter t -p 2000000000 -c retention.ms=5")
	s.fails(cli.ExitFailure, `there is no topic "u"`, "topic alter u -p 4")
	s.fails(cli.ExitUsage, "both name retention.ms", "topic alter t -c retention.ms=5 --unset retention.ms")
	s.fails(cli.ExitUsage, "is given more than once", "topic alter t -c retention.ms=5 -c retention.ms=6")
	s.fails(cli.ExitUsage, "needs --partitions, --replicas, --config or --unset", "topic alter t")
	s.ok("", "acl add --user * --operation describe,alter-configs --topic t")
	s.fails(cli.ExitFailure, "TOPIC_AUTHORIZATION_FAILED", "topic alter t -p 4 -c retention.ms=5")
	if after := s.ok("", "topic describe t"); after != before {
		t.Errorf("refused changes turned\n%sinto\n%s", before, after)
	}
	s.ok(`"partitions": 3,\n "configs": {\n "retention.ms": "5"\n }`, "topic alter t -p 3 -c retention.ms=5 -o json")
}

func TestBrokerConfig(t *testing.T) {
	s := newSession(t)
	s.ok(`^KEY VALUE SOURCE BROKERS\nlog.cleaner.threads 1 default 1\n$`, "broker config get log.cleaner.threads")
	s.ok(`\nlog.cleaner.threads 2 cluster 1\nmessage.max.bytes 2000 cluster 1\n$`, "broker config set log.cleaner.threads=02 message.max.bytes=2000")
	if s.stderr != "" {
		t.Errorf("got %q on standard error", s.stderr)
	}
	s.ok(`\nlog.cleaner.threads 3 broker 1\n$`, "broker config set log.cleaner.threads=3 --broker 1")
	s.ok(`\nlog.cleaner.threads 3 broker 1\n$`, "broker config set log.cleaner.threads=4")
	s.warned("log.cleaner.threads is also set with --broker 1")
	s.ok(`\nlog.cleaner.threads 4 cluster 1\n$`, "broker config unset log.cleaner.threads --broker 1")
	s.ok(`\nlog.cleaner.threads 4 cluster 1\n(.* (file|cluster) 1\n)*offsets.topic.num.partitions 1 file 1\n`, "broker config get")
	s.ok(`"value": "1",\n "source": "default"`, "broker config unset log.cleaner.threads -o json")

	s.fails(cli.ExitFailure, "Cannot update these configs dynamically", "broker config set log.cleaner.threads=5 socket.request.max.bytes=2000000")
	s.fails(cli.ExitFailure, `there is no setting "nonsense"`, "broker config unset message.max.bytes nonsense")
	s.fails(cli.ExitFailure, `there is no setting "nonsense"`, "broker config get nonsense")
	s.fails(cli.ExitFailure, "No broker with id 7", "broker config set log.cleaner.threads=5 --broker 7")
	s.fails(cli.ExitFailure, "broker 7 is not running", "broker config get --broker 7")
	s.fails(cli.ExitUsage, "name a broker with --broker", "broker config set 1 log.cleaner.threads=5")
	s.fails(cli.ExitUsage, "is given more than once", "broker config set log.cleaner.threads=5 log.cleaner.threads=6")
	s.ok(`\nlog.cleaner.threads 1 default 1\n(.*\n)*message.max.bytes 2000 cluster 1\n`, "broker config get --all")
}

func TestSettingsThatAreListedOnlyWhileSet(t *testing.T) {
	s := newSession(t)
	s.ok(`\nnum.io.threads 4 cluster 1\n$`, "broker config set num.io.threads=4")
	for _, command := range []string{"unset", "unset", "get"} {
		s.ok(`\nnum.io.threads - default 1\n$`, "broker config "+command+" num.io.threads")
		if s.stderr != "" {
			t.Errorf("%s printed %q on standard error", command, s.stderr)
		}
	}
	s.ok("", "topic create t")
	s.ok("internal.segment.bytes unset", "topic alter t --unset internal.segment.bytes")
}
