package api

import (
	"context"
	"net"
	"slices"

	"github.com/quorate/quorate/core/adminclient/diagnosis"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/kafka/server"
)

// Vitals gives operators this broker's own view of its links and disks.
type Vitals interface {
	View(context.Context) diagnosis.View
}

// describeVitals answers also while this broker has lost the cluster, which is when it matters.
func (a *storageAPI) describeVitals(ctx context.Context, _ access, _ struct{}) (diagnosis.View, error) {
	view := diagnosis.View{Broker: a.self.id, Index: a.images.Current().Index}
	if a.vitals != nil {
		view = a.vitals.View(ctx)
	}
	view.Authorization, view.Settings, view.Placement = a.authorization(), a.self.disputes(a.images.Current()), a.placement()
	view.Shared = sharedAddresses(a.images.Current())
	return view, nil
}

// sharedAddresses allows brokers on different machines to have the same loopback address, for local tools.
func sharedAddresses(img *metadata.Image) []diagnosis.Shared {
	var all []diagnosis.Advertised
	for b := range img.Brokers() {
		if b.Fenced { // its successor may have taken the address over
			continue
		}
		for _, l := range b.Listeners {
			a := diagnosis.Advertised{Broker: b.ID, Host: l.Host, Port: l.Port}
			if l.Host == "localhost" || net.ParseIP(l.Host).IsLoopback() {
				a.Machine = b.Cluster.Host
			}
			all = append(all, a)
		}
	}
	return diagnosis.FindShared(all)
}

func (a *storageAPI) placement() diagnosis.Placement {
	img := a.images.Current()
	sizing := a.self.sizing(img)
	p := diagnosis.Placement{Default: sizing.Factor(settings.DefaultFactor)}
	for _, t := range settings.InternalTopics {
		if _, exists := img.Topic(t.Name); !exists {
			p.Internal = append(p.Internal, diagnosis.Factor{Topic: t.Name, Setting: t.FactorSetting, Replicas: sizing.Factor(t.FactorSetting)})
		}
	}
	for b := range img.Brokers() {
		if img.BrokerConfig(b.ID, nil).Cordoned() {
			p.Cordoned = append(p.Cordoned, b.ID)
		}
	}
	slices.Sort(p.Cordoned)
	return p
}

func (a *storageAPI) authorization() diagnosis.Authorization {
	p := a.auth.policy()
	img, authorizer := a.images.Current(), settings.OfCluster(settings.Authorizer)
	inFile, _ := authorizer.In(img.File(a.self.id))
	return diagnosis.Authorization{
		ACLsTurnedOff:  !p.Enabled && inFile == "true" && slices.ContainsFunc(img.Proposals(authorizer), metadata.Proposal.IsSetAtRunTime),
		Anonymous:      a.admitsAnonymous,
		LoginsBypassed: p.Enabled && a.admitsAnonymous && a.hasLogins && slices.Contains(p.SuperUsers, server.Anonymous),
	}
}
