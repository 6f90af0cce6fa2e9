package group

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
)

// directory finds the groups of one partition by id.
//
// Clients see one group under an id, but the directory keeps a stack, with a layer for each kind
// that has state. A record then always has a group of its own kind to apply to, although a
// conversion writes the new group before it deletes the old one. The bottom layer is always a
// classic group: as in Kafka, an id with nothing but offsets is an empty classic group.
type directory struct {
	env     *env
	offsets *offsetStore
	byID    map[string][]layer // the top layer first
}

type layer struct {
	kind *kind
	group
}

// find returns the group that clients see under an id, or nil.
func (d *directory) find(id string) group {
	if layers := d.byID[id]; len(layers) > 0 {
		return layers[0].group
	}
	return nil
}

// admits reports whether a request may use an id without exceeding MaxGroups, and warns if not.
func (d *directory) admits(id string) bool {
	if d.find(id) != nil || len(d.byID) < d.env.cfg.MaxGroups {
		return true
	}
	if log, ok := d.env.quiet.Allow(d.env.log, "max groups"); ok {
		log.Warn("refusing a new group: this partition has reached its limit", "group", id, "max_groups", d.env.cfg.MaxGroups)
	}
	return false
}

// open returns the group of kind k under an id, creating it if necessary.
func (d *directory) open(k *kind, id string) group {
	for _, g := range d.byID[id] {
		if g.kind == k {
			return g.group
		}
	}
	if k != classicKind {
		d.open(classicKind, id)
	}
	g := k.new(d.env, id)
	d.byID[id] = slices.Insert(d.byID[id], 0, layer{k, g})
	return g
}

// forgetUnused drops the layers of an id from the top, for as long as they have no state left. The
// bottom layer stays while there are offsets.
func (d *directory) forgetUnused(id string) {
	for layers := d.byID[id]; len(layers) > 0 && layers[0].unused(); layers = d.byID[id] {
		if len(layers) == 1 && d.offsets.has(id) {
			return
		}
		layers[0].stop(protocol.UnknownMemberID)
		d.byID[id] = slices.Delete(layers, 0, 1)
		if len(layers) == 1 {
			delete(d.byID, id)
		}
	}
}

// all yields every layer of every id.
func (d *directory) all(yield func(group) bool) {
	for _, layers := range d.byID {
		for _, g := range layers {
			if !yield(g.group) {
				return
			}
		}
	}
}

// list returns the groups that pass the filters; an empty filter matches every group.
func (d *directory) list(states, types []string) []kmsg.ListGroupsResponseGroup {
	var out []kmsg.ListGroupsResponseGroup
	for id, layers := range d.byID {
		lg := kmsg.NewListGroupsResponseGroup()
		lg.Group, lg.GroupType = id, layers[0].kind.name
		lg.ProtocolType, lg.GroupState = layers[0].listing()
		if passes(states, lg.GroupState) && passes(types, lg.GroupType) {
			out = append(out, lg)
		}
	}
	return out
}

func passes(filter []string, value string) bool {
	return len(filter) == 0 || slices.ContainsFunc(filter, func(f string) bool { return strings.EqualFold(f, value) })
}
