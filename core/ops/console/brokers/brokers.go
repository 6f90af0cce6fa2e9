// Package brokers is the console's pages about one broker: its state, its partitions and its settings.
package brokers

import (
	"cmp"
	"context"
	"embed"
	"fmt"
	"net/http"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/adminclient/health"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/ops/console/frame"
)

//go:embed templates
var files embed.FS

// Section returns the pages about brokers.
func Section() frame.Section {
	return frame.Section{
		Name: "brokers", Files: files,
		Routes: []frame.Route{
			{Path: "/brokers/{broker}", Handle: describe},
			{Path: "/brokers/{broker}/settings", Handle: listSettings},
		},
	}
}

// lookUp returns the broker that the address names.
func lookUp(ctx context.Context, r *frame.Request) (b adminclient.Broker, controls bool, err error) {
	all, controller, err := adminclient.RegisteredBrokers(ctx, r.Local())
	if err != nil {
		return b, false, err
	}
	at := slices.IndexFunc(all, func(b adminclient.Broker) bool { return strconv.Itoa(int(b.ID)) == r.Name("broker") })
	if at < 0 {
		return b, false, frame.Errorf(http.StatusNotFound, "the cluster has no broker %q", r.Name("broker"))
	}
	return all[at], all[at].ID == controller, nil
}

func page(b adminclient.Broker, template string, data any) frame.Page {
	return frame.Page{
		Template: template, Data: data, Title: fmt.Sprint("Broker ", b.ID), Crumbs: []frame.Link{{Text: "Overview", URL: "./"}},
		Tabs: []frame.Link{
			{Text: "Partitions", URL: frame.Path("brokers", b.ID)},
			{Text: "Settings", URL: frame.Path("brokers", b.ID, "settings"), Needs: acl.DescribeConfigs, On: acl.TheCluster},
		},
	}
}

// replica is a partition that the broker holds.
type replica struct {
	Topic           string
	Partition       int32
	Leader          int32
	Leads, IsInSync bool
	Size            int64 // -1 if it is not known
	// Unconfirmed is set if the metadata calls it in sync although its broker is not known to run.
	Unconfirmed bool
}

type brokerPage struct {
	adminclient.Broker
	State             frame.BrokerState
	Controller, Whole bool // Whole is set if the person may describe the cluster
	Partial           bool // there may be topics that the person may not describe
	OutOfSync         int
	Disk              adminclient.Disk // zero if it is not known
	Table             frame.Table[replica]
}

func describe(ctx context.Context, r *frame.Request) error {
	b, controls, err := lookUp(ctx, r)
	if err != nil {
		return err
	}
	layout, err := adminclient.AskLayout(ctx, r.Local())
	if err != nil {
		return err
	}
	data := brokerPage{Controller: controls, Whole: r.May(acl.Describe, acl.TheCluster)}
	_, data.Partial = layout.Hidden()
	var storage adminclient.Storage
	var report health.Report
	parts := []frame.Part{r.Health(&report)}
	one := []adminclient.Broker{b}
	if r.May(acl.DescribeConfigs, acl.TheCluster) {
		parts = append(parts, frame.Part{What: "Cordons", Ask: func(ctx context.Context) error { return adminclient.ReadCordons(ctx, r.Local(), one) }})
	}
	if data.Whole && !b.Fenced {
		parts = append(parts, frame.Part{What: "Sizes", Ask: func(ctx context.Context) (err error) {
			storage, err = adminclient.AskStorage(ctx, r.Kafka, []int32{b.ID}, nil)
			return err
		}})
	}
	r.Gather(ctx, parts...)
	data.Broker, data.Disk = one[0], storage.Disks[b.ID]
	data.State = r.StateOf(b, report)
	data.Table = frame.NewTable(r, data.count(layout.Topics, storage), frame.TableSpec[replica]{
		Noun: "partition", Sort: "topic", Text: func(x replica) string { return x.Topic },
		Columns: []frame.Column[replica]{
			{Title: "Topic", Key: "topic", Compare: frame.By(func(x replica) string { return x.Topic })},
			{Title: "Partition", Numeric: true},
			{Title: "Role", Key: "role", Compare: func(a, b replica) int { return cmp.Compare(a.Role(), b.Role()) }},
			{Title: "Leader", Numeric: true, Class: "wide"},
			{Title: "Size", Key: "size", Numeric: true, Class: "wide", Compare: frame.By(func(x replica) int64 { return x.Size })},
		},
	})
	p := page(b, "broker", data)
	p.Live = true
	return r.Render(p)
}

// Role says what the broker does for the partition.
func (x replica) Role() string {
	switch {
	case x.Unconfirmed:
		return "not known"
	case x.Leads:
		return "leader"
	case x.Leader < 0:
		return "offline"
	case x.IsInSync:
		return "follower"
	}
	return "out of sync"
}

// count returns the broker's replicas, and adds them to the page's figures.
func (p *brokerPage) count(topics []kmsg.MetadataResponseTopic, storage adminclient.Storage) (held []replica) {
	for _, t := range topics {
		for _, partition := range t.Partitions {
			if !slices.Contains(partition.Replicas, p.ID) {
				continue
			}
			x := replica{
				Topic: *t.Topic, Partition: partition.Partition, Leader: partition.Leader, Size: -1,
				Leads: partition.Leader == p.ID, IsInSync: slices.Contains(partition.ISR, p.ID),
			}
			x.Unconfirmed = p.State.Silent && x.IsInSync && x.Leader >= 0
			if size, ok := storage.Sizes[adminclient.PartitionID{Topic: x.Topic, Partition: x.Partition}]; ok {
				x.Size = size
			}
			held, p.Replicas = append(held, x), p.Replicas+1
			if x.Leads {
				p.Leads++
			} else if !x.IsInSync || x.Leader < 0 {
				p.OutOfSync++
			}
		}
	}
	return held
}
