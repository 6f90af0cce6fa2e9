package broker

import (
	"errors"
	"path/filepath"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/controller"
	"github.com/quorate/quorate/core/cluster/grayfailure"
	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/storage/disk"
)

// buildVitals creates the monitor. Call it before any other component subscribes to the images.
func (b *Broker) buildVitals() {
	node := grayfailure.Node{
		Address: b.clusterAddress, Image: b.images.Current, Controller: b.roster.Leader,
		Voters: func() (ids []int32) {
			for _, m := range b.voters() {
				ids = append(ids, m.BrokerID)
			}
			return ids
		},
		Answered:    func() time.Time { return b.registration.Load().Answered() },
		SidelinedAt: func() uint64 { return b.registration.Load().SidelinedAt() },
		Stopped: func() bool {
			_, stopped := b.images.Stopped()
			return stopped
		},
		Leaders: func() grayfailure.Leaders { return b.replicas },
		Probe:   b.probeDisk,
		Space:   b.diskSpace,
		Work: func() uint64 {
			rounds, _ := b.replicas.CommitProgress()
			return rounds + b.images.Current().Index
		},
	}
	if b.cfg.ClusterBind != "" {
		node.Peers = b.pool
	}
	b.vitals = grayfailure.New(b.cfg.Vitals, node, b.log)
	b.images.OnImage("vitals", b.vitals.BeforeImage)
	b.registry.MustRegister(b.vitals)
}

func (b *Broker) probeDisk() error {
	path := filepath.Join(b.cfg.DataDir, "probe"+disk.TmpSuffix)
	return errors.Join(disk.WriteFile(b.cfg.fileSystem(), path, []byte{0}, true), disk.RemoveIfThere(b.cfg.fileSystem(), path))
}

// watchJobs shows the components' progress to the monitor. Call it after all have subscribed to the images.
func (b *Broker) watchJobs() {
	b.images.OnImage("vitals", b.vitals.AfterImage)
	interbroker.Handle(b.calls, grayfailure.ExchangeCall, b.vitals.Answer)
	b.vitals.Watch(grayfailure.JobCommitLog, func() time.Duration {
		_, oldest := b.replicas.CommitProgress()
		return oldest
	})
	b.vitals.Watch(grayfailure.JobConsensus, func() time.Duration { return b.consensus.Health().SyncAge })
	b.vitals.Watch(grayfailure.JobController, b.controller.OldestStep)
	b.vitals.Watch(grayfailure.JobGroups, b.groups.OldestStep)
	b.vitals.Watch(grayfailure.JobTransactions, b.txns.OldestStep)
}

// oversight lets the controller act on the monitor's verdicts.
func (b *Broker) oversight() *controller.Oversight {
	o := &controller.Oversight{Verdict: b.vitals.Verdict, Voters: b.voters, Seat: b.consensus, Probation: b.cfg.Vitals.StallTimeout}
	if log := b.consensus.Chain; log != nil {
		o.Seat, o.Restart = log.Seat(), log.Seat().Restart
	}
	return o
}

func (b *Broker) voters() (voters []consensus.Member) {
	for _, m := range b.roster.Members().Members {
		if m.Role == consensus.Voter {
			voters = append(voters, m)
		}
	}
	return voters
}

// clusterAddress returns the address at which a broker is first dialled, or "".
func (b *Broker) clusterAddress(id int32) string {
	if addresses := b.addressBook().Resolve(id); len(addresses) > 0 {
		return addresses[0]
	}
	return ""
}
