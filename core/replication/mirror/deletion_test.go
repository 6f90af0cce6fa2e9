package mirror

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/quota"
	"github.com/quorate/quorate/core/replication/mirror/copier"
	"github.com/quorate/quorate/core/replication/mirror/source"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
)

type fixedImage struct {
	copier.Images
	img *metadata.Image
}

func (f fixedImage) Current() *metadata.Image { return f.img }

func TestForcedPromotionSavesOldRecords(t *testing.T) {
	const lifted, begins = "retention was turned off", "retention applies from now on"
	for name, tt := range map[string]struct {
		ours, theirs string
		waiting      time.Duration
		want         string
	}{
		"no limits":                  {ours: "retention.ms=-1"},
		"the same limit":             {ours: "retention.ms=5", theirs: "retention.ms=5", want: begins},
		"no time here":               {ours: "retention.ms=0", theirs: "retention.ms=5", want: lifted},
		"no bytes here":              {ours: "retention.ms=-1 retention.bytes=0", theirs: "retention.bytes=5", want: lifted},
		"no time at the source":      {ours: "retention.ms=5", theirs: "retention.ms=0", want: begins},
		"no limit at the source":     {ours: "retention.ms=5", theirs: "retention.ms=-1", want: lifted},
		"the source only compacts":   {ours: "retention.ms=5", theirs: "cleanup.policy=compact", want: lifted},
		"waiting for the retention":  {ours: "retention.ms=1000", theirs: "retention.ms=1000", waiting: time.Second, want: begins},
		"waiting for longer":         {ours: "retention.ms=0", theirs: "retention.ms=0", waiting: time.Second, want: lifted},
		"waiting, with a size limit": {ours: "retention.ms=-1 retention.bytes=5", theirs: "retention.bytes=5", waiting: time.Second, want: begins},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				records := []metadata.Record{metadata.MirrorTopicRecord{TopicID: payID, Source: "old", Settings: strings.Fields(tt.theirs)}}
				for name, value := range settingsMap(strings.Fields(tt.ours)) {
					records = append(records, metadata.ConfigRecord{Resource: metadata.ResourceOf(metadata.TopicResource, "pay"), Name: name, Value: &value})
				}
				v, img := scene(t, "live", records...)
				pay, _ := img.Topic("pay")
				report := copier.Report{Followed: time.Now().Add(-tt.waiting)}
				if tt.waiting > 0 {
					report.State = mirrors.Waiting
				}
				p := promotion{overseer: v.overseer("old"), img: img, topics: []*metadata.Topic{pay}, reports: map[copier.ID]copier.Report{{Topic: payID}: report}}
				wantText(t, strings.Join(p.retentionWarnings(false), "\n"), tt.want)
			})
		})
	}
}

func TestOnlyCopiedQuotasChange(t *testing.T) {
	for name, tt := range map[string]struct {
		ours, theirs float64 // 0 for none
		copied       bool
		want         string // the new rates
	}{
		"new":                   {0, 5, false, "[5]"},
		"unchanged":             {5, 5, true, "[]"},
		"changed at the source": {5, 6, true, "[6]"},
		"removed at the source": {5, 0, true, "[0]"},
		"set on both sides":     {5, 6, false, "[]"},
		"set only here":         {5, 0, false, "[]"},
	} {
		t.Run(name, func(t *testing.T) {
			q := metadata.ClientQuotaRecord{Entity: quota.Entity{User: quota.Named("a b")}, Kind: quota.Produce, Rate: tt.ours}
			records := []metadata.Record{q}
			if tt.copied {
				records = append(records, metadata.MirrorMarkRecord{Source: "old", Kind: metadata.QuotaMark, Name: quotaMark(q)})
			}
			v, img := scene(t, "", records...)
			v.cfg.Images = fixedImage{img: img}
			var theirs []metadata.ClientQuotaRecord
			if q.Rate = tt.theirs; q.Rate > 0 {
				theirs = append(theirs, q)
			}
			var rates []float64
			for _, rule := range v.quotaChanges(theirs) {
				if rates = append(rates, rule.Quota.Rate); rule.Quota.Entity != q.Entity {
					t.Errorf("changed the quota of %v", rule.Quota.Entity)
				}
			}
			wantText(t, fmt.Sprint(rates), tt.want)
		})
	}
}

// A default of this cluster could delete records that the source keeps.
func TestTopicNeedsTheSourcesRetention(t *testing.T) {
	const vital = "cleanup.policy=delete retention.bytes=-1 retention.ms=5"
	for name, tt := range map[string]struct{ theirs, want string }{
		"complete":                {vital, vital},
		"another one is invalid":  {vital + " segment.ms=x", vital},
		"not tiered":              {vital + " remote.storage.enable=false local.retention.ms=1", vital},
		"retention.ms is missing": {"cleanup.policy=delete retention.bytes=-1", ""},
		"an unknown policy":       {vital + " cleanup.policy=archive", ""},
	} {
		v, img := scene(t, "new")
		v.cfg.Images = fixedImage{img: img}
		v.cfg.Static = metadata.Static{"remote.log.storage.system.enable": "true"}
		got, err := v.settingsOf("pay", source.Settings{Values: settingsMap(strings.Fields(tt.theirs))})
		if strings.Join(got, " ") != tt.want || (err != nil) != (tt.want == "") {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
	}
}
