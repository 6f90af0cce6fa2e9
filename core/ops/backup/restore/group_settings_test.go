package restore

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/ops/backup/repository"
	"github.com/quorate/quorate/test/must"
)

func groupSettings(text string) (records []metadata.Record) {
	for name, value := range settingsOf(text) {
		records = append(records, metadata.ConfigRecord{Resource: resourceOf("workers"), Name: name, Value: &value})
	}
	return records
}

func TestAGroupArrivesWithItsSettings(t *testing.T) {
	type records = []metadata.Record
	const (
		plain  = "share.isolation.level=read_committed consumer.session.timeout.ms=50000"
		copies = settings.DeadLetterCopy + "=true"
		named  = settings.DeadLetterTopic + "=dlq.jobs"
		full   = named + " " + copies
	)
	orders, originalID, otherID := Options{Topics: []string{"orders"}}, metadata.UUID{7}, metadata.UUID{8}
	original, foreign := topicRecords("dlq.jobs", originalID), topicRecords("dlq.jobs", otherID)
	restored := slices.Concat(foreign, records{
		metadata.MirrorRecord{Source: metadata.RestoreSource},
		metadata.MirrorMarkRecord{MirrorMark: metadata.RestoredMark(otherID, Options{}.origin("P", &repository.Topic{ID: fmt.Sprintf("%x", originalID[:])}))},
	})
	for name, tt := range map[string]struct {
		opts                 Options
		saved, want, warning string
		here                 records
		idle                 string
	}{
		"a named topic":              {opts: orders, saved: plain, want: plain},
		"everything":                 {saved: plain, want: plain},
		"until":                      {opts: Options{Topics: orders.Topics, Until: writtenAt(0)}, saved: plain, want: plain, warning: "start at the beginning"},
		"another name":               {opts: Options{Topics: orders.Topics, As: "old"}, saved: plain},
		"a skipped group":            {opts: Options{Topics: orders.Topics, SkipGroups: pattern("workers")}, saved: plain},
		"a group with other work":    {opts: orders, saved: plain, idle: "workers", warning: "consumer.session.timeout.ms=50000, share.isolation.level=read_committed: a group of that name is in use"},
		"other work, and everything": {saved: full, idle: "workers", warning: named + ": a group of that name is in use"},
		"the same value here":        {opts: orders, saved: plain, here: groupSettings("consumer.session.timeout.ms=50000"), want: plain},
		"another value here":         {opts: orders, saved: copies, here: groupSettings(settings.DeadLetterCopy + "=false"), want: settings.DeadLetterCopy + "=false", warning: copies + ": it keeps"},
		"the original topic":         {opts: orders, saved: full, here: original, want: full},
		"a topic restored before":    {opts: orders, saved: full, here: restored, want: full},
		"a missing topic":            {opts: orders, saved: full, want: full, warning: "or create it after this restore"},
		"someone else's topic":       {opts: orders, saved: full, here: foreign, want: copies, warning: "does not get " + named},
		"the same, with everything":  {saved: full, here: foreign, want: copies, warning: "does not get " + named},
		"another topic is set here":  {opts: orders, saved: full, here: groupSettings(settings.DeadLetterTopic + "=dlq.x"), want: settings.DeadLetterTopic + "=dlq.x", warning: "does not get " + copies},
		"a topic without the prefix": {opts: orders, saved: settings.DeadLetterTopic + "=orders", want: settings.DeadLetterTopic + "=orders", warning: "prefix is dlq."},
		"only the dead-letter topic": {opts: Options{Topics: orders.Topics, SkipGroups: pattern("workers")}, saved: settings.DeadLetterTopic + "=orders", warning: "gets no offsets"},
	} {
		withCluster(t, name, func(t *testing.T, c *fakeCluster) {
			point, saved := c.newPoint("ab"), groupSettings(tt.saved)
			if tt.saved == full {
				saved = append(saved, original...)
			}
			point.Metadata = snapshotOf(t, imageOf(t, saved...))
			point.Offsets = []repository.Offset{{Group: "workers", Share: true, Topic: "orders", Offset: 1}}
			c.save(point)
			c.apply(tt.here...)
			c.opts, c.idleGroup = tt.opts, tt.idle
			result, err := c.runAsPlanned()
			must.NoError(t, err)
			if got := c.img.Config(resourceOf("workers")); !maps.Equal(got, settingsOf(tt.want)) {
				t.Errorf("the group has %v, want %s", got, tt.want)
			}
			wantLine(t, result.Warnings, tt.warning)
		})
	}
}
