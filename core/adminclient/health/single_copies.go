package health

import (
	"fmt"

	"github.com/quorate/quorate/core/adminclient/logletstatus"
	"github.com/quorate/quorate/core/humanize"
)

// copiesRule only warns: a topic with one replica works until its broker or its disk fails.
const copiesRule = "single-copies"

// usualReplicas is the most replicas that a cluster gives to a topic by default.
const usualReplicas = 3

// singleCopies reports the topics that have a partition with one replica, although the cluster has room for more.
func singleCopies(f Facts) (problems []string) {
	room := roomForReplicas(f)
	for _, t := range usersFirst(f.Topics) {
		single := 0
		for _, p := range t.Partitions {
			if len(p.Replicas) == 1 {
				single++
			}
		}
		onBackend := f.Replication.Topics[t.Topic].Mechanism() != logletstatus.InSyncReplicas
		if single == 0 || room < 2 || (onBackend && room == 2) { // no backend takes two replicas
			continue
		}
		problems = append(problems, fmt.Sprintf("%s: the records of %s are on one broker only; run quorate topic alter %s --replicas %d",
			t.Topic, humanize.Plural(single, "partition"), t.Topic, room))
	}
	if n := f.hidden().Single; n > 0 && room > 1 {
		problems = append(problems, humanize.Plural(n, "partition")+" of topics that you may not describe: one replica")
	}
	return problems
}

// roomForReplicas returns how many replicas a topic would get by default.
func roomForReplicas(f Facts) int {
	open, _ := openBrokers(f)
	return min(len(open), usualReplicas)
}
