package groups

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/ops/console/frame"
	"github.com/quorate/quorate/core/ops/timeseries"
)

// listedPartitions is how many partitions of a topic a member's row names.
const listedPartitions = 24

type groupPage struct {
	adminclient.Membership
	Lag        timeseries.GroupLag
	Reported   bool // the coordinator has contributed to Lag
	Charts     []frame.Chart
	Partitions frame.Table[partitionRow]
	Members    frame.Table[memberRow]
	// DeadLetters is nil unless a share group has a topic for them that the person may describe.
	DeadLetters *deadLetters
}

// partitionRow is a partition of one of the group's topics.
type partitionRow struct {
	timeseries.PartitionLag
	Client  string
	Holders int // several only in a share group
	MayRead bool
}

type memberRow struct {
	adminclient.Member
	Topics []assignment
	Count  int // of partitions
}

// assignment is a line of a cell that lists partitions. The line without a topic counts further topics.
type assignment struct {
	Topic      string
	Partitions []int32
	More       int
}

func assignments(set kadm.TopicsSet) (lines []assignment) {
	for i, t := range set.Sorted() {
		if i == listedTopics {
			return append(lines, assignment{More: len(set) - i})
		}
		listed := t.Partitions[:min(len(t.Partitions), listedPartitions)]
		lines = append(lines, assignment{t.Topic, listed, len(t.Partitions) - len(listed)})
	}
	return lines
}

func (s section) show(ctx context.Context, r *frame.Request) error {
	name := r.Name("group")
	membership, err := s.members(ctx, r, name)
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		r.Missing("Members", errors.New("they read a topic that you may not describe"))
	} else if err != nil {
		return err
	}
	p := groupPage{Membership: membership}
	p.Lag, p.Reported = s.lags(ctx, r)[name]
	p.Charts = lagCharts(s.history.LagHistory(r.Identity(), name))
	members := visibleMembers(r, membership.Members)
	p.Partitions, p.Members = partitionTable(r, p.Lag.Topics, members, p.IsShare() || p.Lag.Share), memberTable(r, members)
	if p.IsShare() || p.Lag.Share {
		p.DeadLetters = askDeadLetters(ctx, r, name)
	}

	page := frame.Page{Template: "group", Data: p, Title: name, Crumbs: []frame.Link{{Text: "Groups", URL: "groups"}}, Live: true, Styles: []string{"groups.css"}}
	if membership.Protocol != "classic" && r.May(acl.DescribeConfigs, groupNamed(name)) { // classic members bring their own
		page.Actions = append(page.Actions, frame.Link{Text: "Settings", URL: frame.Path("groups", name, "settings")})
	}
	if r.MayChange(acl.Read, groupNamed(name)) {
		page.Actions = append(page.Actions, frame.Link{Text: "Reset offsets", URL: frame.Path("groups", name, "reset")})
	}
	if r.MayChange(acl.Delete, groupNamed(name)) {
		page.Actions = append(page.Actions, frame.Link{Text: "Delete", URL: frame.Path("groups", name, "delete"), Class: "danger"})
	}
	return r.Render(page)
}

// visibleMembers leaves out the topics that the person may not describe. A classic assignment names them all.
func visibleMembers(r *frame.Request, members []adminclient.Member) (rows []memberRow) {
	for _, m := range members {
		maps.DeleteFunc(m.Assigned, func(topic string, _ map[int32]struct{}) bool { return !r.May(acl.Describe, topicNamed(topic)) })
		row := memberRow{Member: m, Topics: assignments(m.Assigned)}
		m.Assigned.Each(func(string, int32) { row.Count++ })
		rows = append(rows, row)
	}
	return rows
}

func memberTable(r *frame.Request, members []memberRow) frame.Table[memberRow] {
	return frame.NewTable(r, members, frame.TableSpec[memberRow]{Noun: "member", Prefix: "members-", Sort: "client", Columns: []frame.Column[memberRow]{
		{Title: "Client", Key: "client", Compare: frame.By(func(m memberRow) string { return m.ClientID + "\x00" + m.ID })},
		{Title: "Host", Key: "host", Class: "wide", Compare: frame.By(func(m memberRow) string { return m.Host })},
		{Title: "Member id", Class: "wide"},
		{Title: "Assignment"},
		{Title: "Partitions", Key: "partitions", Class: "wide", Numeric: true, Compare: frame.By(func(m memberRow) int { return m.Count })},
	}})
}

// offsetTitle names the offset at which a group continues.
func offsetTitle(share bool) string {
	if share {
		return "Start"
	}
	return "Committed"
}

func partitionTable(r *frame.Request, topics []timeseries.TopicLag, members []memberRow, share bool) frame.Table[partitionRow] {
	var rows []partitionRow
	index := map[adminclient.PartitionID]int{}
	for _, t := range topics {
		for p := range t.Partitions {
			index[adminclient.PartitionID{Topic: p.Topic, Partition: p.Partition}] = len(rows)
			rows = append(rows, partitionRow{PartitionLag: *p, MayRead: r.May(acl.Read, topicNamed(p.Topic))})
		}
	}
	for _, m := range members {
		m.Assigned.Each(func(topic string, partition int32) {
			i, ok := index[adminclient.PartitionID{Topic: topic, Partition: partition}]
			if !ok {
				i, rows = len(rows), append(rows, partitionRow{Topic: topic, Partition: partition, Committed: -1, End: -1})
			}
			rows[i].Client = m.ClientID
			rows[i].Holders++
		})
	}
	byName := func(a, b partitionRow) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	}
	slices.SortFunc(rows, byName)
	return frame.NewTable(r, rows, frame.TableSpec[partitionRow]{
		Noun: "partition", Sort: "topic", Text: func(p partitionRow) string { return p.Topic + " " + p.Client },
		Columns: []frame.Column[partitionRow]{
			{Title: "Topic", Key: "topic", Compare: byName},
			{Title: "Partition", Numeric: true},
			{Title: "Client", Key: "client", Class: "wide", Compare: frame.By(func(p partitionRow) string { return p.Client })},
			{Title: offsetTitle(share), Class: "wide", Numeric: true},
			{Title: "End", Class: "wide", Numeric: true},
			{Title: "Lag", Key: "lag", Numeric: true, Compare: frame.By(func(p partitionRow) int64 { return p.Records })},
			{Title: "Behind by", Key: "age", Numeric: true, Compare: frame.By(func(p partitionRow) time.Duration { return p.Age })},
		},
	})
}

// chartGap is the time without a sample that interrupts a line.
const chartGap = 35 * time.Second

func lagCharts(points []timeseries.LagPoint) []frame.Chart {
	var times []int64
	var records, seconds []float64
	for i, p := range points {
		if i > 0 && p.Time.Sub(points[i-1].Time) > chartGap {
			times, records, seconds = append(times, p.Time.Unix()-1), append(records, math.NaN()), append(seconds, math.NaN())
		}
		times, records, seconds = append(times, p.Time.Unix()), append(records, gapUnless(p.Exact(), p.Records)), append(seconds, gapUnless(p.ExactAge(), int64(p.Age/time.Second)))
	}
	const waiting = "This node has begun to sample the lag. The chart appears within 20 seconds."
	return []frame.Chart{
		{Title: "Lag in records", Unit: frame.Count, Times: times, Series: []frame.Series{{Name: "Lag", Values: records}}, Empty: waiting},
		{Title: "Lag in time", Unit: frame.Seconds, Times: times, Series: []frame.Series{{Name: "Oldest unread record", Values: seconds}}, Empty: waiting},
	}
}

func gapUnless(known bool, value int64) float64 {
	if !known {
		return math.NaN()
	}
	return float64(value)
}
