package main

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/internal/cli"
)

func TestProduceSendsWhatTheTopicAccepts(t *testing.T) {
	// Everyone may write and read, but not describe settings, except those of the topic "known".
	s := newSession(t, "authorizer.enable=true", "allow.everyone.if.no.acl.found=true")
	s.ok("", "topic create default")
	s.ok("", "topic create large -c max.message.bytes=10000000")
	s.ok("", "topic create small known -c max.message.bytes=1000")
	s.ok("", "acl add --user * --operation read,write --topic default,large,small")
	line := func(n int) string { return strings.Repeat("x", n) + "\n" }
	for topic, input := range map[string]string{
		"default": line(1_040_000) + line(600_000) + line(600_000),
		"large":   "a\n" + line(2_000_000) + "b\n",
		"small":   numbered(500) + line(930) + numbered(50),
	} {
		s.stdin = input
		s.ok("", "produce "+topic)
		if got := s.ok("", "consume -e "+topic); got != input {
			t.Errorf("%s: got %d bytes, want the %d that were produced, in order", topic, len(got), len(input))
		}
	}
	s.stdin = numbered(3) + line(931) + "after\n"
	s.fails(cli.ExitFailure, "a record of 931 bytes, with its batch header, is larger than the topic's max.message.bytes; ", "produce small")
	s.ok(`\n50\n1\n2\n3\n$`, "consume small -e")

	for _, acks := range []string{"all", "0"} {
		s.stdin = numbered(300) + line(930) + line(931)
		s.fails(cli.ExitFailure, "max.message.bytes (1000); quorate topic alter raises it (MESSAGE_TOO_LARGE); 301 records acknowledged", "produce known --acks "+acks)
	}
	s.await(`"end": 602`, "topic describe known -o json")
}

func TestProduceKeysAndPartitions(t *testing.T) {
	s := newSession(t)
	s.stdin = "k\tv\tw\nno key\n"
	s.ok("", `produce keys -q -K \t`)
	s.warned(`1 record was produced without a key, because the delimiter "\t" is missing`)
	s.ok(`^k=v\tw\n=no key\n$`, `consume keys -e -f %k=%v%h{%k=%v;}\n`)

	s.ok("10 partitions", "topic create ten -p 010")
	s.ok("", "produce ten -p 09 nine")
	s.ok(`^9\n$`, `consume ten -e -f %p\n`)
	s.ok("", "produce ten -k 21 keyed")
	s.ok(`(?m)^0 keyed$`, "consume ten -e -f", `%p %v\n`) // Kafka's hash of this key is -973932308

	s.ok("", "topic create three -p 3")
	s.stdin = numbered(900)
	s.ok("", "produce three")
	s.ok(`(?s)( 0 300\n.*){3}`, "topic describe three")
}
