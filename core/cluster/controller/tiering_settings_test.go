package controller

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
)

const tieringOn = settings.RemoteStorage + "=true"

func roundWithStore(t *testing.T, hasStore string) *trial {
	r := testRound(image(t, brokerRecords(1)...))
	r.static = metadata.Static{settings.RemoteStorageSystem: hasStore}
	return r
}

func wantInvalidConfig(t *testing.T, what, got, want string) {
	t.Helper()
	if !strings.Contains(got, want) || strings.HasPrefix(got, "INVALID_CONFIG") != (want != "") || want == "" && got != "" {
		t.Errorf("%s: got %q, want %q", what, got, want)
	}
}

func TestSettingsOfTieredTopics(t *testing.T) {
	for line, want := range map[string]string{
		"local.retention.bytes=10 retention.bytes=10":         "",
		"local.retention.bytes=11 retention.bytes=10":         "keeps more than retention.bytes=10",
		"local.retention.ms=-1":                               "keeps more than retention.ms",
		"local.retention.ms=-1 retention.ms=-1":               "",
		"cleanup.policy=":                                     "",
		"cleanup.policy=compact,delete":                       "a compacted topic",
		"remote.log.copy.disable=true":                        "",
		"remote.log.copy.disable=true local.retention.ms=5":   "set local.retention.ms to -2",
		"remote.copy.lag.ms=6 local.retention.ms=5":           "exceeds the local retention of 5",
		"remote.copy.lag.ms=-1 remote.copy.lag.bytes=1000000": "",
	} {
		r, pairs := roundWithStore(t, "true"), strings.Fields(line)
		wantInvalidConfig(t, "create with "+line, creating("new", 1, 1, append(pairs, tieringOn)...)(r, false), want)
		wantInvalidConfig(t, "without tiering, "+line, creating("plain", 1, 1, pairs...)(r, false), "")
		wantInvalidConfig(t, "turn on with "+line, altering(kmsg.ConfigResourceTypeTopic, "plain", tieringOn)(r, false), want)
		wantInvalidConfig(t, "create", creating("tiered", 1, 1, tieringOn)(r, false), "")
		wantInvalidConfig(t, "set "+line, altering(kmsg.ConfigResourceTypeTopic, "tiered", pairs...)(r, false), want)
	}
}

func TestTurningTieringOnAndOff(t *testing.T) {
	create := creating("t", 1, 1, tieringOn)
	wantInvalidConfig(t, "no store", create(roundWithStore(t, "false"), false), "set tiering/url")

	r := roundWithStore(t, "true")
	wantInvalidConfig(t, "create", create(r, false), "")
	wantInvalidConfig(t, "default policy", altering(kmsg.ConfigResourceTypeBroker, "", "log.cleanup.policy=compact")(r, false), "")
	if r.topicConfig("t").Compacts() {
		t.Error("the brokers' default compacts a tiered topic")
	}
	const confirm = "remote.log.delete.on.disable=true"
	wantInvalidConfig(t, "false", altering(kmsg.ConfigResourceTypeTopic, "t", settings.RemoteStorage+"=false")(r, false), confirm)
	wantInvalidConfig(t, "deleted", altering(kmsg.ConfigResourceTypeTopic, "t", settings.RemoteStorage)(r, false), confirm)
	wantInvalidConfig(t, "omitted", replacing("retention.ms", "5")(r, false), confirm)
	wantInvalidConfig(t, "confirmed", altering(kmsg.ConfigResourceTypeTopic, "t", settings.RemoteStorage, confirm)(r, false), "")
}
