package api

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
)

func TestTheServedLevelsAreAdvertised(t *testing.T) {
	a := &connectionAPI{images: published{metadata.Empty()}}
	versions := kmsg.NewPtrApiVersionsResponse()
	a.addFeatures(versions)
	if f := versions.SupportedFeatures[0]; f.MinVersion != metadata.LowestServedLevel || f.MaxVersion != metadata.LatestFeatureLevel {
		t.Errorf("got %+v, want the levels %d to %d", f, metadata.LowestServedLevel, metadata.LatestFeatureLevel)
	}
}
