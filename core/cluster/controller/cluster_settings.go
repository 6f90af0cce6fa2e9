package controller

import (
	"encoding/json"
	"log/slog"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/auth"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/protocol"
)

// fileTag is the tagged field of a registration that holds the cluster settings in the broker's config file, as a JSON
// object. A controller of the previous release ignores it, so heartbeats repeat it until the metadata has it.
const fileTag = 10120

func setFile(tags *kmsg.Tags, file metadata.Static) {
	if file == nil {
		return
	}
	text, err := json.Marshal(file.Proposals())
	if err != nil {
		panic(err) // it holds only strings
	}
	tags.Set(fileTag, text)
}

// fileOf returns the config file that a request reports, or nil.
func fileOf(tags *kmsg.Tags) (file metadata.Static) {
	tags.Each(func(tag uint32, value []byte) {
		if tag == fileTag && json.Unmarshal(value, &file) != nil {
			file = nil
		}
	})
	return file
}

// agreementDecider gives each cluster setting its one value. Every decision that changes a proposal calls agree before its
// response is sent, so a broker never opens a partition or serves a client with an outdated value.
type agreementDecider struct {
	draft   *draft
	members func() []int32 // see Config.Members
	log     *slog.Logger
}

// agree records the values that follow from the brokers' proposals.
func (d *agreementDecider) agree() {
	img := d.draft.delta.Snapshot()
	next, changed := img.Agree(d.founded(img))
	if !changed {
		return
	}
	before := img.Agreed()
	for _, s := range settings.ClusterSettings {
		old, had := before[s.Name]
		if value, has := next[s.Name]; had && has && old != value {
			d.log.Info("cluster setting changed", "setting", s.Name, "from", old, "to", value)
		}
	}
	d.draft.must(metadata.AgreedRecord(next))
}

// agreementCheck finds the occasions for agree that no request brings: the start of a term, and a change of the members.
type agreementCheck struct {
	done    bool
	members []int32
}

func (c *agreementCheck) due(members func() []int32) bool {
	var now []int32
	if members != nil {
		now = members()
	}
	due := !c.done || !slices.Equal(now, c.members)
	c.done, c.members = true, now
	return due
}

// founded reports whether every member of the metadata log is known to have registered.
func (d *agreementDecider) founded(img *metadata.Image) bool {
	if d.members == nil {
		return true
	}
	members := d.members()
	return len(members) > 0 && len(img.Unreported(members)) == 0
}

// report records the config file of a broker's process, together with its registration if there is one. file may be nil.
func (d *agreementDecider) report(id int32, incarnation metadata.UUID, file metadata.Static, registration ...metadata.Record) error {
	before, records := d.draft.delta.Snapshot().File(id), registration
	if file != nil {
		records = append(records, metadata.FileRecord(id, incarnation, file))
	}
	if err := d.draft.stage(records...); err != nil {
		return err
	}
	for _, s := range settings.ClusterSettings {
		old, wasNamed := s.In(before)
		value, isNamed := s.In(file)
		isNew := before != nil && isNamed && (!wasNamed || old != value)
		if s.Access && isNew {
			d.yieldToFiles(s, value)
		}
	}
	d.agree()
	return nil
}

// catchUp records the config file of a broker that has registered with a controller of the previous release.
func (d *agreementDecider) catchUp(b *metadata.Broker, req *kmsg.BrokerHeartbeatRequest) error {
	if file := unrecordedFile(d.draft.delta.Snapshot(), req); file != nil {
		return d.report(b.ID, b.Incarnation, file)
	}
	return nil
}

// unrecordedFile returns the config file in a heartbeat if the image lacks it, or nil.
func unrecordedFile(img *metadata.Image, req *kmsg.BrokerHeartbeatRequest) metadata.Static {
	if img.File(req.BrokerID) != nil {
		return nil
	}
	return fileOf(&req.UnknownTags)
}

// yieldToFiles removes the values that were set at run time if all config files name another. That is the way back into a
// cluster whose administrator can no longer log in.
func (d *agreementDecider) yieldToFiles(s *settings.ClusterSetting, value string) {
	img := d.draft.delta.Snapshot()
	resources := []metadata.ConfigResource{{Type: metadata.BrokerResource}}
	for _, b := range slices.SortedFunc(img.Brokers(), byID) {
		if named, ok := s.In(img.File(b.ID)); !ok || named != value {
			return
		}
		resources = append(resources, metadata.ResourceOfBroker(b.ID))
	}
	for _, r := range resources {
		if _, set := img.Config(r)[s.Name]; set {
			d.draft.must(metadata.ConfigRecord{Resource: r, Name: s.Name})
		}
	}
}

// checkClusterSettings refuses values for brokers that a config file could not have either, and those that a broker of the
// previous release would ignore.
func (d *settingsDecider) checkClusterSettings(resource metadata.ConfigResource, records []metadata.Record) error {
	if resource.Type != metadata.BrokerResource {
		return nil
	}
	for _, each := range records {
		rec, _ := each.(metadata.ConfigRecord)
		s := settings.OfCluster(rec.Name)
		if s == nil || rec.Value == nil {
			continue
		}
		switch def, _ := settings.Broker(rec.Name); {
		case !d.draft.delta.Snapshot().CanSet(def):
			return protocol.Errorf(protocol.InvalidRequest, "Cannot update these configs dynamically: [%s]; upgrade all nodes and run 'quorate cluster upgrade' first, or change all config files.", rec.Name)
		case s.Name == "log.retention.ms" && *rec.Value == "0":
			return protocol.Errorf(protocol.InvalidRequest, "Invalid value 0 for configuration %s: it would delete the records of every topic immediately", rec.Name)
		case s.Name == settings.MappingRules:
			if _, err := auth.ParseRules(*rec.Value); err != nil {
				return protocol.Errorf(protocol.InvalidRequest, "Invalid value for configuration %s: %v", rec.Name, err)
			}
		}
	}
	return nil
}
