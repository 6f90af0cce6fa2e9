package adminrpc

import (
	"cmp"
	"slices"
)

// LetterCause says why a share group's dead letters cannot be written. It is also the label of a metric.
type LetterCause string

// The causes. All but the last two concern the dead-letter topic.
const (
	LettersMissing     LetterCause = "missing"
	LettersNotEnabled  LetterCause = "not_enabled"
	LettersWrongName   LetterCause = "wrong_name"
	LettersNoLeader    LetterCause = "no_leader"
	LettersFewReplicas LetterCause = "not_enough_replicas"
	LettersFull        LetterCause = "full"
	LettersTooLarge    LetterCause = "too_large"
	LettersRefused     LetterCause = "refused"
	// LettersUnreadable means that the original record cannot be read.
	LettersUnreadable LetterCause = "unreadable"
	// LettersUnconfirmed means that the group no longer seems to have a dead-letter topic, but the broker's metadata
	// may be out of date.
	LettersUnconfirmed LetterCause = "unconfirmed"
)

// BlockedLetters counts the records of a share group that wait because their dead letters cannot be written.
type BlockedLetters struct {
	// Group and Topic may be empty; see RedactBlocked. Topic is the one that Cause concerns.
	Group   string      `json:"group"`
	Topic   string      `json:"topic"`
	Cause   LetterCause `json:"cause"`
	Detail  string      `json:"detail,omitempty"`
	Records int64       `json:"records"`
}

// SumBlocked sorts entries in place, and merges those with the same group, topic and cause.
func SumBlocked(all []BlockedLetters) (sums []BlockedLetters) {
	compare := func(a, b BlockedLetters) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Cause, b.Cause))
	}
	slices.SortStableFunc(all, compare)
	for _, b := range all {
		if n := len(sums) - 1; n >= 0 && compare(sums[n], b) == 0 {
			sums[n].Records += b.Records
		} else {
			sums = append(sums, b)
		}
	}
	return sums
}

// RedactBlocked removes the names that a client may not see, and those after the first limit entries that it may. It
// keeps all records in the counts.
func RedactBlocked(all []BlockedLetters, limit int, showsGroup, showsTopic func(name string) bool) []BlockedLetters {
	shown := make([]BlockedLetters, len(all))
	for i, b := range all {
		if limit > 0 && showsGroup(b.Group) {
			limit--
		} else {
			b.Group = ""
		}
		if b.Group == "" || !showsTopic(b.Topic) {
			b.Topic, b.Detail = "", ""
		}
		shown[i] = b
	}
	return SumBlocked(shown)
}
