package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/quorate/quorate/core/cluster/controller"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/replication/mirror/source"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
)

// deliverySettings decide when a share group gives a record up. They are named if the brokers' defaults differ.
var deliverySettings = []string{"share.delivery.count.limit", "share.partition.max.record.locks", "share.record.lock.duration.ms"}

// agreedSettings has, by group, the values here that the source was seen to have too. It tells a change at the source,
// which follows, from one made here, which stays. Without an entry, the value here stays.
type agreedSettings map[string]map[string]string

// keepOnly forgets the groups that the source no longer has. groups is sorted by name.
func (a agreedSettings) keepOnly(groups []*source.Group) {
	maps.DeleteFunc(a, func(name string, _ map[string]string) bool {
		_, found := slices.BinarySearchFunc(groups, name, func(g *source.Group, name string) int { return strings.Compare(g.Name, name) })
		return !found
	})
}

// settingsCopy is one group's settings on their way here.
type settingsCopy struct {
	*groupCopy
	theirs  map[string]string  // the group's own at the source, as far as they are valid here
	changes map[string]*string // nil removes a setting
}

func (c *groupCopy) leaveOut(name, value, reason string) {
	c.status.LeftOut = append(c.status.LeftOut, mirrors.Skipped{Kind: "setting", Name: name + "=" + value, Reason: reason})
}

func ownSettings(img *metadata.Image, group string) map[string]string {
	return img.Config(metadata.ResourceOf(metadata.GroupResource, group))
}

// copyGroupSettings brings the groups' settings here, and notes in each status what it leaves out. Only a failure that
// may pass is a group's error: a login without the permission must still be able to promote.
func (v *visit) copyGroupSettings(ctx context.Context, groups []*groupCopy, dryRun bool) {
	copies := v.readGroupSettings(ctx, groups)
	for _, c := range copies {
		v.decideSettings(c)
	}
	v.changeSettings(ctx, copies, dryRun)
	img := v.cfg.Images.Current()
	for _, c := range copies {
		here := maps.Clone(ownSettings(img, c.status.Name))
		topic := here[settings.DeadLetterTopic]
		if planned, changes := c.changes[settings.DeadLetterTopic]; dryRun && changes {
			topic = *cmp.Or(planned, new(""))
		}
		v.noteDeadLetterTopic(c.groupCopy, img, topic, dryRun)
		if !dryRun && c.err == nil {
			earlier := v.agreed[c.status.Name]
			maps.DeleteFunc(here, func(name, value string) bool { return c.theirs[name] != value && earlier[name] != value })
			v.agreed[c.status.Name] = here
		}
	}
}

// readGroupSettings returns the groups whose settings the source has revealed.
func (v *visit) readGroupSettings(ctx context.Context, groups []*groupCopy) (copies []*settingsCopy) {
	if len(groups) == 0 {
		return nil
	}
	var names []string
	for _, g := range groups {
		names = append(names, g.status.Name)
	}
	found, err := v.client.GroupSettings(ctx, names)
	for _, g := range groups {
		theirs := found[g.status.Name]
		switch {
		case err != nil:
			g.err = err
		case kerr.IsRetriable(theirs.Err):
			g.err = theirs.Err
		case theirs.Err != nil:
			g.status.Notes = append(g.status.Notes, "its settings are not copied: "+theirs.Err.Error())
		default:
			copies = append(copies, &settingsCopy{groupCopy: g, theirs: v.validSettings(g, theirs), changes: map[string]*string{}})
		}
	}
	return copies
}

// validSettings returns the group's own settings that exist here, and names the others.
func (v *visit) validSettings(g *groupCopy, theirs source.Settings) map[string]string {
	valid := map[string]string{}
	for _, name := range slices.Sorted(slices.Values(theirs.Overridden)) {
		def, known := settings.Group(name)
		if !known {
			g.leaveOut(name, theirs.Values[name], "Quorate has no such setting")
		} else if value, err := def.Check(theirs.Values[name]); err != nil {
			g.leaveOut(name, theirs.Values[name], err.Error())
		} else {
			valid[name] = value
		}
	}
	img := v.cfg.Images.Current()
	config := img.GroupConfig(g.status.Name, img.BrokerConfig(v.cfg.BrokerID, v.cfg.Static))
	for _, name := range deliverySettings {
		value, reported := theirs.Values[name]
		inherited := reported && !slices.Contains(theirs.Overridden, name)
		if ours, from := config.Value(name); g.offsets.Share && inherited && from != metadata.SourceGroup && ours != value {
			g.leaveOut(name, value, "it is the default of the source's brokers, and the default here is "+ours)
		}
	}
	return valid
}

const foreignTopic = "the topic of that name here is not from this source; name a dead-letter topic with 'quorate group alter'"

// decideSettings fills in the changes.
func (v *visit) decideSettings(c *settingsCopy) {
	img := v.cfg.Images.Current()
	here, agreed := ownSettings(img, c.status.Name), v.agreed[c.status.Name]
	follows := func(name string) bool {
		ours, set := here[name]
		was, known := agreed[name]
		return !set || known && ours == was
	}
	moved := c.status.State == mirrors.Moved || c.occupied
	otherTopic := !follows(settings.DeadLetterTopic) && here[settings.DeadLetterTopic] != c.theirs[settings.DeadLetterTopic]
	for _, name := range slices.Sorted(maps.Keys(c.theirs)) {
		value := c.theirs[name]
		switch ours, set := here[name]; {
		case name == settings.DeadLetterTopic && ours == value && !moved && v.isCopyOfAnother(img, value):
			c.changes[name] = nil
			c.leaveOut(name, value, foreignTopic)
		case set && ours == value:
		case moved:
			c.leaveOut(name, value, "the group already consumes here")
		case !follows(name):
			c.leaveOut(name, value, fmt.Sprintf("it is %q here; unset that to get the source's value", ours))
		case name == settings.DeadLetterTopic && v.isForeign(img, value):
			c.leaveOut(name, value, foreignTopic)
		case name == settings.DeadLetterCopy && otherTopic:
			c.leaveOut(name, value, "the group has another dead-letter topic here")
		default:
			c.changes[name] = &value
		}
	}
	for name := range agreed {
		if _, stays := c.theirs[name]; !stays && !moved && follows(name) {
			c.changes[name] = nil
		}
	}
}

// isForeign reports whether a topic exists here, and does not come from the source.
func (v *visit) isForeign(img *metadata.Image, topic string) bool {
	_, exists := img.Topic(topic)
	return exists && !v.owns(img, topic)
}

// isCopyOfAnother reports whether another mirror or a restore is filling a topic. It may have taken a name that was free when a
// group got it. Any other topic that appears later is taken for the one that the operator has created for the group.
func (v *visit) isCopyOfAnother(img *metadata.Image, topic string) bool {
	_, how, err := findTopic(img, topic)
	return err == nil && how.Source != v.mirror.Source
}

// changeSettings has the controller make or check the changes. It moves those that are refused to the groups' statuses.
func (v *visit) changeSettings(ctx context.Context, copies []*settingsCopy, dryRun bool) {
	var steps []controller.GroupChange
	byName := map[string]*settingsCopy{}
	for _, c := range copies {
		byName[c.status.Name] = c
		for _, names := range settings.GroupSteps(c.changes) {
			step := controller.GroupChange{Group: c.status.Name, Values: map[string]*string{}}
			for _, name := range names {
				step.Values[name] = c.changes[name]
			}
			steps = append(steps, step)
		}
	}
	for some := range slices.Chunk(steps, rulesPerChange) {
		out, err := v.cfg.Controller.ChangeMirror(ctx, controller.MirrorChange{Source: v.mirror.Source, Groups: some, DryRun: dryRun})
		if err == nil && len(out.Refused) != len(some) { // the mirror was taken over
			err = errors.New("the controller has ignored them")
		}
		for i, step := range some {
			c := byName[step.Group]
			if err != nil {
				c.err = fmt.Errorf("store its settings: %w", err)
			} else if out.Refused[i] != "" {
				c.refuse(step, out.Refused[i])
			}
		}
	}
}

func (c *settingsCopy) refuse(step controller.GroupChange, reason string) {
	for _, name := range slices.Sorted(maps.Keys(step.Values)) {
		delete(c.changes, name)
		c.leaveOut(name, c.theirs[name], reason)
	}
}

// noteDeadLetterTopic says why a group's dead letters would have to wait here. A plan precedes the copies of the topics.
func (v *visit) noteDeadLetterTopic(g *groupCopy, img *metadata.Image, topic string, planning bool) {
	if topic == "" {
		return
	}
	note := func(what string) {
		g.status.Notes = append(g.status.Notes, fmt.Sprintf("its dead letters wait, because topic %s %s", topic, what))
	}
	broker := img.BrokerConfig(v.cfg.BrokerID, v.cfg.Static)
	if prefix, _ := broker.Value(settings.DeadLetterPrefix); !strings.HasPrefix(topic, prefix) {
		note(fmt.Sprintf("does not begin with %q; change the brokers' %s", prefix, settings.DeadLetterPrefix))
	}
	ours, exists := img.Topic(topic)
	_, atSource := v.layout.Topics[topic]
	switch {
	case exists && img.IsMirrored(ours.ID):
		g.status.WaitsFor = topic
	case !exists && planning && atSource && v.matches(topic):
	case !exists && !broker.Bool(settings.DeadLetterCreate):
		note("does not exist here; add it to --topics, or create it once the mirror has copied the group")
	}
	if exists && !img.TopicConfig(topic, broker).TakesDeadLetters() {
		note("is not enabled for them; set its " + settings.DeadLetterEnable)
	}
}

// addGroupSettings names the settings that the planned groups would not get.
func (p *planner) addGroupSettings(ctx context.Context, groups []*groupCopy) {
	p.copyGroupSettings(ctx, groups, true)
	for _, g := range groups {
		for _, s := range g.status.LeftOut {
			p.skip(s.Kind, fmt.Sprintf("group %s: %s", g.status.Name, s.Name), s.Reason)
		}
		for _, note := range g.status.Notes {
			p.warn("group %s: %s", g.status.Name, note)
		}
		if g.err != nil {
			p.warn("group %s: its settings are unknown: %s", g.status.Name, text(g.err))
		}
	}
}

// addIdleGroups names the settings of the groups that have no offsets at the source, because a mirror creates no such group.
func (p *planner) addIdleGroups(ctx context.Context, existing []*source.Group) {
	names, err := p.client.ConfiguredGroups(ctx)
	hasOffsets := map[string]bool{}
	for _, g := range existing {
		hasOffsets[g.Name] = len(g.Commits) > 0
	}
	names = slices.DeleteFunc(names, func(name string) bool { return hasOffsets[name] || !p.groups.Match(name) })
	var found map[string]source.Settings
	if len(names) > 0 {
		found, err = p.client.GroupSettings(ctx, names)
	}
	if err != nil {
		p.warn("groups without offsets may have settings, which are not copied: %s", text(err))
	}
	for _, group := range slices.Sorted(maps.Keys(found)) {
		theirs, here := found[group], ownSettings(p.cfg.Images.Current(), group)
		if theirs.Err != nil {
			p.warn("group %s: its settings are not copied: %v", group, theirs.Err)
		}
		for _, name := range slices.Sorted(slices.Values(theirs.Overridden)) {
			if value := theirs.Values[name]; here[name] != value {
				p.skip("setting", fmt.Sprintf("group %s: %s=%s", group, name, value), "the group has no offsets yet; set it here if the group moves without any")
			}
		}
	}
}
