package health

import (
	"cmp"
	"fmt"

	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/protocol/adminrpc"
)

// deadLetters reports the share groups whose records wait for their dead letters. The rule only warns, because the
// settings of one group must not hold up a rolling restart.
func deadLetters(f Facts) (problems []string) {
	var all []adminrpc.BlockedLetters
	for _, r := range f.Storage {
		all = append(all, r.DeadLetters...)
	}
	for _, b := range adminrpc.SumBlocked(all) {
		letters := humanize.Plural(b.Records, "dead letter")
		if b.Group == "" {
			problems = append(problems, fmt.Sprintf("groups that are not listed, or that you may not describe, cannot write %s (%s)", letters, b.Cause))
			continue
		}
		cause, remedy := explainLetters(b.Cause, cmp.Or(b.Topic, "TOPIC"))
		if b.Detail != "" {
			cause += " (" + b.Detail + ")"
		}
		problems = append(problems, fmt.Sprintf("group %q cannot write %s: %s; %s", b.Group, letters, cause, remedy))
	}
	return problems
}

func explainLetters(c adminrpc.LetterCause, topic string) (cause, remedy string) {
	const enable = " --config errors.deadletterqueue.group.enable=true"
	switch c {
	case adminrpc.LettersMissing:
		return "topic " + topic + " does not exist", "run quorate topic create " + topic + enable
	case adminrpc.LettersNotEnabled:
		return "topic " + topic + " is not enabled for them", "run quorate topic alter " + topic + enable
	case adminrpc.LettersWrongName:
		return "the name " + topic + " is not allowed", "change the group's errors.deadletterqueue.topic.name, or the brokers' errors.deadletterqueue.topic.name.prefix"
	case adminrpc.LettersNoLeader:
		return "topic " + topic + " has a partition without a leader that answers", "start its brokers"
	case adminrpc.LettersFewReplicas:
		return "topic " + topic + " has too few replicas in sync", "start its brokers, or lower its min.insync.replicas"
	case adminrpc.LettersFull:
		return "topic " + topic + " is on a full disk", "free space as the rule " + SpaceRule + " says"
	case adminrpc.LettersTooLarge:
		return "even their headers are too large for topic " + topic, "raise the topic's max.message.bytes"
	case adminrpc.LettersUnreadable:
		return "a record of topic " + topic + " cannot be read", "see the rules no-damage and object-store"
	case adminrpc.LettersUnconfirmed:
		return "a broker cannot confirm that the group no longer has a dead-letter topic", "see the rule metadata-leader"
	default:
		return "topic " + topic + " refuses them", "change that topic, or the group's errors.deadletterqueue.topic.name"
	}
}
