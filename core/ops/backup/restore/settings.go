package restore

import (
	"cmp"
	"fmt"
	"maps"
	"strings"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/ops/backup/clusterclient"
	"github.com/quorate/quorate/protocol/adminrpc/backups"
)

// originalDefaults returns the settings of a topic without overrides in the original cluster. If the point lacks that
// cluster's config file, this one's stands in.
func (r *run) originalDefaults(replicas int16) map[string]string {
	static := r.point.Static
	if static == nil {
		static = r.state.Static
	}
	config, all := r.original.TopicConfig("", r.original.BrokerConfig(metadata.NoLeader, static).Expected()).WithReplicas(int(replicas)), map[string]string{}
	for _, def := range settings.Topics {
		all[def.Name], _, _ = config.Value(def.Name)
	}
	return all
}

// fit chooses the topic's replication factor and settings for a cluster, and describes how they differ from the original's.
// The given settings override all others, unless the topic is finished.
func (t *Topic) fit(state clusterclient.State, given map[string]string) {
	reasons := t.adapt(state)
	if ours, exists := state.Image.Topic(t.Name); exists {
		t.Replicas = int16(len(ours.Partitions[0].Replicas))
		t.Settings = map[string]string{}
		maps.Copy(t.Settings, state.Image.Config(metadata.ResourceOf(metadata.TopicResource, t.Name)))
	}
	if t.Finished { // any other difference may be the work of its users
		t.describe(state, reasons, func(name string) bool { _, is := given[name]; return is })
		return
	}
	for name, value := range given {
		t.Settings[name], reasons[name] = value, ""
	}
	t.describe(state, reasons, func(string) bool { return true })
}

// adapt chooses a new topic's replication factor and settings. It returns why settings differ from the original's.
func (t *Topic) adapt(state clusterclient.State) (reasons map[string]string) {
	t.Settings, reasons = map[string]string{}, map[string]string{}
	maps.Copy(t.Settings, t.saved.Settings)
	drop := func(name, reason string) {
		delete(t.Settings, name)
		reasons[name] = reason
	}
	config := state.Config(t.Name).With(t.Settings)
	for name, value := range t.saved.Inherited { // this cluster's default could delete records that the original kept
		if here, _, _ := config.Value(name); here != value || config.IsProvisional(name) {
			t.Settings[name] = value
		}
	}
	drop("leader.replication.throttled.replicas", "it names brokers of the original cluster")
	drop("follower.replication.throttled.replicas", "it names brokers of the original cluster")

	live, down := takingReplicas(state.Image)
	t.Replicas = int16(min(int(t.saved.Replicas), max(len(live)+len(down), 1)))
	if t.Replicas < t.saved.Replicas && config.MinISR().For(int(t.Replicas)) > int(t.Replicas) {
		t.Settings[settings.MinISR], reasons[settings.MinISR] = fmt.Sprint(t.Replicas), "the topic has no more replicas, and keeps this value when it gets more"
	}
	if backend := config.Replication(); t.Settings[settings.Replication] != "" && backend != metadata.InSyncReplicas {
		if err := cmp.Or(checkBackend(state.Image, backend), metadata.CheckReplicas(int(t.Replicas), config.MinISR())); err != nil {
			drop(settings.Replication, err.Error())
		}
	}
	if config.Tiered() && state.Static[settings.RemoteStorageSystem] != "true" {
		drop(settings.RemoteStorage, "it is not tiered, because the cluster has no object store, so all of it is on the brokers' disks")
	}
	return reasons
}

// describe sets Changes and Undo, for the settings that matter.
func (t *Topic) describe(state clusterclient.State, reasons map[string]string, matters func(name string) bool) {
	t.Changes, t.Undo = nil, ""
	if t.Replicas < t.saved.Replicas && !t.Finished {
		t.Changes = append(t.Changes, fmt.Sprintf("%s instead of %d, for lack of brokers", humanize.Plural(t.Replicas, "replica"), t.saved.Replicas))
	}
	original := map[string]string{}
	for _, layer := range []map[string]string{t.defaults, t.saved.Inherited, t.saved.Settings} {
		maps.Copy(original, layer)
	}
	here := state.Config(t.Name).With(nil).WithReplicas(int(t.Replicas))
	var pinned []string
	for _, def := range settings.Topics {
		name := def.Name
		was, _, _ := here.With(original).Value(name)
		is, _, _ := here.With(t.Settings).Value(name)
		byDefault, _, _ := here.Value(name)
		_, hadOwn := t.saved.Settings[name]
		_, hasOwn := t.Settings[name]
		switch reason := reasons[name]; {
		case !matters(name):
		case is != was:
			if !hadOwn && !hasOwn {
				reason = "that is this cluster's default"
			}
			t.Changes = append(t.Changes, strings.TrimSuffix(fmt.Sprintf("%s is %s instead of %s: %s", name, cmp.Or(is, "empty"), cmp.Or(was, "empty"), reason), ": "))
			if hasOwn && !hadOwn && was == byDefault {
				t.Undo += " --unset " + name
			} else if hasOwn {
				t.Undo += fmt.Sprintf(" -c %s=%s", name, was)
			}
		case hasOwn && !hadOwn && here.IsProvisional(name):
			pinned = append(pinned, name)
		case hasOwn && !hadOwn && is != byDefault:
			t.Changes = append(t.Changes, fmt.Sprintf("%s=%s becomes its own setting, because this cluster's default is %s", name, is, byDefault))
		case hadOwn && !hasOwn && reason != "":
			t.Changes = append(t.Changes, fmt.Sprintf("%s=%s is no longer its own setting: %s", name, was, reason))
		}
	}
	if len(pinned) > 0 {
		t.Changes = append(t.Changes, "the original's values become its own settings where this cluster has not agreed on a default: "+strings.Join(pinned, ", "))
	}
	if t.Undo != "" {
		t.Undo = "quorate topic alter " + t.Name + t.Undo
	}
}

// withDefaults returns the topic for a dry run, in which the controller lacks the defaults that the restore will add.
func (t *Topic) withDefaults(present, planned clusterclient.State) backups.Topic {
	out := t.Topic
	out.Settings = maps.Clone(t.Settings)
	now, then := present.Config(t.Name).With(t.Settings).WithReplicas(int(t.Replicas)), planned.Config(t.Name).With(t.Settings).WithReplicas(int(t.Replicas))
	for _, def := range settings.Topics {
		was, _, _ := now.Value(def.Name)
		// A backend is refused only if the topic itself names it.
		if value, _, _ := then.Value(def.Name); value != was && def.Name != settings.Replication {
			out.Settings[def.Name] = value
		}
	}
	return out
}

// checkLifetime fails if a cluster-wide setting would make the offsets, producers or transactional ids that the cluster has
// expire sooner.
func checkLifetime(state clusterclient.State, c metadata.ConfigRecord) error {
	s := settings.OfCluster(c.Name)
	if s == nil {
		return nil
	}
	present := state.Image.BrokerConfig(state.Broker, nil).ClusterValue(s) // state.Static lacks these lines
	if s.ShortensLifetime(present, *c.Value) {
		return fmt.Errorf("it is shorter than this cluster's %s; set it with 'quorate broker config set', if that is what you want", present)
	}
	return nil
}

// checkBackend fails if a broker is known to be unable to replicate topics with a backend.
func checkBackend(img *metadata.Image, name string) error {
	backend := img.BackendFor(name, nil)
	for b := range img.Brokers() {
		if offer, offered := img.Offer(b.ID, backend); len(b.Offers) > 0 && (!offered || offer.Unable != "") {
			return fmt.Errorf("broker %d cannot run that backend for topics", b.ID)
		}
	}
	return nil
}
