package main

import (
	"strings"
	"syscall"
	"testing"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/test/slow"
)

// afterFirstOutput runs command lines while the next command is writing its first output, and collects all of its output.
func (s *session) afterFirstOutput(lines ...string) *strings.Builder {
	other, out := *s, new(strings.Builder)
	s.stdout = writerFunc(func(p []byte) error {
		for _, line := range lines {
			if _, code := other.run(line); code != 0 {
				s.t.Errorf("%s: %s", line, other.stderr)
			}
		}
		lines = nil
		out.Write(p)
		return nil
	})
	return out
}

var consumerKinds = map[string]string{"plain": "", "group": "-g g", "share": "--share s"}

func TestConsumersReadAddedPartitionsFromTheStart(t *testing.T) {
	for name, flags := range consumerKinds {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSession(t, "group.share.min.heartbeat.interval.ms=500", "group.share.heartbeat.interval.ms=500")
			s.ok("", "produce t old last")
			out := s.afterFirstOutput("topic alter t -p 2", "produce t -p 1 a b c")
			s.ok("", "consume t -o -1 -n 4 "+flags)
			if got, want := out.String(), "last\na\nb\nc\n"; got != want {
				t.Errorf("got %q, want %q", got, want)
			}
			if flags != "" {
				s.ok("", "topic alter t -p 3")
				s.ok("", "produce t -p 2 d e")
				s.ok(`^d\ne\n$`, "consume t -o end -e "+flags)
			}
		})
	}
}

// The client takes a while to give up on a topic id.
//
//test:long
func TestConsumersDoNotContinueInARecreatedTopic(t *testing.T) {
	slow.Test(t)
	for name, flags := range consumerKinds {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSession(t)
			s.ok("", "produce t old")
			s.afterFirstOutput("topic delete t", "produce t a b c")
			s.fails(cli.ExitFailure, "consume t", "consume t -n 3 "+flags)
			s.ok(`^a\nb\nc\n$`, "consume t -e "+flags)
		})
	}
}

func TestGroupAppliesItsOffsetOnce(t *testing.T) {
	s := newSession(t)
	s.ok("", "produce t a b")
	s.stdout = writerFunc(func([]byte) error { return syscall.EPIPE })
	s.fails(cli.ExitBrokenPipe, "", "consume t -g g -o -1")
	s.ok("", "produce t c d e")
	s.ok(`^b\n$`, "consume t -g g -o -1 -n 1")
	s.ok("", "topic trim t --partition 0 --before-offset 3")
	s.ok(`^d\n$`, "consume t -g g -o -1 -n 1")
}

func TestInternalTopicsDoNotExpire(t *testing.T) {
	s := newSession(t, "log.cleanup.policy=delete", "log.retention.ms=1")
	for _, topic := range []string{"__consumer_offsets", "__transaction_state"} {
		s.fails(cli.ExitFailure, "would delete the", "topic create -c cleanup.policy=delete "+topic)
		s.ok("", "topic create "+topic)
		s.fails(cli.ExitFailure, "would delete the", "topic alter -c cleanup.policy=delete -c retention.ms=1000 "+topic)
		s.fails(cli.ExitFailure, "would delete the", "topic alter -c cleanup.policy=compact,delete "+topic)
		s.ok("", "topic alter -c cleanup.policy=compact -c segment.ms=60000 "+topic)
		s.ok("", "topic alter --unset cleanup.policy "+topic)
		s.fails(cli.ExitFailure, "--accept-loss", "topic delete "+topic)
		s.ok("", "topic delete --accept-loss "+topic)
	}
}
