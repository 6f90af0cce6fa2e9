package controller

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// namePlugins has every broker report the names of the plugins in its backends a and b.
func (s steering) namePlugins(ofA, ofB string) {
	var records []metadata.Record
	for id := int32(1); id <= 4; id++ {
		offers := offersOf(id, "").(metadata.OffersRecord)
		offers.Offers[0].Plugin, offers.Offers[1].Plugin = ofA, ofB
		records = append(records, offers)
	}
	s.commit(records...)
}

func TestTopicsMayNameTheirPlugin(t *testing.T) {
	const settled = "leader 1, epoch 1, ISR [1 2 3]"
	s := carriedSteering(t)
	s.namePlugins("toy", "")
	s.set("quorate.replication", "Toy")
	s.want("toy", "", settled)

	// A second section with the same plugin moves nothing, but new topics must choose.
	s.namePlugins("toy", "toy")
	s.want("toy", "", settled)
	if got := creating("t", 1, 3, "quorate.replication=toy")(s.trial, true); !strings.Contains(got, "several backends have the plugin toy; use one of: a, b") {
		t.Errorf("got %q", got)
	}

	// Nor does a section of that name, until all members have it.
	withSection := func(id int32) metadata.Record {
		offers := offersOf(id, "").(metadata.OffersRecord)
		offers.Offers = append(offers.Offers, metadata.Offer{Backend: "toy", Address: fmt.Sprint(id, ":3"), MaxGroups: 3})
		return offers
	}
	s.commit(withSection(1), withSection(2))
	s.want("toy", "", settled)
	s.commit(withSection(3))
	s.want("a", "leaving a", settled)
}

func TestTopicFollowsItsPluginAndNotItsSection(t *testing.T) {
	s := carriedSteering(t)
	s.namePlugins("toy", "")
	s.set("quorate.replication", "toy")
	s.namePlugins("another", "")
	s.seal(1, 1, 1, 2, 3)
	s.want("isr", "broker 1 does not have the backend toy", "leader 1, epoch 2, ISR [1 2 3]")
	if got := creating("t", 1, 3, "quorate.replication=toy")(s.trial, true); !strings.HasSuffix(got, "use one of: isr, a, another, b.") {
		t.Errorf("got %q", got)
	}
	if got := creating("t", 6, 3, "quorate.replication=another")(s.trial, true); got != "" {
		t.Errorf("got %q", got)
	}
}
