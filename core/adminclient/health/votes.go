package health

import (
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// missingVotes reports the nodes that should vote on the metadata log, and do not yet. Each node says so itself, with the
// reason that also fails its /readyz?caught-up.
func missingVotes(f Facts) (problems []string) {
	for _, id := range slices.Sorted(maps.Keys(f.Evidence.Views)) {
		if why := f.Evidence.Views[id].MissingVote; why != "" {
			problems = append(problems, why)
		}
	}
	if len(f.Quorum.CurrentVoters) != 2 {
		return problems
	}
	// A joining node may have begun to serve only after it was asked. With two voters, a guess could cost the majority.
	for _, id := range learners(f) {
		_, answered := f.Evidence.Views[id]
		fenced := slices.ContainsFunc(f.Brokers, func(b kmsg.DescribeClusterResponseBroker) bool { return b.NodeID == id && b.IsFenced })
		if !answered && !fenced { // a fenced one fails the rule on brokers
			problems = append(problems, fmt.Sprintf("node %d may be joining the metadata log: its replica does not vote, and the node did not answer", id))
		}
	}
	return problems
}

// metadataLearners reports replicas that do not vote although more voters are wanted.
func metadataLearners(f Facts) (problems []string) {
	if f.Quorum == nil || len(f.Quorum.CurrentVoters) >= enoughVoters {
		return nil
	}
	for _, id := range learners(f) {
		if f.Evidence.Views[id].MissingVote == "" { // otherwise the rule on voters fails
			problems = append(problems, fmt.Sprintf("the replica on node %d does not vote: it is joining, or was demoted", id))
		}
	}
	return problems
}

// learners returns the nodes whose replica does not vote.
func learners(f Facts) (nodes []int32) {
	for _, o := range f.Quorum.Observers {
		if !observes(f, o.ReplicaID) { // Kafka's term covers both learners and brokers without a replica
			nodes = append(nodes, o.ReplicaID)
		}
	}
	return nodes
}
