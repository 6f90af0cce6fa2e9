package health

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/quorate/quorate/core/adminclient/logletstatus"
	"github.com/quorate/quorate/core/humanize"
)

// rackRule only warns: the cluster works until the rack is lost.
const rackRule = "rack-loss"

// racks holds each registered broker's rack. As in placement, the brokers without one share the rack "".
type racks map[int32]string

func racksOf(f Facts) racks {
	all := racks{}
	for _, b := range f.Brokers {
		all[b.NodeID] = *cmp.Or(b.Rack, new(""))
	}
	return all
}

// count returns how many of the brokers each rack has.
func (r racks) count(brokers []int32) map[string]int {
	counts := map[string]int{}
	for _, id := range brokers {
		if rack, registered := r[id]; registered {
			counts[rack]++
		}
	}
	return counts
}

func severalRacks(f Facts) bool {
	r := racksOf(f)
	return len(r.count(slices.Collect(maps.Keys(r)))) > 1
}

// rackLoss names what would stop without one of the racks, even if all replicas were in sync before.
func rackLoss(f Facts) []string {
	if !severalRacks(f) {
		return nil
	}
	r := racksOf(f)
	open, _ := openBrokers(f)
	problems, capacity := votersInOneRack(f, r), r.count(open)
	for _, t := range usersFirst(f.Topics) {
		if e := exposureOf(f, r, t); e.partitions > 0 {
			problems = append(problems, fmt.Sprintf("%s: the loss of %s would stop %d of %s, leaving %d of %d replicas where %d must be in sync; %s",
				t.Topic, anyOf(e.racks), e.partitions, humanize.Plural(len(t.Partitions), "partition"), e.left, e.replicas, e.needed, e.remedy(capacity)))
		}
	}
	return problems
}

func votersInOneRack(f Facts, r racks) (problems []string) {
	if f.Quorum == nil {
		return nil
	}
	var voters []int32
	for _, v := range f.Quorum.CurrentVoters {
		voters = append(voters, v.ReplicaID)
	}
	counts := r.count(voters)
	for _, rack := range slices.Sorted(maps.Keys(counts)) {
		if 2*counts[rack] >= len(voters) {
			problems = append(problems, fmt.Sprintf("the loss of %s would stop the metadata log, by taking %d of %s; use three racks or more, with fewer than half of the voters in each",
				anyOf([]string{rack}), counts[rack], humanize.Plural(len(voters), "voter")))
		}
	}
	return problems
}

// An exposure is how a topic depends on single racks.
type exposure struct {
	racks      []string
	partitions int // that depend on one of them

	// These describe the partition that would lack most replicas.
	replicas, left, needed int
	onBackend              bool
}

func exposureOf(f Facts, r racks, t kadm.TopicDetail) (e exposure) {
	consensus := f.Replication.Topics[t.Topic].Mechanism() != logletstatus.InSyncReplicas
	for _, p := range t.Partitions.Sorted() {
		if !isReplicated(p) {
			continue
		}
		replicas, exposed := len(p.Replicas), false
		needed, onBackend := max(1, min(f.MinISR[t.Topic], replicas)), consensus && replicas%2 == 1
		if onBackend {
			needed = max(needed, replicas/2+1)
		}
		for rack, lost := range r.count(p.Replicas) {
			left := replicas - lost
			if left >= needed {
				continue
			}
			if exposed = true; !slices.Contains(e.racks, rack) {
				e.racks = append(e.racks, rack)
			}
			if needed-left > e.needed-e.left {
				e.replicas, e.left, e.needed, e.onBackend = replicas, left, needed, onBackend
			}
		}
		if exposed {
			e.partitions++
		}
	}
	slices.Sort(e.racks)
	return e
}

// remedy advises by capacity, the number of brokers that take replicas in each rack.
func (e exposure) remedy(capacity map[string]int) string {
	fitting := 0 // replicas, if no rack gets more than may be lost
	for _, brokers := range capacity {
		fitting += min(brokers, e.replicas-e.needed)
	}
	switch {
	case fitting >= e.replicas:
		return "run quorate cluster rebalance"
	case e.onBackend:
		return "a backend needs replicas in three racks; otherwise set quorate.replication=isr"
	case e.left == 0:
		return "add a broker in another rack, and run quorate cluster rebalance"
	}
	return fmt.Sprintf("add replicas in other racks, or set the topic's min.insync.replicas to %d", e.left)
}

func anyOf(racks []string) string {
	var names []string
	for _, rack := range racks {
		names = append(names, cmp.Or(when(rack != "", "rack "+rack), "the brokers without a rack"))
	}
	return strings.Join(names, " or ")
}
