package restoreplan

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/controller"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/replication/partitiondirs"
)

// Input is what a plan depends on. Equal inputs yield equal plans.
type Input struct {
	File    *metadata.Image
	Surveys []Survey // sorted by node
	// Keep lists the names or ids of topics that keep their present state, whatever the file says.
	Keep []string
	// Rollback is the removed access that comes back.
	Rollback acl.Rollback
	// History lists the nodes that the operator has chosen. Where there are two histories, that of the first listed node which
	// has one of them is kept.
	History []int32
	// Partial is set for a dry run that lacks the surveys of some nodes.
	Partial bool
}

// Plan is the outcome of a restore.
type Plan struct {
	// Image is the restored metadata, and Snapshot its encoding.
	Image    *metadata.Image
	Snapshot []byte
	// Present is the metadata that is replaced, or nil if no node can read its log or its copy.
	Present *metadata.Image
	// Members are the replicas of the new metadata log, and Backend runs it. The other nodes are observers.
	Members []consensus.Member
	Backend string
	// Configured reports that Backend is the one that the members' config files name and define.
	Configured bool

	former  string // the backend that the cluster ran last
	in      Input
	history history
	brokers map[int32]metadata.Broker
	copies  map[partitionID][]nodeCopy
	used    map[location]bool // the copies that become replicas
	notes   notes

	// split reports that a partition loses records of a history that is set aside.
	split     bool
	unclean   []partitionID // their replicas may have acknowledged records that the leader lacks
	diverged  []Divergence
	overtaken []Divergence
	doubts    []DoubtfulDeletion
	expiries  []Expiry
	deletions map[int32][]partitiondirs.Deletion // by node

	ownPartitions map[metadata.UUID]int // by topic: one more than the highest partition that a node had in use

	birth int64 // the Birth of the partitions that are restored empty

	substitutes int // rotates the brokers that replace those that no longer exist
}

// notes name the partitions that need the operator's attention.
type notes struct{ moved, empty, offline, behind, onBackend []string }

// NewPlan merges the file with the nodes' disks.
func NewPlan(in Input) (*Plan, error) {
	kept, err := chooseHistory(in.Surveys, in.History)
	if err != nil {
		return nil, err
	}
	present := kept.image
	p := &Plan{Present: present, in: in, history: kept, brokers: brokersOf(in.File, present), copies: copiesIn(in.Surveys, kept), used: map[location]bool{}}
	p.ownPartitions = map[metadata.UUID]int{}
	p.deletions = map[int32][]partitiondirs.Deletion{}
	for _, s := range in.Surveys {
		p.admit(s)
		for _, c := range s.Copies {
			if c.Own {
				p.ownPartitions[c.TopicID] = max(p.ownPartitions[c.TopicID], int(c.Partition)+1)
			}
		}
	}
	if err := p.chooseMembers(); err != nil {
		return nil, err
	}
	p.split = p.isSplit() // first, because it decides which internal topics there are
	topics, err := p.topics()
	if err != nil {
		return nil, err
	}
	p.birth = max(in.File.NextBrokerEpoch+1, p.present().NextBrokerEpoch+1, p.now().UnixMicro())
	records := p.clusterRecords()
	for _, t := range topics {
		ofTopic, err := p.topicRecords(t)
		if err != nil {
			return nil, err
		}
		records = append(records, ofTopic...)
	}
	if err := p.build(topics, slices.Concat(records, p.tierRecords(topics), p.mirrorRecords(records), otherRecords(in.File), p.settingRecords())); err != nil {
		return nil, err
	}
	return p, nil
}

// Deletions lists the copies on a node that may lead, and still have deleted records.
func (p *Plan) Deletions(node int32) []partitiondirs.Deletion { return p.deletions[node] }

// present is like Present, but never nil.
func (p *Plan) present() *metadata.Image { return cmp.Or(p.Present, metadata.Empty()) }

func (p *Plan) access() Access {
	a := Access{File: p.in.File, Present: p.Present, Rollback: p.in.Rollback}
	if len(p.in.Surveys) > 0 {
		a.Config = p.in.Surveys[0].Defaults
	}
	return a
}

func (p *Plan) takesPart(node int32) bool {
	return slices.ContainsFunc(p.in.Surveys, func(s Survey) bool { return s.Node == node })
}

// admit registers a node as a broker, with its current disk and address.
func (p *Plan) admit(s Survey) {
	b := p.brokers[s.Node]
	b.ID, b.Replica = s.Node, cmp.Or(s.Replica, b.Replica, p.unusedReplica(s.Node))
	if host, port, err := net.SplitHostPort(s.Address); err == nil {
		if number, err := strconv.ParseUint(port, 10, 16); err == nil {
			b.Cluster = metadata.Endpoint{Name: controller.ClusterListener, Host: host, Port: int32(number), Security: cmp.Or(b.Cluster.Security, "PLAINTEXT")}
		}
	}
	p.brokers[s.Node] = b
}

// unusedReplica returns a replica id for a node that has none: its own id if no other node has that.
func (p *Plan) unusedReplica(node int32) uint64 {
	taken := map[uint64]bool{0: true}
	for _, s := range p.in.Surveys {
		taken[s.Replica] = true
	}
	for _, b := range p.brokers {
		taken[b.Replica] = true
	}
	id := uint64(node)
	for taken[id] {
		id++
	}
	return id
}

// clusterRecords returns the records of the brokers, which are all fenced, and of the counters, which never decrease.
func (p *Plan) clusterRecords() []metadata.Record {
	file, present := p.in.File, p.present()
	// A restore migrates old metadata, and never lowers the level. It leaves a further rise to the brokers.
	level := max(file.FeatureLevel, present.FeatureLevel, metadata.LowestServedLevel)
	records := []metadata.Record{metadata.ClusterRecord{ID: file.ClusterID}, metadata.FeatureLevelRecord{Level: level}}
	if next := max(file.NextProducerID, present.NextProducerID); next > 0 {
		records = append(records, metadata.ProducerIDsRecord{BrokerID: -1, BrokerEpoch: -1, NextProducerID: next})
	}
	records = append(records, metadata.ReplicaIDRecord{Next: max(file.NextReplicaID, present.NextReplicaID)})
	if next := max(file.NextLoglet(), present.NextLoglet()); next > metadata.FirstLoglet {
		records = append(records, metadata.LogletIDRecord{Next: next})
	}
	epoch := max(file.NextBrokerEpoch, present.NextBrokerEpoch)
	for i, id := range slices.Sorted(maps.Keys(p.brokers)) {
		b := p.brokers[id]
		records = append(records, metadata.RegisterBrokerRecord{
			ID: id, Epoch: epoch + int64(i), Incarnation: b.Incarnation, Rack: b.Rack, Listeners: b.Listeners, Cluster: b.Cluster,
			Fenced: true, Replica: b.Replica, FeatureLevel: b.FeatureLevel,
		})
	}
	return records
}

// otherRecords returns what a restore takes from the file unchanged: everything but brokers, topics, settings,
// loglets, tiers, mirrors, tombstones and counters. Brokers repeat their offers when they start.
func otherRecords(file *metadata.Image) []metadata.Record {
	return slices.DeleteFunc(file.Records(), func(rec metadata.Record) bool {
		switch rec.(type) {
		case metadata.ClusterRecord, metadata.FeatureLevelRecord, metadata.RegisterBrokerRecord, metadata.BrokerEpochRecord,
			metadata.ReplicaIDRecord, metadata.ProducerIDsRecord, metadata.TopicRecord, metadata.PartitionRecord, metadata.SwitchRecord,
			metadata.OffersRecord, metadata.LogletRecord, metadata.LogletIDRecord, metadata.TombstoneRecord,
			metadata.TierRecord, metadata.TierEraRecord, metadata.TierPurgeRecord, metadata.ConfigRecord,
			metadata.MirrorRecord, metadata.MirrorTopicRecord, metadata.MirrorPositionRecord, metadata.MirrorMarkRecord:
			return true
		}
		return false
	})
}

// settingRecords returns all settings except those of topics. They come from the file, but three kinds keep their present
// values. Cordons belong to the brokers, which are not rolled back, and neither are the machines that some settings
// describe. The defaults that tiered topics inherit stay because the file's values could delete their history.
//
// What the config files have agreed on follows those files, and never comes from an archive. [Access] has the last word on
// the settings that decide access.
func (p *Plan) settingRecords() []metadata.Record {
	tiered := hasTieredTopic(p.present())
	stays := func(name string) bool {
		inherited, isDefault := strings.CutPrefix(name, "log.")
		return name == settings.Cordon || settings.DescribesMachines(name) || tiered && isDefault && affectsRetention(inherited)
	}
	from := func(img *metadata.Image, takes func(name string) bool) []metadata.Record {
		return slices.DeleteFunc(img.Records(), func(rec metadata.Record) bool {
			c, ok := rec.(metadata.ConfigRecord)
			return !ok || c.Resource.Type == metadata.TopicResource || c.Resource == metadata.FilesResource || !takes(c.Name)
		})
	}
	if p.Present == nil {
		sameMachines := slices.ContainsFunc(p.in.Surveys, Survey.wasMember)
		return from(p.in.File, func(name string) bool { return sameMachines || !settings.DescribesMachines(name) })
	}
	records := append(from(p.in.File, func(name string) bool { return !stays(name) }), from(p.Present, stays)...)
	return append(records, filesOf(p.Present)...)
}

// build sets Image and Snapshot. It decodes Image from Snapshot, so that it equals what the new log will yield.
func (p *Plan) build(topics []topic, records []metadata.Record) error {
	d := metadata.NewDelta(metadata.Empty())
	if err := d.ReplayAll(records); err != nil {
		return fmt.Errorf("merge the file with the nodes' disks: %w", err)
	}
	protections, err := p.protect(topics, d.Snapshot())
	if err == nil {
		err = d.ReplayAll(protections)
	}
	if err != nil {
		return fmt.Errorf("compare the restored retention with the present one: %w", err)
	}
	img, err := d.Image(0, 0, consensus.Gate{}).AheadOfLogs(p.now())
	if err != nil {
		return err
	}
	if img, err = p.access().applyTo(img); err != nil {
		return fmt.Errorf("merge the file's users and ACLs with the present ones: %w", err)
	}
	if img, err = withUncleanElections(img, p.unclean); err != nil {
		return err
	}
	copies := map[int32][]partitiondirs.Copy{}
	for _, s := range p.in.Surveys {
		copies[s.Node] = s.Copies
	}
	if img, err = ChooseHistories(img, copies); err != nil {
		return err
	}
	var b bytes.Buffer
	if err := img.WriteSnapshot(&b); err != nil {
		return err
	}
	p.Snapshot = b.Bytes()
	p.Image, err = metadata.ReadSnapshot(bytes.NewReader(p.Snapshot))
	return err
}

// now returns the time from which new epochs and producer ids are derived. They must exceed those of any earlier restore,
// even if the clocks are behind, so the time is also later than that of every known leader epoch.
func (p *Plan) now() time.Time {
	var epoch int32
	for _, img := range []*metadata.Image{p.in.File, p.present()} {
		for t := range img.Topics() {
			for _, part := range t.Partitions {
				epoch = max(epoch, part.LastPossibleEpoch())
			}
		}
	}
	var clock time.Time
	for _, s := range p.in.Surveys {
		if s.Clock.After(clock) {
			clock = s.Clock
		}
		for _, c := range s.Copies {
			epoch = max(epoch, c.MaxEpoch)
		}
	}
	return metadata.TimeAfterEpoch(clock, epoch)
}
