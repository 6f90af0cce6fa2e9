package consensus

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/adminclient/diagnosis"
	"github.com/quorate/quorate/core/adminclient/switchstatus"
	"github.com/quorate/quorate/core/cluster/commithealth"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/ops/httpserver"
)

// printStatus writes the table of replicas. Below it come the backends that run beside the current one, the observers
// and the state of a switch, each only if there is something to say.
func printStatus(w io.Writer, table tableFunc, statuses []httpserver.ConsensusStatus, restSilent bool) error {
	if err := table(w, statusHeader, statusRows(statuses, restSilent)); err != nil {
		return err
	}
	if rows := besideRows(statuses); len(rows) > 0 {
		fmt.Fprintln(w)
		if err := table(w, besideHeader, rows); err != nil {
			return err
		}
	}
	for i, line := range notes(statuses) {
		if i == 0 {
			fmt.Fprintln(w)
		}
		if err := output.Line(w, "%s", line); err != nil {
			return err
		}
	}
	return nil
}

var besideHeader = []string{"node", "also runs", "as", "generation", "role", "pid", "restarts", "state"}

// besideRows lists the next and previous backends of each node.
func besideRows(statuses []httpserver.ConsensusStatus) (rows [][]any) {
	for _, s := range statuses {
		for _, b := range s.Backends {
			if b.Use != httpserver.CurrentBackend {
				rows = append(rows, []any{s.Node, humanize.Backend(b.Name, b.Plugin.Name), b.Use, b.Generation, b.Role, output.If(b.Plugin.PID > 0, b.Plugin.PID), b.Plugin.Restarts, pluginState(b.Plugin)})
			}
		}
	}
	return rows
}

func bestInformed(statuses []httpserver.ConsensusStatus) httpserver.ConsensusStatus {
	return slices.MaxFunc(statuses, func(a, b httpserver.ConsensusStatus) int {
		return cmp.Or(cmp.Compare(a.Generation, b.Generation), cmp.Compare(authority(a), authority(b)),
			cmp.Compare(a.Replica.AppliedIndex, b.Replica.AppliedIndex))
	})
}

// troubles says what keeps each node's plugin from working, and then what to do. Advice that several nodes share stands once.
func troubles(statuses []httpserver.ConsensusStatus) (lines []string) {
	var advice []string
	var logs commithealth.Logs
	for _, s := range statuses {
		logs.Add(s.Logs)
		text, todo := troubleOf(s.Plugin)
		if text == "" {
			continue
		}
		lines = append(lines, fmt.Sprintf("node %d %s", s.Node, text))
		if todo = "what to do: " + todo; !slices.Contains(advice, todo) {
			advice = append(advice, todo)
		}
	}
	hasLeader := slices.ContainsFunc(statuses, func(s httpserver.ConsensusStatus) bool { return s.Replica.Leader != 0 })
	switch {
	case len(lines) > 0: // the plugins explain it
	case logs.Metadata == commithealth.NoCommits:
		advice = []string{"what to do: " + humanize.NoCommitsAdvice}
	case !hasLeader || logs.Metadata == commithealth.NoLeader:
		lines = []string{"no leader is known; if a majority of the voters is permanently lost, or runs but elects none, see " + humanize.LostBackendPage}
		logs.Metadata = "" // that line says it
	}
	return slices.Concat(lines, failingLogs(logs), advice)
}

// failingLogs names the logs that commit nothing.
func failingLogs(logs commithealth.Logs) (lines []string) {
	if problem := logs.Metadata.Problem(); problem != "" {
		lines = append(lines, "the metadata log "+problem)
	}
	for _, id := range slices.Sorted(maps.Keys(logs.Loglets)) {
		if problem := logs.Loglets[id].Problem(); problem != "" {
			lines = append(lines, fmt.Sprintf("loglet %d %s", id, problem))
		}
	}
	return lines
}

// troubleOf returns what is wrong with a node's plugin, or nothing.
func troubleOf(p httpserver.PluginStatus) (text, advice string) {
	restarting := p.State == "backoff" || (p.State == "starting" && p.LastExit != "")
	switch {
	case p.StoreProblemKind == consensus.StoreLost:
		return "finds that its store has lost entries: " + p.StoreProblem, diagnosis.StoreAdvice(p.StoreProblemKind)
	case p.StoreProblem != "":
		return "cannot use its store: " + p.StoreProblem, diagnosis.StoreAdvice(p.StoreProblemKind)
	case p.KeepsFailing:
		return "has a plugin that keeps failing: " + p.LastExit, diagnosis.PluginAdvice(true)
	case restarting:
		return "is restarting its plugin: " + p.LastExit, diagnosis.PluginAdvice(false)
	}
	return "", ""
}

// notes gives the troubles of the plugins, and describes the cluster as the best informed node sees it.
func notes(statuses []httpserver.ConsensusStatus) []string {
	lines := troubles(statuses)
	best := bestInformed(statuses)
	if best.IsObserver() && len(best.Config.Members) > 0 {
		lines = append(lines, describeMembers(best))
	}
	if len(best.Observers) > 0 {
		lines = append(lines, switchstatus.DescribeObservers(best.Observers))
	}
	for _, o := range best.Observers {
		if slices.ContainsFunc(best.Config.Members, func(m httpserver.Member) bool { return m.Broker == o.Broker }) {
			lines = append(lines, humanize.DescribeLostVoter(o.Broker))
		}
	}
	return slices.Concat(lines, best.Switch.Lines(), refusedReloads(statuses))
}

// refusedReloads prefers a node's own word, because the others learn of it with their heartbeats.
func refusedReloads(statuses []httpserver.ConsensusStatus) []string {
	refused := switchstatus.RefusedReloads{}
	maps.Copy(refused, bestInformed(statuses).RefusedReloads)
	for _, s := range statuses {
		refused[s.Node] = s.RefusedReloads[s.Node]
	}
	return refused.Lines()
}

// authority ranks the nodes: the leader runs a switch, and the others learn of it with their heartbeats.
func authority(s httpserver.ConsensusStatus) int {
	switch {
	case s.Replica.Role == "leader-ready":
		return 2
	case s.IsObserver():
		return 0
	default:
		return 1
	}
}

// describeMembers says where the replicas are, for a table that has only observers.
func describeMembers(s httpserver.ConsensusStatus) string {
	var brokers []int32
	leader := "no leader is known"
	for _, m := range s.Config.Members {
		brokers = append(brokers, m.Broker)
		if m.Replica == s.Replica.Leader {
			leader = fmt.Sprintf("node %d leads", m.Broker)
		}
	}
	return fmt.Sprintf("members: %s; %s", switchstatus.Nodes(brokers), leader)
}
