package controller

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
)

// The feature level rises by itself once every broker consents. Each broker measures its own delay and reads its own
// setting, so neither a new controller nor a clock affects the time, and one node's config file can hold the level.

// consentTag is the tagged field of a heartbeat that holds the highest level to which the broker consents, as two
// big-endian bytes.
const consentTag = 10003

// consent is the level to which one process of a broker has agreed.
type consent struct {
	level int16
	epoch int64 // of the process's registration
}

// consentOf returns the level to which a broker consents after it has been registered for some time.
func consentOf(config metadata.BrokerConfig, registered time.Duration) int16 {
	if delayHasPassed(config, registered) {
		return metadata.LatestFeatureLevel
	}
	return metadata.LowestServedLevel
}

func delayHasPassed(config metadata.BrokerConfig, registered time.Duration) bool {
	return !holdsLevel(config) && registered.Milliseconds() >= config.Int64(settings.FeatureLevelDelay)
}

func holdsLevel(config metadata.BrokerConfig) bool {
	return config.Int64(settings.FeatureLevelDelay) < 0
}

func setConsent(req *kmsg.BrokerHeartbeatRequest, level int16) {
	req.UnknownTags.Set(consentTag, binary.BigEndian.AppendUint16(nil, uint16(level)))
}

// noteConsent records the consent in a heartbeat.
func (l *liveness) noteConsent(req *kmsg.BrokerHeartbeatRequest) {
	given := consent{epoch: req.BrokerEpoch}
	req.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag == consentTag && len(value) == 2 {
			given.level = int16(binary.BigEndian.Uint16(value))
		}
	})
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.contactLocked(req.BrokerID)
	c.consent = given
	l.contacts[req.BrokerID] = c
}

// consentedLevel returns the highest level to which every broker consents, or 0. A broker that is down or stopping consents
// to none, because it may be about to be rolled back.
func (l *liveness) consentedLevel(img *metadata.Image) int16 {
	l.mu.Lock()
	defer l.mu.Unlock()
	var levels []int16
	for b := range img.Brokers() {
		c := l.contactLocked(b.ID)
		if b.Fenced || b.InControlledShutdown || c.hungUp || c.consent.epoch != b.Epoch {
			return 0
		}
		levels = append(levels, c.consent.level)
	}
	if len(levels) == 0 {
		return 0
	}
	return slices.Min(levels)
}

// agreedLevel returns the level that the cluster should have now.
func (t *term) agreedLevel(img *metadata.Image) int16 {
	// A hold takes effect when it is committed, and not only with the next heartbeats.
	if img.FeatureLevel == metadata.LatestFeatureLevel || holdsLevel(img.BrokerConfig(t.c.cfg.BrokerID, t.c.cfg.Static)) {
		return img.FeatureLevel
	}
	return max(img.FeatureLevel, min(t.live.consentedLevel(img), metadata.LatestFeatureLevel))
}
