package consensus

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/adminhttp"
	"github.com/quorate/quorate/cmd/internal/checksum"
	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/adminclient/diagnosis"
	"github.com/quorate/quorate/core/adminclient/switchstatus"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/ops/httpserver"
	"github.com/quorate/quorate/protocol/grouplag"
)

func newStatus(nodes *adminhttp.Nodes) *cobra.Command {
	out := &output.Flag{}
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show the replicas of the metadata log, their plugins, and a switch of backends",
		Long: `Show the replicas of the metadata log and their plugins. Below the table come the observers
and, during a switch of backends, which one is configured, which step runs, which nodes it
waits for, and why it cannot start or was given up. A node that has refused its last reload
is named with the reason.

On a terminal, the table has only the main columns. --wide adds the log's indexes and each
plugin's version, checksum, process id and latencies.

Without --admin, the table also has the members that the brokers in ` + cli.BootstrapVariable + ` know.
JSON and YAML have those only if no other node answers. A node that was not reached is shown
as the leader sees it: in sync, catching up, no answer, silent, or never heard from.`,
		Example: `  quorate consensus status
  quorate consensus status --admin node1:9644,node2:9644,node3:9644 -o json`,
		Args: cli.Arguments(0, 0),
	}
	out.Register(cmd)
	wide := cmd.Flags().Bool("wide", false, "on a terminal, show all columns; piped output always has them")
	backend := cmd.Flags().String("wait-for", "", "wait until the cluster has switched to this `backend`, a name or the path of a plugin, and fail after --timeout")
	cmd.RunE = func(cmd *cobra.Command, _ []string) (err error) {
		switched := *backend == ""
		var refused []string
		if !switched {
			wanted, err := identify(*backend)
			if err != nil {
				return err
			}
			switched, err = nodes.AwaitStatuses(cmd, func(all []httpserver.ConsensusStatus) bool {
				refused = refusedReloads(all)
				return hasSwitched(all, wanted)
			})
			if err != nil {
				return err
			}
		}
		statuses, restSilent, err := nodes.Statuses(cmd, out.Format == "table")
		if err != nil {
			return err
		}
		table := output.Table
		if !*wide && output.OnTerminal(cmd.OutOrStdout()) {
			table = narrowTable
		}
		if err := out.Show(cmd.OutOrStdout(), statuses, func(w io.Writer) error { return printStatus(w, table, statuses, restSilent) }); err != nil || switched {
			return err
		}
		why := cmp.Or(strings.Join(refused, "; "), "every member needs it in consensus/backend, and then SIGHUP")
		return fmt.Errorf("the cluster has not switched to %q within --timeout; %s", *backend, why)
	}
	return cmd
}

// identify returns a backend's name, or the checksum of the plugin at a path. Nodes do not report their paths.
func identify(backend string) (string, error) {
	if !configs.IsPluginPath(backend) {
		return backend, nil
	}
	sum, err := checksum.File(backend)
	if err != nil {
		return "", cli.Usagef("--wait-for: %w; give a copy of the plugin on this machine, or its name", err)
	}
	return sum, nil
}

// hasSwitched reports whether a backend keeps the metadata log, by its own name, that in the config file or its checksum,
// and no switch is open.
func hasSwitched(statuses []httpserver.ConsensusStatus, backend string) bool {
	s := bestInformed(statuses)
	names := []string{s.Backend, s.Name, configs.SectionOf(s.Name)}
	if !configs.IsBuiltIn(s.Name) { // a copy of quorate can be a plugin too
		names = append(names, s.Plugin.SHA256)
	}
	return slices.Contains(names, backend) && !s.Switch.Open() && s.Replica.Leader != 0
}

var statusHeader = []string{
	"node", "replica", "role", "term", "last", "commit", "applied", "lag", "drops", "backend", "sha256", "pid", "restarts", "state", "hop p50", "hop p99", "commit p99", "fsync p99",
}

// statusRows returns a row for each node that answered. If the leader answered, it adds a row for
// each other replica that the leader reports.
func statusRows(statuses []httpserver.ConsensusStatus, restSilent bool) [][]any {
	var rows [][]any
	var commit uint64
	asked := map[uint64]bool{} // by replica
	for _, s := range statuses {
		commit = max(commit, s.Replica.CommitIndex)
		for _, m := range s.Config.Members {
			if m.Broker == s.Node && !s.IsObserver() {
				asked[m.Replica] = true
			}
		}
	}
	for _, s := range statuses {
		rows = append(rows, statusRow(s, commit))
	}
	for _, s := range statuses {
		if s.Replica.Role == "leader-ready" {
			rows = append(rows, peerRows(s, asked, restSilent)...)
			rows = append(rows, observerRows(s, statuses)...)
		}
	}
	return rows
}

func statusRow(s httpserver.ConsensusStatus, commit uint64) []any {
	r := s.Replica
	if s.IsObserver() {
		return observerRow(switchstatus.Observer{Broker: s.Node, Replica: observerReplica(s), Applied: r.AppliedIndex}, commit, "running")
	}
	var drops uint64
	for _, p := range s.Peers {
		drops += p.Dropped
	}
	fromPlugin := func(n uint64) any { return output.If(s.Error == "", n) }
	return []any{
		s.Node, replicaOn(s), r.Role, fromPlugin(r.Term), fromPlugin(r.LastIndex), fromPlugin(r.CommitIndex),
		r.AppliedIndex, output.Number(grouplag.Entries(r.AppliedIndex, commit)), fromPlugin(drops),
		backendCell{s.Backend, s.Version},
		short(s.Plugin.SHA256), output.If(s.Plugin.PID > 0, s.Plugin.PID), s.Plugin.Restarts, pluginState(s.Plugin),
		milliseconds(s.Plugin.HopP50), milliseconds(s.Plugin.HopP99), milliseconds(s.Plugin.CommitP99), milliseconds(s.Plugin.FsyncP99),
	}
}

func pluginState(p httpserver.PluginStatus) string {
	switch {
	case p.CrashLoop:
		return p.State + " (crash loop)"
	case p.KeepsFailing:
		return p.State + " (keeps failing)"
	case p.StoreProblem != "":
		return p.State + " (" + diagnosis.StoreState(p.StoreProblemKind) + ")"
	}
	return p.State
}

// replicaOn returns the id of a node's newest replica. It equals the node id until the node loses a disk.
func replicaOn(s httpserver.ConsensusStatus) any {
	var id uint64
	for _, m := range s.Config.Members {
		if m.Broker == s.Node {
			id = max(id, m.Replica)
		}
	}
	if id == 0 {
		return "-"
	}
	return id
}

// peerRows describes replicas that were not asked, as far as the leader knows.
func peerRows(leader httpserver.ConsensusStatus, asked map[uint64]bool, silent bool) [][]any {
	var rows [][]any
	for _, p := range leader.Peers {
		if asked[p.Replica] {
			continue
		}
		node, role := any("-"), "unknown"
		for _, m := range leader.Config.Members {
			if m.Replica == p.Replica {
				node, role = m.Broker, m.Role
			}
		}
		known := p.Match > 0 // a new leader starts from zero
		last, behind := output.If(known, p.Match), output.If(known, grouplag.Entries(p.Match, leader.Replica.LastIndex))
		state := peerState(p, leader.Replica.CommitIndex, silent)
		rows = append(rows, []any{node, p.Replica, role, "-", last, "-", "-", behind, p.Dropped, "-", "-", "-", "-", state, "-", "-", "-", "-"})
	}
	return rows
}

// maxObserverRows is the largest number of observers that get a row without having been asked.
const maxObserverRows = 7

// observerRows describes the observers that were not asked, as far as the leader knows. In a large cluster only the
// line below the table lists them.
func observerRows(leader httpserver.ConsensusStatus, asked []httpserver.ConsensusStatus) (rows [][]any) {
	if len(leader.Observers) > maxObserverRows {
		return nil
	}
	for _, o := range leader.Observers {
		if slices.ContainsFunc(asked, func(s httpserver.ConsensusStatus) bool { return s.Node == o.Broker }) {
			continue
		}
		state := "following"
		if o.Fenced {
			state = "fenced"
		}
		rows = append(rows, observerRow(o, leader.Replica.CommitIndex, state))
	}
	return rows
}

// observerRow formats an observer. Zero stands for unknown in its fields and in commit.
func observerRow(o switchstatus.Observer, commit uint64, state string) []any {
	replica, applied := output.If(o.Replica > 0, o.Replica), output.If(o.Applied > 0, o.Applied)
	behind := output.If(o.Applied > 0, output.Number(grouplag.Entries(o.Applied, commit)))
	return []any{o.Broker, replica, "observer", "-", "-", "-", applied, behind, "-", "-", "-", "-", "-", state, "-", "-", "-", "-"}
}

// observerReplica returns the id that quorate consensus promote takes for an observer, or 0.
func observerReplica(s httpserver.ConsensusStatus) uint64 {
	for _, o := range s.Observers {
		if o.Broker == s.Node {
			return o.Replica
		}
	}
	return 0
}

// silentAfter is the silence that is worth showing. The leader normally hears from a peer several times a second.
const silentAfter = time.Second

// peerState describes a peer in the same words for every backend; -o json has the backend's own. silent reports that it
// has not answered this command, which the leader may not have noticed yet.
func peerState(p httpserver.PeerProgress, commit uint64, silent bool) string {
	switch silence := time.Duration(p.LastContact * float64(time.Millisecond)); {
	case p.LastContact <= 0 && p.Match == 0:
		return "never heard from"
	case silence > silentAfter:
		return "silent for " + silence.Round(time.Second).String()
	case silent, p.Match < commit && silence > silentAfter/4:
		return "no answer"
	case p.Match < commit:
		return "catching up"
	default:
		return "in sync"
	}
}

// short returns a checksum prefix that is enough to tell builds apart; -o json shows it in full.
func short(sum string) string {
	if sum == "" {
		return "-"
	}
	return sum[:min(len(sum), 12)]
}

// milliseconds formats a duration for the table; 0 means unknown.
func milliseconds(ms float64) string {
	if ms == 0 {
		return "-"
	}
	return strconv.FormatFloat(ms, 'g', 3, 64) + "ms"
}
