package status

import (
	"context"
	"maps"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/core/adminclient/diagnosis"
	"github.com/quorate/quorate/core/cluster/grayfailure"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/clustertime"
	"github.com/quorate/quorate/core/replication/loglet"
)

// Vitals tells operators what this broker sees of its links, its disks and its plugins. It implements api.Vitals.
type Vitals struct {
	Cluster  func() string // as in diagnosis.View
	Status   func() grayfailure.Status
	Image    func() *metadata.Image
	Backends *Backends
	// MissingVote is as in diagnosis.View.
	MissingVote func() string
	// HeartbeatAges is that of the controller.
	HeartbeatAges func() map[int32]time.Duration
	Clock         *clustertime.Cluster
	// FileEdits is as in diagnosis.View. It may be nil.
	FileEdits func() *diagnosis.FileEdits
	// Started is when the broker started.
	Started time.Time
	// CommitDir is the directory of the commit log.
	CommitDir string
}

// View implements api.Vitals. It asks no other broker, and waits for no disk.
func (v Vitals) View(ctx context.Context) diagnosis.View {
	ages := map[int32]time.Duration{}
	maps.Copy(ages, v.HeartbeatAges()) // before the image, so that Index covers the senders' registrations
	s, img, plugins := v.Status(), v.Image(), v.Backends.survey(ctx)
	view := diagnosis.View{
		Broker: s.Broker, Index: img.Index, Leads: plugins.leads, HeartbeatAges: ages, Lost: s.Lost, Sidelined: map[int32]string{},
		Cluster: v.Cluster(), Backends: plugins.backends, MissingVote: v.MissingVote(),
		Clock: v.Clock.Own(), LacksTime: !v.Clock.Known(),
		Uptime:        time.Since(v.Started),
		Logs:          v.Backends.Log.Logs(),
		RefusedReload: v.Backends.Log.refusedReloads()[s.Broker],
	}
	if v.FileEdits != nil {
		view.FileEdits = v.FileEdits()
	}
	if !view.LacksTime {
		view.Time = v.Clock.Now()
	}
	for b := range img.Brokers() {
		if b.Sidelined != "" {
			view.Sidelined[b.ID] = b.Sidelined
		}
	}
	for _, l := range s.Links {
		// A link that is waiting is evidence for nothing yet, and late answers say little while this process lacks CPU.
		if l.State != grayfailure.Waiting && (l.State != grayfailure.Lossy || !s.Starved) {
			view.Links = append(view.Links, linkOf(l))
		}
	}
	for _, j := range s.Jobs {
		if j.Stalled {
			view.Stalls = append(view.Stalls, v.stallOf(j))
		}
	}
	view.Stalls = append(view.Stalls, plugins.stalls...)
	return view
}

func (v Vitals) stallOf(j grayfailure.Job) diagnosis.Stall {
	s := diagnosis.Stall{Job: "the job " + strconv.Quote(j.Name), Millis: j.Behind.Milliseconds()}
	switch j.Name {
	case grayfailure.JobCommitLog:
		s.Job, s.Dir = "the commit log", v.CommitDir
	case grayfailure.JobConsensus:
		s.Job, s.Dir = "the plugin for metadata", v.Backends.Dir
	}
	if backend, ok := strings.CutSuffix(j.Name, loglet.SyncJob); ok {
		s.Job, s.Dir = "the plugin for topics on "+backend, v.Backends.Dir
	}
	return s
}

func linkOf(l grayfailure.Link) diagnosis.Link {
	out := diagnosis.Link{Peer: l.Peer, Address: l.Address, State: diagnosis.Up, Heard: l.Heard}
	switch {
	case l.State == grayfailure.Refused:
		out.State = diagnosis.Refused
	case l.State == grayfailure.Lossy:
		out.State = diagnosis.Lossy
	case l.State.Down():
		out.State, out.Error = diagnosis.Silent, telling(l.Error)
	}
	if l.State.Down() {
		out.FailingFor, out.HangsUp = l.For, l.HangsUp
	}
	return out
}

var peerUnreachable = prometheus.NewDesc("quorate_peer_unreachable",
	"1 for each port of another node that this one cannot reach; no series otherwise.", []string{"peer", "port", "address"}, nil)

// Describe implements prometheus.Collector.
func (Vitals) Describe(out chan<- *prometheus.Desc) { out <- peerUnreachable }

// Collect implements prometheus.Collector.
func (v Vitals) Collect(out chan<- prometheus.Metric) {
	view, series := v.View(context.Background()), map[[3]string]bool{}
	add := func(port diagnosis.Port, links []diagnosis.Link) {
		for _, l := range links {
			if l.State != diagnosis.Up {
				series[[3]string{strconv.Itoa(int(l.Peer)), string(port), l.Address}] = true
			}
		}
	}
	add(diagnosis.ClusterPort, view.Links)
	for _, b := range view.Backends {
		add(b.Port, b.Links)
	}
	for labels := range series {
		out <- prometheus.MustNewConstMetric(peerUnreachable, prometheus.GaugeValue, 1, labels[:]...)
	}
}
