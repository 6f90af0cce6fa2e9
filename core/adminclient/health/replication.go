package health

import (
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/quorate/quorate/core/adminclient/logletstatus"
	"github.com/quorate/quorate/core/cluster/commithealth"
	"github.com/quorate/quorate/core/humanize"
)

// belowMinISR checks that a partition accepts acks=all. A consensus topic needs a majority, whatever its setting.
func belowMinISR(f Facts, p kadm.PartitionDetail) string {
	if least := min(f.MinISR[p.Topic], len(p.Replicas)); len(p.ISR) < least {
		return fmt.Sprintf("in sync %s, min.insync.replicas is %d", ids(p.ISR), f.MinISR[p.Topic])
	}
	wanted, majority := f.Replication.Topics[p.Topic].Mechanism(), len(p.Replicas)/2+1
	if wanted != logletstatus.InSyncReplicas && len(p.Replicas)%2 == 1 && len(p.ISR) < majority {
		return fmt.Sprintf("in sync %s, quorate.replication=%s needs %d", ids(p.ISR), wanted, majority)
	}
	return ""
}

// carrying returns the loglets that decide for at least one partition. Partitions that are only joining do not depend
// on theirs yet.
func carrying(r logletstatus.Report) []logletstatus.Loglet {
	used := map[uint64]bool{}
	for _, t := range r.Topics {
		for _, s := range t.Shares {
			used[s.Loglet] = used[s.Loglet] || s.Now != logletstatus.InSyncReplicas
		}
	}
	return slices.DeleteFunc(slices.Clone(r.Loglets), func(l logletstatus.Loglet) bool { return !used[l.ID] })
}

func logletLeaders(f Facts) (problems []string) {
	states := f.Evidence.Logs().Loglets
	for _, l := range carrying(f.Replication) {
		switch state := states[l.ID]; {
		case state == commithealth.NoCommits:
			problems = append(problems, fmt.Sprintf("loglet %d of %s %s", l.ID, l.Name(), state.Problem()))
		case l.Leader < 0, state == commithealth.NoLeader && f.Evidence.Views[l.Leader].Logs.Loglets[l.ID] == state:
			problems = append(problems, fmt.Sprintf("loglet %d of %s has no leader; it needs %d of brokers %s", l.ID, l.Name(), len(l.Members)/2+1, ids(l.Brokers())))
		}
	}
	return problems
}

func logletMembers(f Facts) (problems []string) {
	for _, l := range carrying(f.Replication) {
		for _, m := range l.Members {
			if m.Broken != "" || l.Leader >= 0 && !m.InSync {
				problems = append(problems, fmt.Sprintf("loglet %d of %s: broker %d %s", l.ID, l.Name(), m.Broker, memberProblem(m)))
			}
		}
	}
	return problems
}

func memberProblem(m logletstatus.Member) string {
	switch {
	case m.Broken != "":
		return "cannot apply the log: " + m.Broken
	case m.LagBytes < 0:
		return "is out of sync, and its lag is not known"
	}
	return fmt.Sprintf("is %s and %s behind, and last reported %s ago", humanize.Plural(m.LagBytes, "byte"), logletstatus.Millis(m.LagMillis), logletstatus.Millis(m.SilentMillis))
}

func topicBackends(f Facts) (problems []string) {
	for _, t := range f.Replication.Troubles {
		problems = append(problems, fmt.Sprintf("%s fails on broker %d: %s", t.Name(), t.Broker, t.Why))
	}
	return problems
}

// topicReplication reports partitions that are not settled on the mechanism that their topic asks for.
func topicReplication(f Facts) (problems []string) {
	names := slices.Sorted(maps.Keys(f.Replication.Topics))
	slices.SortStableFunc(names, func(a, b string) int { return rank(f.Topics[a]) - rank(f.Topics[b]) })
	for _, name := range names {
		for _, r := range f.Replication.Topics[name].Reasons() {
			problems = append(problems, fmt.Sprintf("%s: %s", name, r))
		}
	}
	return problems
}
