package health

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/core/adminclient/logletstatus"
	"github.com/quorate/quorate/protocol/adminrpc"
)

// stoppedTopicsShown bounds the topics that a problem names.
const stoppedTopicsShown = 10

// logsAgree names each log that is stopped, with the earliest difference that any broker knows of.
func logsAgree(f Facts) (problems []string) {
	var all []adminrpc.StoppedLog
	for _, r := range f.Storage {
		all = append(all, r.Stopped...)
	}
	slices.SortFunc(all, func(a, b adminrpc.StoppedLog) int {
		return cmp.Or(cmp.Compare(a.Loglet, b.Loglet), cmp.Compare(a.Index, b.Index), cmp.Compare(a.Broker, b.Broker))
	})
	for _, s := range slices.CompactFunc(all, func(a, b adminrpc.StoppedLog) bool { return a.Loglet == b.Loglet }) {
		log := "the metadata log"
		if s.Loglet != 0 {
			log = fmt.Sprintf("loglet %d%s", s.Loglet, topicsOn(f.Replication, s.Loglet))
		}
		problems = append(problems, fmt.Sprintf("%s is stopped: the replicas of backend %s differ at index %d. Broker %d reports: %s. See docs/operations/repair.md",
			log, s.Backend, s.Index, s.Broker, s.Reason))
	}
	return problems
}

// topicsOn lists the topics of a loglet in parentheses, as far as the client may describe them.
func topicsOn(r logletstatus.Report, loglet uint64) string {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(r.Topics)), func(name string) bool {
		return !slices.ContainsFunc(r.Topics[name].Shares, func(s logletstatus.Share) bool { return s.Loglet == loglet })
	})
	if more := len(names) - stoppedTopicsShown; more > 0 {
		names = append(names[:stoppedTopicsShown], fmt.Sprintf("and %d more", more))
	}
	if len(names) == 0 {
		return ""
	}
	return " (" + strings.Join(names, ", ") + ")"
}
