package loglet

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/cluster/logletreport"
	"github.com/quorate/quorate/core/cluster/metadata"
)

func TestFailedBackendIsLaunchedAgainAfterGrowingPauses(t *testing.T) {
	onBroker(t, func(b *broker) {
		launchedAfter := func(pause time.Duration) {
			b.Helper()
			b.pass(pause - 1)
			b.took("process")
			b.pass(1)
			b.want("process", "launch")
		}
		b.fail("launch", errBroken)
		b.startUnder(2)
		for _, halves := range []int{1, 2, 4, 8, 16, 32, 60} {
			launchedAfter(time.Duration(halves) * time.Second / 2)
		}
		equal(b, "progress without a backend", b.reported(), Progress{})
		b.fail("launch", nil)
		launchedAfter(maxRelaunchPause)
		equal(b, "leader", b.view(1).Leader, 2)

		b.pass(maxRelaunchPause + 1)
		b.set.process("raft").restart(errBroken)
		launchedAfter(minRelaunchPause)
	})
}

func TestOffersAreRepeatedUntilTheImageHasThem(t *testing.T) {
	onBroker(t, func(b *broker) {
		offers := []metadata.Offer{{Backend: "raft", Address: "host1"}}
		b.offered = offers
		b.startUnder(2)
		b.record(metadata.FeatureLevelRecord{Level: metadata.LatestFeatureLevel})
		equal(b, "offers", b.told().Offers, &offers)
		b.pass(interval)
		equal(b, "repeated", b.told().Offers, &offers)
		b.record(metadata.OffersRecord{Broker: 1, Offers: offers})
		b.pass(interval)
		equal(b, "once they are recorded", b.told(), logletreport.Report{})
		b.record(metadata.OffersRecord{Broker: 1})
		equal(b, "once they are lost", b.told().Offers, &offers)
	})
}

func TestFailureAppearsInTheOfferForAWhile(t *testing.T) {
	onBroker(t, func(b *broker) {
		why := strings.Repeat("x", maxTroubleBytes-1)
		b.offered = []metadata.Offer{{Backend: "raft"}}
		b.record(metadata.FeatureLevelRecord{Level: metadata.LatestFeatureLevel})
		b.fail("launch", errors.New(why+"é"))
		b.start()
		offers := *b.told().Offers
		equal(b, "trouble", offers[0].Trouble, why)
		b.record(metadata.OffersRecord{Broker: 1, Offers: offers})
		b.dissolve(false)
		b.pass(b.cfg.MaxLagTime - interval)
		equal(b, "too early", b.told(), logletreport.Report{})
		b.pass(interval)
		equal(b, "offers", b.told().Offers, &[]metadata.Offer{{Backend: "raft"}})
	})
}

// Invariant 6.
func TestRunningBackendDestroysOnlySpentGroups(t *testing.T) {
	for unclean, want := range map[bool][]string{false: {"destroy 2", "destroy 2"}, true: nil} {
		ledBy(t, 2, func(b *broker) {
			b.addLoglet()
			b.fail("destroy", errBroken)
			b.dissolve(unclean)
			b.fail("destroy", nil)
			b.pass(3 * savePause)
			b.want("disk", want...)
			b.wantLogged("cannot destroy", len(want)/2)
			b.want("process")
		})
	}
}

func TestBackendStopsWithItsLastLoglet(t *testing.T) {
	ledBy(t, 1, func(b *broker) {
		b.dissolve(false)
		b.want("process", "stop")
		b.want("disk", "discard")
		b.wantLogged("level=", 0)
		equal(b, "backends", len(b.set.Backends()), 0)
	})
}

// The metadata would give the group's id to another loglet.
func TestNothingRunsBesideAGroupThatIsNewerThanTheMetadata(t *testing.T) {
	for _, operation := range []string{"list", "set aside"} {
		onBroker(t, func(b *broker) {
			b.groups = []StoredGroup{{ID: theLoglet + 1}}
			b.fail(operation, errBroken)
			b.start()
			contains(b, b.took("exit"), operation+" the loglets of raft")
			b.want("process")
		})
	}
}

func TestLogletThatWasRemovedDuringAStopIsDiscarded(t *testing.T) {
	ledBy(t, 2, func(b *broker) {
		b.stop()
		b.dissolve(false)
		b.start()
		b.want("disk", "discard")
		equal(b, "a loglet of the future is removed", StoredGroup{ID: theLoglet + 1}.removed(b.img), false)
	})
}

func TestDrainedGroupStaysSpentUntilItIsDestroyed(t *testing.T) {
	ledBy(t, 2, func(b *broker) {
		b.addLoglet()
		b.orphan()
		b.pass(3 * interval)
		b.fail("destroy", errBroken)
		b.dissolve(true)
		b.pass(savePause)
		b.want("disk", "destroy 2", "destroy 2")
	})
}

func TestReturnToFormerOptionsIsNoFailure(t *testing.T) {
	ledBy(t, 2, func(b *broker) {
		b.fail("stop", ErrRelaunch)
		b.set.process("raft").restart(errBroken)
		synctest.Wait()
		b.fail("stop", nil)
		b.want("process", "stop", "launch")
		b.wantLogged("has failed", 0)
	})
}
