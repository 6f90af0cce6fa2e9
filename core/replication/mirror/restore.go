package mirror

import (
	"context"
	"slices"

	"github.com/quorate/quorate/core/cluster/controller"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/mirror/offsetmessages"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/adminrpc/backups"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
)

// ApplyRestore answers backups.Apply. Even after an empty change, this broker's image is as new as the controller's.
func (s *Service) ApplyRestore(ctx context.Context, change backups.Change) (refused []string, err error) {
	out, err := s.cfg.Controller.ChangeMirror(ctx, controller.MirrorChange{Source: metadata.RestoreSource, Restore: &change})
	return out.Refused, err
}

// RestoreOffsets answers backups.Commit.
func (s *Service) RestoreOffsets(ctx context.Context, groups []backups.Group) (moved []string, err error) {
	if _, err := s.ApplyRestore(ctx, backups.Change{}); err != nil { // coordinators ignore the topics that they do not know yet
		return nil, err
	}
	img, copies := s.cfg.Images.Current(), make([]*groupCopy, len(groups))
	for i, g := range groups {
		c := &groupCopy{status: mirrors.Group{Name: g.Name}, offsets: offsetmessages.Group{Name: g.Name, Share: g.Share}}
		for _, o := range g.Offsets {
			if !img.IsRestoring(o.Topic) || o.Offset < 0 {
				return nil, protocol.Errorf(protocol.InvalidRequest, "group %s: the offset is negative, or its topic is no longer being restored", g.Name)
			}
			c.offsets.Offsets = append(c.offsets.Offsets, offsetmessages.Offset{Topic: o.Topic, Partition: o.Partition, Offset: o.Offset, Metadata: o.Metadata})
		}
		copies[i] = c
	}
	(&visit{Service: s}).deliver(ctx, offsetmessages.Reading{Source: metadata.RestoreSource}, copies)
	for _, c := range copies {
		if c.err != nil {
			return nil, protocol.Errorf(protocol.CoordinatorNotAvailable, "group %s: %s", c.status.Name, text(c.err))
		}
		if c.status.State == mirrors.Moved {
			moved = append(moved, c.status.Name)
		}
	}
	return moved, nil
}

// PortableSettings returns the settings that a copy of a topic needs even if the original only inherits them.
func PortableSettings() []string { return slices.Clone(copiedSettings) }
