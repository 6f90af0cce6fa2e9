package demo

import (
	"fmt"
	"slices"
	"strings"

	"charm.land/lipgloss/v2"

	"github.com/quorate/quorate/cmd/lab/verifiableload"
)

var (
	title = lipgloss.NewStyle().Bold(true)
	faint = lipgloss.NewStyle().Faint(true)
	alarm = lipgloss.NewStyle().Bold(true).Foreground(lipgloss.Red)
)

// latency formats the 99th percentile, also in round trips if the nodes are apart.
func (s state) latency() string {
	text := fmt.Sprintf("p99 %.1f ms", float64(s.p99.Microseconds())/1e3)
	if s.rtt > 0 {
		text += fmt.Sprintf(" (%.1f round trips)", s.p99.Seconds()/s.rtt.Seconds())
	}
	return text
}

// summary formats a state as one line.
func summary(s state) string {
	var behind []string
	for p, part := range s.partitions {
		if len(part.inSync) < nodes {
			behind = append(behind, fmt.Sprint(p))
		}
	}
	text := fmt.Sprintf("%s: %.0f records/s, %s", s.backend, s.perSecond, s.latency())
	if behind != nil {
		text += ", replicas missing in partitions " + strings.Join(behind, " ")
	}
	return text
}

// render formats a state for the screen.
func render(s state) string {
	var b strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	line("%s  three nodes on %s", title.Render("Quorate"), s.backend)
	line("%s", s.progress)
	kept := "none lost"
	if s.faults != (verifiableload.Faults{}) {
		kept = alarm.Render(fmt.Sprintf("%d lost, %d duplicated", s.faults.Lost, s.faults.Doubled))
	}
	line("%.0f records/s   %s   %d acknowledged, %s", s.perSecond, s.latency(), s.total, kept)
	if at := slices.IndexFunc(s.nodes, func(n nodeState) bool { return n.condition == up }); at >= 0 {
		line("Console: %s", s.nodes[at].console)
	}
	line("")
	line("%s", faint.Render(fmt.Sprintf("%-6s%-10s%-8s%-24s%s", "node", "state", "leads", "metadata log", "clients")))
	for _, n := range s.nodes {
		condition := fmt.Sprintf("%-10s", n.condition)
		if n.condition != up {
			condition = alarm.Render(condition)
		}
		role := "no answer"
		if n.role != "" {
			role = fmt.Sprintf("%s, term %d", strings.TrimSuffix(n.role, "-ready"), n.term)
		}
		line("%-6d%s%-8d%-24s%s", n.id, condition, s.leads(n.id), role, n.clients)
	}
	line("")
	mechanism := func(text string) string { // a column that appears with the first backend
		if !s.onBackend {
			return ""
		}
		return fmt.Sprintf("%-26s  ", text)
	}
	line("%s", faint.Render(fmt.Sprintf("%-12s%-8s%s%s", "partition", "leader", mechanism("replicated by"), "in sync")))
	for p, part := range s.partitions {
		leader := fmt.Sprintf("%-8d", part.leader)
		if part.leader < 0 {
			leader = alarm.Render(fmt.Sprintf("%-8s", "none"))
		}
		line("%-12s%s%s%s", fmt.Sprintf("%s-%d", topic, p), leader, mechanism(part.mechanism), replicas(part, s.nodes))
	}
	if s.partitions == nil {
		line("%s", alarm.Render("no node answers"))
	}
	return b.String()
}

// replicas lists the nodes of a partition; lagging ones are shown in brackets.
func replicas(p partitionState, nodes []nodeState) string {
	var out []string
	for _, n := range nodes {
		id := fmt.Sprint(n.id)
		if !slices.Contains(p.inSync, int32(n.id)) {
			id = alarm.Render("(" + id + ")")
		}
		out = append(out, id)
	}
	return strings.Join(out, " ")
}
