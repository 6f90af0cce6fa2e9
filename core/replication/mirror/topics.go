package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/core/cluster/controller"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/replication/mirror/source"
)

// topicsPerChange keeps the controller's rounds short.
const topicsPerChange = 100

// copiedSettings follow with the value in effect at the source: a default here could delete what the source's default keeps.
var copiedSettings = []string{
	"cleanup.policy", "compression.type", "delete.retention.ms", "max.compaction.lag.ms", "max.message.bytes",
	"message.timestamp.after.max.ms", "message.timestamp.before.max.ms", "message.timestamp.type",
	"min.cleanable.dirty.ratio", "min.compaction.lag.ms", "retention.bytes", "retention.ms", "segment.bytes", "segment.ms",
}

// tierSettings follow for a tiered topic, if this cluster has an object store.
var (
	localRetention = []string{"local.retention.bytes", "local.retention.ms"}
	tierSettings   = append([]string{settings.RemoteStorage}, localRetention...)
)

// vitalSettings decide which records are deleted. A topic is not created without them.
var vitalSettings = []string{"cleanup.policy", "retention.bytes", "retention.ms"}

// oldFormat matches the versions before record batches.
var oldFormat = regexp.MustCompile(`^0\.(8|9|10)\b`)

func (v *visit) matches(topic string) bool { return v.topics.Match(topic) && !v.exclude.Match(topic) }

func (v *visit) promoted(img *metadata.Image, topic string) bool {
	_, again := slices.BinarySearch(v.recopy, topic)
	return !again && img.HasMirrorMark(metadata.MirrorMark{Source: v.mirror.Source, Kind: metadata.PromotedMark, Name: topic})
}

// owns reports whether the topic with a name here comes, or will come, from the source.
func (v *visit) owns(img *metadata.Image, topic string) bool {
	_, exists := img.Topic(topic)
	_, how, _ := findTopic(img, topic)
	return how.Source == v.mirror.Source || v.promoted(img, topic) || !exists && v.matches(topic) && !settings.IsInternalTopic(topic)
}

// selected returns the source's topics that are or should be mirrored, sorted. A mirrored topic stays one if the patterns change.
func (v *visit) selected() (topics []source.Topic) {
	img := v.cfg.Images.Current()
	for _, name := range slices.Sorted(maps.Keys(v.layout.Topics)) {
		theirs := v.layout.Topics[name]
		obstacle := v.obstacle(img, theirs)
		switch ours, how, err := findTopic(img, name); {
		case err == nil && how.Source == v.mirror.Source:
			if _, err := v.layout.Original(v.mirror, ours, how); err == nil { // its partitions report the error
				topics = append(topics, theirs)
			}
		case !v.expects(img, theirs):
		case obstacle != "":
			v.skip("topic", name, obstacle)
		case theirs.Unreadable:
			v.fail(&source.DeniedError{Permission: "Read on topic " + name})
		case !v.fail(theirs.Err):
			topics = append(topics, theirs)
		}
	}
	return topics
}

// describe adds the settings to topics, and leaves out those whose settings cannot be read. With listOthers, it notes the
// overrides that are not copied.
func (v *visit) describe(ctx context.Context, topics []source.Topic, listOthers bool) (all []controller.SourceTopic) {
	names, wanted := make([]string, len(topics)), slices.Concat(copiedSettings, tierSettings, []string{source.TimestampDifference, settings.DeadLetterEnable})
	for i, t := range topics {
		names[i] = t.Name
	}
	if listOthers {
		wanted = nil
	}
	found, err := v.client.Settings(ctx, source.AnyBroker, names, wanted)
	if v.fail(err) {
		return nil
	}
	for _, t := range topics {
		if values, err := v.settingsOf(t.Name, found[t.Name]); !v.fail(err) {
			all = append(all, controller.SourceTopic{Name: t.Name, ID: t.ID, Partitions: int32(len(t.Partitions)), Replicas: t.Replicas, Settings: values})
		}
	}
	return all
}

func (v *visit) settingsOf(topic string, theirs source.Settings) (copied []string, err error) {
	if theirs.Err != nil {
		return nil, theirs.Err
	}
	skip := func(name, reason string) {
		v.skip("setting", fmt.Sprintf("%s: %s=%s", topic, name, theirs.Values[name]), reason)
	}
	v.formats[topic] = theirs.Values["message.format.version"]
	names := copiedSettings
	_, how, _ := findTopic(v.cfg.Images.Current(), topic)
	earlier := settingsMap(how.Settings)
	// Most topics have nothing to do with dead letters, so they get no value of their own.
	if theirs.Values[settings.DeadLetterEnable] == "true" || earlier[settings.DeadLetterEnable] != "" {
		names = slices.Concat(names, []string{settings.DeadLetterEnable})
	}
	if v.tiered[topic] = theirs.Values[settings.RemoteStorage] == "true"; v.tiered[topic] && v.hasStore() {
		names = slices.Concat(names, tierSettings)
	} else if earlier[localRetention[0]] != "" {
		names = slices.Concat(names, localRetention) // it stays tiered here, and these must fit its retention
	}
	for _, name := range slices.Sorted(slices.Values(names)) {
		def, _ := settings.Topic(name)
		text, reported := theirs.Values[name]
		if expected, provisional := theirs.Expected[name]; provisional { // a promotion would make the provisional value permanent
			text = safestOf(name, expected, earlier)
		}
		switch value, err := def.Check(text); {
		case reported && err == nil:
			copied = append(copied, name+"="+value)
		case slices.Contains(vitalSettings, name):
			return nil, fmt.Errorf("topic %s: the source reports %s=%q, which is not valid here; set it at the source", topic, name, text)
		case reported:
			skip(name, err.Error())
		}
	}
	for _, name := range theirs.Overridden {
		switch _, known := settings.Topic(name); {
		case slices.Contains(names, name), name == source.TimestampDifference, name == settings.DeadLetterEnable:
		case known:
			skip(name, "it depends on the cluster; set it here if you need it")
		default:
			skip(name, "Quorate has no such setting")
		}
	}
	return copied, nil
}

// safestOf returns the expected value of a topic setting, unless the one copied earlier keeps more. The source may not know
// the config file that had upheld it.
func safestOf(name, expected string, earlier map[string]string) string {
	if value, copied := earlier[name]; copied && settings.OfTopics(name) != nil {
		return settings.OfTopics(name).Safest([]string{expected, value})
	}
	return expected
}

func (s *Service) hasStore() bool { return s.cfg.Static[settings.RemoteStorageSystem] == "true" }

// copyTopics brings the topics here up to date, and with create adds the missing ones.
func (v *visit) copyTopics(ctx context.Context, topics []source.Topic, create bool) {
	described := v.describe(ctx, topics, false)
	img := v.cfg.Images.Current()
	changed := slices.DeleteFunc(described, func(theirs controller.SourceTopic) bool {
		ours, how, err := findTopic(img, theirs.Name)
		if err != nil {
			return !create
		}
		return how.Paused || how.SourceID == theirs.ID && len(ours.Partitions) >= int(theirs.Partitions) && slices.Equal(how.Settings, theirs.Settings)
	})
	for some := range slices.Chunk(changed, topicsPerChange) {
		out, err := v.cfg.Controller.ChangeMirror(ctx, controller.MirrorChange{Source: v.mirror.Source, Topics: some})
		if v.fail(err) {
			return
		}
		for _, reason := range out.Refused {
			v.fail(errors.New(reason))
		}
	}
}

func settingsMap(list []string) map[string]string {
	values := make(map[string]string, len(list))
	for _, s := range list {
		name, value, _ := strings.Cut(s, "=")
		values[name] = value
	}
	return values
}
