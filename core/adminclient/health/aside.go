package health

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/protocol/adminrpc"
)

// namedAside is how many partitions or logs a problem names.
const namedAside = 3

// nothingAside reports what each broker has set aside. The cluster works, but acknowledged records may be only there.
func nothingAside(f Facts) (problems []string) {
	for _, r := range f.Storage {
		if r.Aside.Entries > r.Aside.NoRecords {
			problems = append(problems, fmt.Sprintf("broker %d has set aside %s of %s: see quorate aside list", r.Broker, humanize.Bytes(r.Aside.Bytes), origins(r.Aside)))
		}
		if r.Error != "" {
			problems = append(problems, fmt.Sprintf("broker %d did not report on its disk: %s", r.Broker, r.Error))
		}
	}
	return problems
}

func origins(s adminrpc.AsideSummary) string {
	var names []string
	for _, e := range s.Largest {
		name := e.Name
		switch {
		case e.Topic != "":
			name = fmt.Sprintf("%s-%d", e.Topic, e.Partition)
		case e.Kind == adminrpc.BackendLog:
			name = "former consensus logs"
		}
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	if len(names) > namedAside || s.Entries > len(s.Largest) {
		return strings.Join(names[:min(len(names), namedAside)], ", ") + " and more"
	}
	return strings.Join(names, ", ")
}
