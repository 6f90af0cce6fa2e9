package api

import (
	"context"
	"slices"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/protocol/adminrpc"
)

func (a *storageAPI) startScrub(_ context.Context, c access, order adminrpc.ScrubOrder) (adminrpc.Scrub, error) {
	if err := c.require(acl.Alter, acl.TheCluster); err != nil {
		return adminrpc.Scrub{}, err
	}
	if order.Topic != "" {
		if err := c.require(acl.Describe, topicNamed(order.Topic)); err != nil {
			return adminrpc.Scrub{}, err
		}
	}
	for topic := range order.Partitions {
		if err := c.require(acl.Describe, topicNamed(topic)); err != nil {
			return adminrpc.Scrub{}, err
		}
	}
	return a.replicas.Repairs().Orders.Start(order)
}

func (a *storageAPI) describeScrub(_ context.Context, c access, id int64) (adminrpc.Scrub, error) {
	scrub, err := a.replicas.Repairs().Orders.Describe(id)
	scrub.Damage = visibleDamage(c, scrub.Damage)
	return scrub, err
}

func (a *storageAPI) listDamage(_ context.Context, c access, topic string) (adminrpc.DamageSummary, error) {
	if topic != "" {
		if err := c.require(acl.Describe, topicNamed(topic)); err != nil {
			return adminrpc.DamageSummary{}, err
		}
	}
	return a.damageOf(c, topic), nil
}

func (a *storageAPI) damageOf(c access, topic string) adminrpc.DamageSummary {
	all := a.replicas.Repairs().Repairer.List(topic)
	if a.tiers != nil {
		all = append(all, a.tiers.Losses(topic)...)
	}
	visible := visibleDamage(c, all)
	return adminrpc.DamageSummary{Total: len(all), Ranges: visible[:min(len(visible), adminrpc.MaxRanges)]}
}

func visibleDamage(c access, all []adminrpc.Damage) []adminrpc.Damage {
	return slices.DeleteFunc(all, func(d adminrpc.Damage) bool { return c.hides(d.Topic) })
}

func (a *storageAPI) skipDamage(_ context.Context, c access, r adminrpc.PartitionRange) (none struct{}, err error) {
	if err := c.require(acl.Alter, acl.TheCluster); err != nil {
		return none, err
	}
	if err := c.require(acl.Delete, topicNamed(r.Topic)); err != nil {
		return none, err
	}
	tiered := a.tiers != nil && a.tiers.Skip(r)
	if a.replicas.Repairs().Repairer.Skip(r) || tiered {
		a.log.Warn("asked to skip damaged records", "topic", r.Topic, "partition", r.Partition, "first_offset", r.First, "last_offset", r.Last,
			"principal", c.client.Principal, "host", c.client.Host)
	}
	return none, nil
}
