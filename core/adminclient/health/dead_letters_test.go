package health

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/protocol/adminrpc"
)

func TestDeadLetters(t *testing.T) {
	type letters = []adminrpc.BlockedLetters
	missing := adminrpc.BlockedLetters{Group: "a", Topic: "dlq.a", Cause: adminrpc.LettersMissing, Records: 2}
	full := adminrpc.BlockedLetters{Group: "b", Topic: "dlq.b", Cause: adminrpc.LettersFull, Detail: "node 2", Records: 1}
	all, none := func(string) bool { return true }, func(string) bool { return false }
	for name, tt := range map[string]struct {
		one, two letters
		want     []string
	}{
		"none":        {},
		"two brokers": {letters{missing}, letters{missing}, []string{`"a" cannot write 4 dead letters: topic dlq.a does not exist; run quorate topic create dlq.a`}},
		"two groups":  {letters{full}, letters{missing}, []string{`"a" cannot write 2`, `"b" cannot write 1 dead letter: topic dlq.b is on a full disk (node 2);`}},
		"a hidden topic": {
			adminrpc.RedactBlocked(letters{full}, 9, all, none), nil, []string{`"b" cannot write 1 dead letter: topic TOPIC is on a full disk;`},
		},
		"a hidden group": {
			adminrpc.RedactBlocked(letters{full, full}, 9, none, all), nil, []string{"may not describe, cannot write 2 dead letters (full)"},
		},
		"too many groups": {
			adminrpc.RedactBlocked(letters{missing, full}, 1, all, all), nil, []string{"cannot write 1 dead letter (full)", `"a" cannot write 2`},
		},
	} {
		got := deadLetters(Facts{Storage: []adminrpc.Report{{Broker: 1, DeadLetters: tt.one}, {Broker: 2, DeadLetters: tt.two}, {Broker: 3, Error: "timeout"}}})
		if !slices.EqualFunc(got, tt.want, strings.Contains) {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}
