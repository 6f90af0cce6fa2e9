package restore

import (
	"testing"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/test/must"
)

func TestProvisionalDefaultIsNotReliedOn(t *testing.T) {
	withCluster(t, "a founder is missing", func(t *testing.T, c *fakeCluster) {
		point := c.newPoint("ab")
		point.Topics[0].Inherited = settingsOf("retention.ms=-1")
		c.save(point)
		c.apply(metadata.FileRecord(1, metadata.UUID{}, metadata.Static{"log.retention.ms": "3"}))
		result, err := c.runAsPlanned()
		must.NoError(t, err)
		wantLine(t, result.Topics[0].Changes, "has not agreed on a default: retention.ms")
		if got := c.img.Config(metadata.ResourceOf(metadata.TopicResource, "orders")); got["retention.ms"] != "-1" {
			t.Errorf("the topic has the settings %v", got)
		}
	})
}

func TestShorterLifetimeIsLeftOut(t *testing.T) {
	for _, name := range []string{"offsets.retention.minutes", "transactional.id.expiration.ms", "producer.id.expiration.ms"} {
		for value, added := range map[string]bool{"5": false, "2000000000": true} {
			withCluster(t, name+"="+value, func(t *testing.T, c *fakeCluster) {
				point := c.newPoint("ab")
				point.Metadata = snapshotOf(t, imageOf(t, clusterSetting(name, value)))
				c.save(point)
				result, err := c.runAsPlanned()
				must.NoError(t, err)
				if got := c.img.Defines(clusterSetting(name, value)); got != added {
					t.Errorf("added: %t, with the warnings %q", got, result.Warnings)
				}
			})
		}
	}
}
