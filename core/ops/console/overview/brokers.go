package overview

import (
	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/ops/console/frame"
	"github.com/quorate/quorate/core/ops/timeseries"
)

// broker is a row of the table of brokers.
type broker struct {
	adminclient.Broker
	Controller bool
	State      frame.BrokerState
	Disk       adminclient.Disk // zero if it did not answer
	Rate       *timeseries.Rate // nil if it did not answer
}

// Used returns how full the broker's disk is, in percent.
func (b broker) Used() int64 {
	if b.Disk.Total <= 0 {
		return 0
	}
	return int64(100 * (1 - float64(b.Disk.Free)/float64(b.Disk.Total)))
}

func brokerRows(brokers []adminclient.Broker, controller int32, layout adminclient.Layout, storage adminclient.Storage, traffic timeseries.Throughput) []broker {
	replicas, leads := map[int32]int{}, map[int32]int{}
	for _, t := range layout.Topics {
		for _, p := range t.Partitions {
			leads[p.Leader]++
			for _, id := range p.Replicas {
				replicas[id]++
			}
		}
	}
	rows := make([]broker, len(brokers))
	for i, b := range brokers {
		b.Replicas, b.Leads = replicas[b.ID], leads[b.ID]
		rows[i] = broker{Broker: b, Controller: b.ID == controller, Disk: storage.Disks[b.ID]}
		if rate, ok := traffic.Brokers[b.ID]; ok {
			rows[i].Rate = &rate
		}
	}
	return rows
}

func brokerTable(r *frame.Request, rows []broker, whole bool) frame.Table[broker] {
	columns := []frame.Column[broker]{
		{Title: "Broker", Key: "id", Compare: frame.By(func(b broker) int32 { return b.ID })},
		{Title: "State"},
		{Title: "Address", Class: "wide"},
		{Title: "Leads", Key: "leads", Numeric: true, Compare: frame.By(func(b broker) int { return b.Leads })},
		{Title: "Replicas", Key: "replicas", Numeric: true, Class: "wide", Compare: frame.By(func(b broker) int { return b.Replicas })},
	}
	if whole {
		columns = append(columns, []frame.Column[broker]{
			{Title: "Produced", Numeric: true, Class: "wide"},
			{Title: "Consumed", Numeric: true, Class: "wide"},
			{Title: "Stored", Key: "stored", Numeric: true, Class: "wide", Compare: frame.By(func(b broker) int64 { return b.Disk.Logs })},
			{Title: "Disk", Key: "disk", Numeric: true, Compare: frame.By(broker.Used)},
		}...)
	}
	return frame.NewTable(r, rows, frame.TableSpec[broker]{Noun: "broker", Sort: "id", Columns: columns})
}
