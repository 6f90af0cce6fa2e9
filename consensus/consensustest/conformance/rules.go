package conformance

import (
	"fmt"
	"slices"
	"strings"
)

// statements has a sentence for each rule that a report can name. docs/plugins/contract.md has the full text.
var statements = map[string]string{
	"T1": "The term never decreases on a replica, even across restarts.",
	"T2": "At most one replica leads in a term.",
	"T3": "A restarted process never leads in a term that it led before.",
	"T4": "A leader commits an entry of its own term, and only then reports that it is ready.",
	"T5": "A leader that cannot reach a quorum stops leading within two election timeouts.",
	"T6": "Events report the newest state, and a replica that is connected to a ready leader eventually reports it.",
	"T7": "A slow disk does not cost a leader its term.",
	"T8": "Without a fault, a leader keeps its term under any load within the backend's limits.",

	"P1": "A proposal is appended only by the leader of its expected term.",
	"P2": "The proposals of a group and term are appended in the order of their sequences, without gaps.",
	"P3": "Each proposal gets exactly one outcome: a COMMITTED one is never lost, and a REJECTED one was never appended.",
	"P4": "Proposals are neither forwarded nor retried, unless the host cannot tell.",
	"P5": "There is one stream of proposals, which begins with the last accepted sequences and lasts as long as the process.",
	"P6": "Proposals beyond the window are refused at once, and memory stays bounded.",
	"P7": "Proposals of 1 MiB are accepted.",

	"D1": "A replica delivers an entry only once it is committed, and durable on that replica.",
	"D2": "Entries are delivered without gaps in their indexes, and their terms never decrease.",
	"D3": "An index holds the same term and data on every replica, permanently.",
	"D4": "A subscription above the commit index waits, and one above the end of the log is refused.",
	"D5": "A subscription to compacted entries yields the snapshot first.",
	"D6": "Progress is reported at least once a second while the commit index moves.",

	"S1": "Votes, terms and entries are on stable storage before they count.",
	"S2": "After a failed write or sync of the log or vote, the process exits with 74.",
	"S3": "A torn tail of the log is truncated; on damage elsewhere, the process exits with 74.",
	"S4": "A snapshot becomes visible whole or not at all.",
	"S5": "Entries above the newest snapshot are never dropped.",
	"S6": "Snapshots go from plugin to plugin, even to a replica that was added after they were taken.",

	"R1": "A read index covers every write that finished before the call.",

	"M1": "A replica id is used once, and changes of members apply one at a time to a known configuration.",
	"M2": "The host adds a learner, waits for it and promotes it; the backend does not do so by itself.",
	"M3": "A removed replica reports its removal, and does not disrupt the group.",
	"M4": "The initial members begin with the same list, and a joining replica does not campaign.",

	"L1": "Describe and ValidateConfig give complete answers, and have no side effects.",
	"L2": "A process locks its data directory while it runs, and opens only data that is its own.",
	"L3": "Health checks are answered even if a loop is stuck.",
	"L4": "A plugin whose host is gone stops leading and exits.",
	"L5": "A plugin ignores SIGTERM and SIGINT.",
	"L6": "Stop hands over if it can, syncs, unlocks and exits with 0.",
	"L7": "A plugin prints the handshake on stdout, and nothing else.",
	"L8": "A plugin exits with 0 on request, 74 for storage, 75 for a lock and 78 for its configuration; any other exit is a bug.",
	"L9": "Memory, descriptors and disk use stay bounded.",

	"V2": "Unknown fields are ignored, and unknown enum values count as unspecified.",
	"V5": "A replica starts on the data of the previous release.",

	"G1": "Independent groups open at any time, in a process without the metadata group.",
	"G2": "A destroyed group is gone, and the others are unharmed.",
	"G3": "Several proposals of 1 MiB in flight are committed without elections, and delivered byte for byte.",
	"G4": "The log behind a snapshot is freed, whatever idle groups hold.",
	"G5": "A member that was away catches up from the log, and memory stays bounded.",
	"G6": "A busy group neither deposes nor starves a quiet one.",

	"E1": "An entry counts as committed only once the store has committed it.",
	"E2": "A cluster id and a group id name one log in the store, and no other.",
	"E3": "While the store is unreachable, the process keeps running, says why, and continues afterwards.",
	"E4": "A log that has ended is removed from the store.",

	"JOINT_CONSENSUS": "Several changes in one call take effect together or not at all; a backend without the capability refuses them.",
	"LEARNERS":        "A learner receives the log, reports its role, and counts towards no quorum.",
	"MULTI_GROUP":     "One process runs several groups, each with its own log, leader and terms.",
	"PEER_TLS":        "Replicas that are given certificates speak only TLS 1.3 or newer, and verify each other.",
	"PRE_VOTE":        "A follower that is cut off does not cost a working leader its term, even when it returns.",
	"TLS_RELOAD":      "After ReloadPeerTLS, new connections present the new certificate and trust only the new authorities.",
}

// stateRules returns a line for each of rules that is in the contract.
func stateRules(rules []string) (lines []string) {
	for _, rule := range rules {
		if statement, ok := statements[rule]; ok {
			lines = append(lines, fmt.Sprintf("rule %s: %s", rule, statement))
		}
	}
	return lines
}

// failures says why cases have failed: rules were broken, the plugin did not start, or the kit had an error.
func failures(results []Result) string {
	var broke, unstarted, unjudged int
	for _, one := range results {
		switch {
		case len(brokenRules([]Result{one})) > 0:
			broke++
		case one.didNotStart():
			unstarted++
		case one.Failed():
			unjudged++
		}
	}
	var parts []string
	if broke > 0 {
		parts = append(parts, strings.Join(brokenRules(results), " ")+" broken in "+countCases(broke))
	}
	if unstarted > 0 {
		parts = append(parts, notStarted+" in "+countCases(unstarted))
	}
	if unjudged > 0 {
		parts = append(parts, kitFailed+" in "+countCases(unjudged))
	}
	return strings.Join(parts, "; ")
}

// The reasons for a failure other than a broken rule.
const (
	notStarted = "the plugin did not start"
	kitFailed  = "the kit could not continue"
)

// failure names the rules that a failed case found broken, or else why it failed.
func (r Result) failure() string {
	switch rules := brokenRules([]Result{r}); {
	case len(rules) > 0:
		return strings.Join(rules, " ")
	case r.didNotStart():
		return notStarted
	default:
		return kitFailed
	}
}

func (r Result) didNotStart() bool {
	return slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Rule == startRule })
}
