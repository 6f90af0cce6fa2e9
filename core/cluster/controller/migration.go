package controller

import (
	"context"
	"encoding/binary"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

// migrationSessions is how many session timeouts a migration waits for a broker that neither answers nor refuses connections.
// That broker may run an earlier release, which cannot return once the level is raised.
const migrationSessions = 5

// needsMigration reports whether an earlier release has left the log at a level that this one does not serve.
func needsMigration(img *metadata.Image) bool { return img.ClusterID != "" && !img.IsServed() }

// migration notes, for each broker that has asked to register, whether it runs this release.
type migration map[int32]bool

// migrationStep is what a controller does with a log that needs a migration.
type migrationStep int

const (
	awaitBrokers migrationStep = iota
	raiseToServedLevel
	sendUpgradedAway // a broker of an earlier release runs
)

// migrate takes the place of a round until the level is raised. No broker can register before that, so none opens a
// partition. The whole migration is one record: everything else that earlier releases have stored is read as it is.
func (t *term) migrate(ctx context.Context, img *metadata.Image, now time.Time) {
	for _, a := range t.waiting {
		if req, ok := a.req.(*kmsg.BrokerRegistrationRequest); ok && req.ClusterID == img.ClusterID {
			lowest, _ := registeredLevels(req)
			t.migration[req.BrokerID] = lowest >= metadata.LowestServedLevel
		}
	}
	switch step, broker := t.migration.decide(img, t.live, now); step {
	case awaitBrokers:
		t.turnAway()
	case sendUpgradedAway:
		t.sendUpgradedAway(broker)
	case raiseToServedLevel:
		t.c.log.Info("migrating the data of an earlier release", "from", img.FeatureLevel, "to", metadata.LowestServedLevel)
		r := newRound(t, img, now)
		r.draft.must(metadata.FeatureLevelRecord{Level: metadata.LowestServedLevel})
		t.launch(ctx, r, img)
	}
}

// decide returns the next step. With sendUpgradedAway, it also returns the broker that runs an earlier release.
func (m migration) decide(img *metadata.Image, live *liveness, now time.Time) (step migrationStep, broker int32) {
	live.mu.Lock()
	defer live.mu.Unlock()
	waited := now.Sub(live.start)
	step = raiseToServedLevel
	for b := range img.Brokers() {
		upgraded, asked := m[b.ID]
		c := live.contactLocked(b.ID)
		patience := migrationSessions * live.cfg.SessionTimeout
		if c.refused {
			patience = live.cfg.SessionTimeout // it may be starting
		}
		switch {
		case upgraded:
		case asked, !c.beat.IsZero(): // only an earlier release can have a registration at this level
			return sendUpgradedAway, b.ID
		case waited < patience:
			step = awaitBrokers
		}
	}
	return step, 0
}

// olderBrokerTag is the tagged field of a refused registration that holds the id of a broker of an earlier release, as four
// big-endian bytes.
const olderBrokerTag = 10005

// sendUpgradedAway refuses the brokers of this release, including the controller's own. They exit, and the log stays as it is.
func (t *term) sendUpgradedAway(older int32) {
	for _, a := range t.waiting {
		req, ok := a.req.(*kmsg.BrokerRegistrationRequest)
		if !ok || !t.migration[req.BrokerID] {
			a.reply(nil, 0, errNotController())
			continue
		}
		resp := kmsg.NewPtrBrokerRegistrationResponse()
		resp.BrokerEpoch, resp.ErrorCode = -1, int16(protocol.UnsupportedVersion)
		resp.UnknownTags.Set(olderBrokerTag, binary.BigEndian.AppendUint32(nil, uint32(older)))
		a.reply(resp, t.readyIndex, nil)
	}
	t.waiting = nil
}

// olderCluster returns the error with which a broker leaves a cluster that cannot be migrated yet. tags are those of the
// refusal. If they name no broker, the controller itself runs an earlier release.
func olderCluster(img *metadata.Image, tags kmsg.Tags) error {
	older := "the controller"
	tags.Each(func(tag uint32, value []byte) {
		if tag == olderBrokerTag && len(value) == 4 {
			older = fmt.Sprintf("node %d", binary.BigEndian.Uint32(value))
		}
	})
	return fmt.Errorf("%s runs an earlier release, at feature level %d; %w", older, img.FeatureLevel, metadata.ErrOlderCluster)
}

// servedLevelTag is the tagged field of a DescribeCluster response on the cluster listener that holds the level at which the
// broker serves, as two big-endian bytes and a zero. Releases below level 4 do not send it.
const servedLevelTag = 10022

// SetServedLevel tells a starting node at which level this broker serves, or will serve after a replay or a migration.
func SetServedLevel(resp *kmsg.DescribeClusterResponse, img *metadata.Image) {
	level := max(img.FeatureLevel, metadata.LowestServedLevel)
	resp.UnknownTags.Set(servedLevelTag, append(binary.BigEndian.AppendUint16(nil, uint16(level)), 0))
}

// ServesLowerLevel reports whether a response comes from an earlier release whose image is below metadata.LowestServedLevel.
func ServesLowerLevel(resp *kmsg.DescribeClusterResponse) bool {
	var level int16
	resp.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag == servedLevelTag && len(value) >= 2 {
			level = int16(binary.BigEndian.Uint16(value))
		}
	})
	return level < metadata.LowestServedLevel
}
