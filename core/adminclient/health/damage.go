package health

import (
	"fmt"

	"github.com/quorate/quorate/protocol/adminrpc"
)

// noDamage names the records that a replica cannot read. Those that need the operator come first.
func noDamage(f Facts) []string {
	var lost, others []string
	for _, r := range f.Storage {
		for _, d := range r.Damage.Ranges {
			what := fmt.Sprintf("%s are damaged on broker %d", d.PartitionRange, r.Broker)
			switch d.State {
			case adminrpc.NoCopy:
				lost = append(lost, fmt.Sprintf("%s, and no replica has a good copy; to go on without them: %s", what, d.SkipCommand()))
			case adminrpc.Waiting:
				others = append(others, fmt.Sprintf("%s; the repair is waiting: %s", what, d.Obstacle))
			default:
				others = append(others, what+", and are being repaired")
			}
		}
		if n := r.Damage.Total - len(r.Damage.Ranges); n > 0 {
			others = append(others, fmt.Sprintf("broker %d has damaged ranges that are not listed: %d", r.Broker, n))
		}
	}
	return append(lost, others...)
}
