package health

import "fmt"

// futureTimestamps names the partitions in which a producer's clock has stopped retention or compaction.
func futureTimestamps(f Facts) (problems []string) {
	for _, r := range f.Storage {
		for _, t := range r.Future {
			problems = append(problems, fmt.Sprintf("%s-%d: %s", t.Topic, t.Partition, t.Describe()))
		}
	}
	return problems
}
