package health

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/protocol/adminrpc"
)

// objectStore requires all brokers to have the same working store, or none.
func objectStore(f Facts) (problems []string) {
	wanted := slices.ContainsFunc(f.Storage, func(r adminrpc.Report) bool { return r.Tiering.Store != nil || r.Tiering.Partitions > 0 })
	var first *adminrpc.Report // that has marks
	var withheld, hazard string
	for _, r := range f.Storage {
		switch s := r.Tiering.Store; {
		case s == nil && wanted && r.Error == "":
			problems = append(problems, fmt.Sprintf("broker %d has no object store: set tiering/url in its config file", r.Broker))
		case s == nil:
		case s.Error != "":
			problems = append(problems, fmt.Sprintf("broker %d cannot use the object store: %s", r.Broker, s.Error))
		case len(s.Marks) == 0:
		case first == nil:
			first = &r
		case !slices.ContainsFunc(s.Marks, func(mark string) bool { return slices.Contains(first.Tiering.Store.Marks, mark) }):
			problems = append(problems, fmt.Sprintf("brokers %d and %d do not see the same objects: tiering/url must name one bucket and prefix, or one shared directory", first.Broker, r.Broker))
		}
		if s := r.Tiering.Store; s != nil {
			hazard = max(hazard, s.Hazard)
		}
		withheld = max(withheld, r.Tiering.Withheld)
	}
	if hazard != "" {
		problems = append(problems, hazard+"; until then, topics with a longer retention stay on the disks")
	}
	if withheld != "" {
		problems = append(problems, "expired objects from before a restore, a move or a copy are kept; deleting them takes their records from every other copy of this cluster, "+
			"so only if those are permanently gone, run: quorate broker config set remote.log.delete.inherited="+withheld)
	}
	return problems
}

// tieredUploads names the partitions whose records pile up on the brokers' disks.
func tieredUploads(f Facts) (problems []string) {
	for _, r := range f.Storage {
		for _, p := range r.Tiering.Worst {
			problem := fmt.Sprintf("%s-%d: %s on broker %d, %s in the store", p.Topic, p.Partition, humanize.Bytes(p.LocalBytes), r.Broker, humanize.Bytes(p.RemoteBytes))
			if p.Lag() > 0 {
				problem += fmt.Sprintf("; the upload of %s is %v late", humanize.Bytes(p.LagBytes), p.Lag())
			}
			if p.Error != "" {
				problem += ": " + p.Error
			}
			problems = append(problems, problem)
		}
		if n := r.Tiering.Troubled - len(r.Tiering.Worst); n > 0 {
			problems = append(problems, fmt.Sprintf("broker %d has late or failing partitions that are not listed: %d", r.Broker, n))
		}
	}
	return problems
}
