package mirror

import (
	"fmt"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/mirror/copier"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
)

// retentionEffect is what becomes of a topic's retention, which does not apply until its promotion.
type retentionEffect int

const (
	retentionAsBefore retentionEffect = iota // it deletes nothing, or what the source would
	retentionBegins                          // it may delete records at once
	retentionLifted                          // it is turned off, because it would delete records that the source has kept, or that only this copy has
)

func (p *promotion) config(t *metadata.Topic) metadata.TopicConfig {
	return p.img.TopicConfig(t.Name, p.img.BrokerConfig(p.cfg.BrokerID, p.cfg.Static)).Expected()
}

// retention decides on a topic. checked is set if it has followed the source until now.
func (p *promotion) retention(t *metadata.Topic, checked bool) retentionEffect {
	how, _ := p.img.MirrorTopic(t.ID)
	ours := p.config(t)
	theirs := ours.With(settingsMap(how.Settings))
	switch {
	case !ours.Deletes() || ours.RetentionMillis() < 0 && ours.RetentionBytes() < 0:
		return retentionAsBefore
	case keepsLess(ours, theirs):
		return retentionLifted
	case checked:
		return retentionAsBefore
	case isHalted(p.img, t) || p.isOutdated(t, ours.RetentionMillis()):
		return retentionLifted
	}
	return retentionBegins
}

// keepsLess reports whether settings that were changed here would delete records that the source has kept.
func keepsLess(ours, theirs metadata.TopicConfig) bool {
	less := func(a, b int64) bool { return a >= 0 && (b < 0 || a < b) }
	return !theirs.Deletes() || less(ours.RetentionMillis(), theirs.RetentionMillis()) || less(ours.RetentionBytes(), theirs.RetentionBytes())
}

// isOutdated reports whether a partition may have been waiting for so long that all its records have expired.
func (p *promotion) isOutdated(t *metadata.Topic, retentionMillis int64) bool {
	for n := range t.Partitions {
		r := p.reports[copier.ID{Topic: t.ID, Partition: int32(n)}]
		if r.State == mirrors.Waiting && (r.Followed.IsZero() || retentionMillis >= 0 && p.clock.Now().Sub(r.Followed).Milliseconds() > retentionMillis) {
			return true
		}
	}
	return false
}

func limitsOf(c metadata.TopicConfig) string {
	return fmt.Sprintf("--config retention.ms=%d --config retention.bytes=%d", c.RetentionMillis(), c.RetentionBytes())
}

func (p *promotion) retentionWarnings(checked bool) (warnings []string) {
	var begins []string
	for _, t := range p.topics {
		switch p.retention(t, checked) {
		case retentionBegins:
			begins = append(begins, t.Name)
		case retentionLifted:
			warnings = append(warnings, fmt.Sprintf("topic %s may hold the only copy of old records, so its retention was turned off; 'quorate topic alter %[1]s %s' turns it on, and deletes them", t.Name, limitsOf(p.config(t))))
		}
	}
	if len(begins) > 0 {
		warnings = append(warnings, "retention applies from now on, and its next check deletes the records beyond retention.ms or retention.bytes in: "+listed(begins))
	}
	return warnings
}
