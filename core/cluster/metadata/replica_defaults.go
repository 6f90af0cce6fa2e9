package metadata

import (
	"cmp"
	"strconv"

	"github.com/quorate/quorate/core/cluster/settings"
)

// UsualReplicas is the number of replicas that topics get by default, if the cluster has that many brokers.
const UsualReplicas = 3

// MinISR is a value of min.insync.replicas. The zero value means that nothing sets it.
type MinISR int

// For returns the minimum for a partition with this many replicas. A value that is set may exceed their number.
func (m MinISR) For(replicas int) int {
	switch {
	case m > 0:
		return int(m)
	case replicas >= UsualReplicas:
		return 2
	}
	return 1
}

// SettledReplicas counts the replicas that the partition had before its current reassignment. The minimum ISR follows
// this number, so that writes do not wait for replicas that are still being copied.
func (p *Partition) SettledReplicas() int { return len(p.Replicas) - len(p.Adding) }

// Factor returns the value of a setting that holds a replication factor, or 0 if the cluster's size decides.
func (c BrokerConfig) Factor(setting string) int {
	if _, source := c.Value(setting); source == SourceDefault {
		return 0
	}
	return int(c.Int64(setting))
}

// Sizing derives the defaults that follow a cluster's size.
type Sizing struct {
	Image  *Image
	Config BrokerConfig
	// Members lists the brokers that have a replica of the metadata log. They count before they have registered, because
	// the founders of a cluster register one by one.
	Members []int32
}

// Factor returns the number of replicas that a setting gives to a new topic. A broker that is down counts, so that an
// outage does not leave topics with fewer copies. A drained broker does not.
func (s Sizing) Factor(setting string) int {
	return cmp.Or(s.Config.Factor(setting), max(1, min(UsualReplicas, s.brokers())))
}

func (s Sizing) brokers() int {
	takesReplicas := map[int32]bool{}
	for _, id := range s.Members {
		takesReplicas[id] = true
	}
	for b := range s.Image.Brokers() {
		takesReplicas[b.ID] = true
	}
	for id := range takesReplicas {
		if s.Image.BrokerConfig(id, nil).Cordoned() {
			delete(takesReplicas, id)
		}
	}
	return len(takesReplicas)
}

// Default returns the present default of a broker setting, and whether that follows the cluster's size.
func (s Sizing) Default(setting string) (value string, follows bool) {
	var n int
	switch setting {
	case settings.DefaultFactor, settings.OffsetsFactor, settings.TransactionsFactor:
		n = Sizing{Image: s.Image, Members: s.Members}.Factor(setting)
	case settings.MinISR:
		n = MinISR(0).For(s.Factor(settings.DefaultFactor))
	case settings.TransactionsMinISR:
		n = MinISR(0).For(s.Factor(settings.TransactionsFactor))
	default:
		return "", false
	}
	return strconv.Itoa(n), true
}
