package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/protocol"
)

// accessChanges returns the changes of a request to the settings that decide access.
func accessChanges(req *kmsg.AlterConfigsRequest) (changes []metadata.ConfigRecord) {
	for _, r := range req.Resources {
		for _, c := range r.Configs {
			changes = appendAccessChange(changes, r.ResourceType, r.ResourceName, c.Name, c.Value)
		}
	}
	return changes
}

// incrementalAccessChanges is like accessChanges. Only lists have further operations, and acl.Policy has none.
func incrementalAccessChanges(req *kmsg.IncrementalAlterConfigsRequest) (changes []metadata.ConfigRecord) {
	for _, r := range req.Resources {
		for _, c := range r.Configs {
			if c.Op == kmsg.IncrementalAlterConfigOpDelete {
				c.Value = nil
			}
			changes = appendAccessChange(changes, r.ResourceType, r.ResourceName, c.Name, c.Value)
		}
	}
	return changes
}

func appendAccessChange(changes []metadata.ConfigRecord, kind kmsg.ConfigResourceType, broker, name string, value *string) []metadata.ConfigRecord {
	resource := metadata.ResourceOf(metadata.BrokerResource, broker)
	if kind != kmsg.ConfigResourceTypeBroker || !settings.DecidesAccess(name) || resource == metadata.FilesResource {
		return changes
	}
	if value != nil {
		def, _ := settings.Broker(name)
		if parsed, err := def.Parse(*value); err == nil { // otherwise the controller refuses it
			value = &parsed
		}
	}
	return append(changes, metadata.ConfigRecord{Resource: resource, Name: name, Value: value})
}

// checkAccessChanges requires the permission that changing ACLs takes, because these settings can grant as much. It also
// refuses changes that the client could not take back.
func (a *configAPI) checkAccessChanges(s *Session, changes []metadata.ConfigRecord) error {
	if len(changes) == 0 {
		return nil
	}
	c := a.auth.access(s, a.images.Current())
	if err := c.require(acl.Alter, acl.TheCluster); err != nil {
		return err
	}
	next := metadata.NewDelta(c.img)
	for _, rec := range changes {
		if err := next.Replay(rec); err != nil {
			return err
		}
	}
	agreed, _ := next.Snapshot().Agree(true)
	if err := next.Replay(metadata.AgreedRecord(agreed)); err != nil {
		return err
	}
	c.policy = new(a.self.config(next.Snapshot()).Policy())
	if !c.may(acl.Alter, acl.TheCluster) || !c.may(acl.AlterConfigs, acl.TheCluster) {
		return protocol.Errorf(protocol.PolicyViolation, "This change would lock %s out of the cluster's settings: keep that user in %s, or make the change as a user who stays there.", s.Principal, settings.SuperUsers)
	}
	return nil
}
