// Package resetsummary says what a planned reset of offsets means for its group, in the same words on the command line and
// in the console. adminclient.PlanReset makes the plan.
package resetsummary

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/adminclient/records"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
	"github.com/quorate/quorate/protocol/grouplag"
)

// Effect is what a reset changes for the group's consumers.
type Effect struct {
	Skipped, Repeated records.Tally
	// Fresh counts the partitions in which the group has no offset yet. The tallies leave them out.
	Fresh int64
}

// Count returns the sum of CountEach.
func Count(ctx context.Context, client *kgo.Client, decoder *records.Decoder, plan []adminclient.ResetOffset) (total Effect) {
	for _, e := range CountEach(ctx, client, decoder, plan) {
		total = Effect{total.Skipped.Plus(e.Skipped), total.Repeated.Plus(e.Repeated), total.Fresh + e.Fresh}
	}
	return total
}

// CountEach returns the effect of each row of a plan in records, where the row itself counts offsets.
func CountEach(ctx context.Context, client *kgo.Client, decoder *records.Decoder, plan []adminclient.ResetOffset) []Effect {
	skippedRuns, repeatedRuns := map[adminclient.PartitionID][]grouplag.Run{}, map[adminclient.PartitionID][]grouplag.Run{}
	for _, o := range plan {
		skippedRuns[o.ID()], repeatedRuns[o.ID()] = o.SkippedRuns, o.RepeatedRuns
	}
	skipped := records.CountEach(ctx, client, decoder, skippedRuns)
	repeated := records.CountEach(ctx, client, decoder, repeatedRuns)
	effects := make([]Effect, len(plan))
	for i, o := range plan {
		switch {
		case o.Previous < 0:
			effects[i].Fresh = 1
		case o.Estimated:
			effects[i].Skipped = records.Tally{Records: o.Skipped, AtMost: true}
			effects[i].Repeated = records.Tally{Records: o.Repeated, AtMost: true}
		default:
			effects[i] = Effect{Skipped: skipped[o.ID()], Repeated: repeated[o.ID()]}
		}
	}
	return effects
}

// Words completes the sentence "The group will". plural writes a number with its noun.
func (e Effect) Words(plural func(n int64, noun string) string) string {
	var parts []string
	if e.Skipped.Records > 0 {
		parts = append(parts, "skip "+e.Skipped.Words(plural))
	}
	if e.Repeated.Records > 0 {
		parts = append(parts, "read "+e.Repeated.Words(plural)+" again")
	}
	if e.Fresh > 0 {
		parts = append(parts, "get its first offset in "+plural(e.Fresh, "partition"))
	}
	if parts == nil {
		return "continue with the same records as before"
	}
	return strings.Join(parts, " and ")
}

// Mirroring is what mirrors have to do with a reset.
type Mirroring struct {
	// Warnings names each mirror that would stop copying offsets of the group. A mirror never replaces an offset that
	// was committed here.
	Warnings []string
	// Copied holds the topics in which a mirror may move the group's offsets until the reset.
	Copied map[string]bool
}

// AskMirrors finds the mirrors that copy a group's offsets in the topics of a plan.
func AskMirrors(ctx context.Context, client *kgo.Client, group string, plan []adminclient.ResetOffset) (Mirroring, error) {
	names := map[string]bool{}
	for _, o := range plan {
		names[o.Topic] = true
	}
	layout, err := adminclient.AskLayout(ctx, client, slices.Sorted(maps.Keys(names))...)
	if err != nil {
		return Mirroring{}, err
	}
	bySource := mirroredTopics(layout)
	if len(bySource) == 0 {
		return Mirroring{}, nil
	}
	// The call must go to one broker, and needs the permission to describe the cluster. Without an answer, each warning
	// names its condition.
	leader := layout.Topics[0].Partitions[0].Leader
	known, _ := mirrors.Describe.Do(ctx, client.Broker(int(leader)), mirrors.Query{})
	var warnings []string
	copied := map[string]bool{}
	for _, source := range slices.Sorted(maps.Keys(bySource)) {
		topics := strings.Join(bySource[source], ", ")
		at := slices.IndexFunc(known, func(m mirrors.Status) bool { return m.Source == source })
		switch {
		case at < 0:
			warnings = append(warnings, fmt.Sprintf("if mirror %s copies this group, its offsets in %s will no longer be copied %s", source, topics, afterReset))
		case slices.ContainsFunc(known[at].Groups, func(g mirrors.Group) bool { return g.Name == group && g.State == mirrors.Moved }):
			warnings = append(warnings, fmt.Sprintf("mirror %s already counts this group as moved; after the reset it copies none of these offsets in %s", source, topics))
		case copies(known[at], group):
			warnings = append(warnings, fmt.Sprintf("mirror %s copies this group; its offsets in %s will no longer be copied %s", source, topics, afterReset))
		default:
			continue
		}
		for _, topic := range bySource[source] {
			copied[topic] = true
		}
	}
	return Mirroring{warnings, copied}, nil
}

const afterReset = "after the reset, nor its settings, and it will count as moved; to keep it following, reset it at the source instead"

func copies(m mirrors.Status, group string) bool {
	patterns, err := mirrors.ParsePatterns(m.GroupPatterns)
	return err != nil || patterns.Match(group)
}

// mirroredTopics returns the topics of a layout by their mirror.
func mirroredTopics(layout adminclient.Layout) map[string][]string {
	bySource := map[string][]string{}
	for _, t := range layout.Topics {
		if source := layout.Replication.Topics[*t.Topic].Mirror; source != "" && source != restoreSource {
			bySource[source] = append(bySource[source], *t.Topic)
		}
	}
	return bySource
}

// restoreSource is metadata.RestoreSource, which views may not import. A restore from a backup copies no offsets later.
const restoreSource = "(backup)"
