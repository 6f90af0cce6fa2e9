package restore

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/humanize"
)

// planGroupSettings returns the settings that the restored groups lack here, and warns of those that it leaves out. A
// restore of everything covers all groups, even those without offsets.
func (r *run) planGroupSettings(occupied map[string]bool) (rules []rule) {
	for _, group := range r.original.ConfigNames(metadata.GroupResource) {
		saved := r.original.Config(resourceOf(group))
		_, restored := slices.BinarySearch(r.Groups, group)
		switch {
		case occupied[group]:
			r.leaveOut(group, saved, "a group of that name is in use here")
		case r.opts.all(), restored:
			rules = append(rules, r.settingsOf(group, saved)...)
		case r.restores(saved[settings.DeadLetterTopic]):
			r.leaveOut(group, saved, "the group gets no offsets from this restore")
		}
	}
	return rules
}

func resourceOf(group string) metadata.ConfigResource {
	return metadata.ResourceOf(metadata.GroupResource, group)
}

// restores reports whether a topic is restored under its own name.
func (r *run) restores(topic string) bool {
	return slices.ContainsFunc(r.Topics, func(t *Topic) bool { return t.Name == topic && t.From == topic })
}

// leaveOut warns of those of a group's settings that it does not already have here.
func (r *run) leaveOut(group string, values map[string]string, reason string) {
	values, here := maps.Clone(values), r.state.Image.Config(resourceOf(group))
	maps.DeleteFunc(values, func(name, value string) bool { return here[name] == value })
	if len(values) > 0 {
		r.warn("group %s does not get %s: %s; 'quorate group alter' changes its settings", group, humanize.Settings(values), reason)
	}
}

// settingsOf returns the rules that give a group its saved settings.
func (r *run) settingsOf(group string, saved map[string]string) (rules []rule) {
	name, here := "settings of group "+group, r.state.Image.Config(resourceOf(group))
	lacking, kept := map[string]string{}, map[string]string{}
	for setting, value := range saved {
		if _, set := here[setting]; set {
			kept[setting] = value
		} else {
			lacking[setting] = value
		}
	}
	if len(kept) > 0 {
		r.Kept = append(r.Kept, name)
		r.leaveOut(group, kept, "it keeps what is set here")
	}
	r.checkDeadLetters(group, saved, lacking)
	for _, step := range settings.GroupSteps(lacking) {
		each := rule{name: name}
		for _, setting := range step {
			each.records = append(each.records, metadata.ConfigRecord{Resource: resourceOf(group), Name: setting, Value: new(lacking[setting])})
		}
		rules = append(rules, each)
	}
	return rules
}

// checkDeadLetters removes the settings from lacking that would send a group's records to someone else's topic. It also
// warns if its dead letters will have to wait.
func (r *run) checkDeadLetters(group string, saved, lacking map[string]string) {
	drop := func(setting, reason string) {
		if value, due := lacking[setting]; due {
			delete(lacking, setting)
			r.leaveOut(group, map[string]string{setting: value}, reason)
		}
	}
	if other := r.state.Image.Config(resourceOf(group))[settings.DeadLetterTopic]; other != "" && other != saved[settings.DeadLetterTopic] {
		drop(settings.DeadLetterCopy, "it has another dead-letter topic here")
	}
	topic := lacking[settings.DeadLetterTopic]
	if topic == "" {
		return
	}
	switch ours, exists := r.state.Image.Topic(topic); {
	case r.restores(topic):
	case !exists:
		r.warn("group %s has the dead-letter topic %s, which is not restored; the records that it rejects wait until you restore that topic, or create it after this restore", group, topic)
	case !r.descendsFromOriginal(ours):
		drop(settings.DeadLetterTopic, fmt.Sprintf("the topic %s here is not the original's, so the records that the group rejects get no dead letter", topic))
		return
	}
	if prefix := r.deadLetterPrefix(); !strings.HasPrefix(topic, prefix) {
		r.warn("group %s has the dead-letter topic %s, but this cluster's %s is %s; the records that it rejects wait until you change either", group, topic, settings.DeadLetterPrefix, prefix)
	}
}

// descendsFromOriginal reports whether a topic here is the original's topic of that name, or was restored from it.
func (r *run) descendsFromOriginal(ours *metadata.Topic) bool {
	theirs, existed := r.original.Topic(ours.Name)
	if !existed {
		return false
	}
	return ours.ID == theirs.ID || originsIn(r.state.Image)[fmt.Sprintf("%x", ours.ID[:])] == fmt.Sprintf("%x", theirs.ID[:])
}

// deadLetterPrefix returns the prefix that the cluster has after the restore.
func (r *run) deadLetterPrefix() string {
	if prefix, added := r.Values["setting "+settings.DeadLetterPrefix][settings.DeadLetterPrefix]; added {
		return prefix
	}
	prefix, _ := r.state.Image.BrokerConfig(r.state.Broker, r.state.Static).Value(settings.DeadLetterPrefix)
	return prefix
}
