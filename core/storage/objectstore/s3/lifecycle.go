package s3

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/lifecycle"

	"github.com/quorate/quorate/core/storage/objectstore"
)

// Hazard implements objectstore.Inspector. Many services and keys do not allow reading the rules, so a refusal is no hazard.
func (s *Store) Hazard(ctx context.Context) (_ objectstore.Hazard, known bool) {
	return s.firstHazard(ctx, topicPrefix.MatchString)
}

// HazardIn serves objectstore.HazardIn.
func (s *Store) HazardIn(ctx context.Context, folders []string) (_ objectstore.Hazard, known bool) {
	return s.firstHazard(ctx, func(prefix string) bool {
		return slices.ContainsFunc(folders, func(f string) bool { return strings.HasPrefix(f, prefix) || strings.HasPrefix(prefix, f) })
	})
}

// firstHazard returns the rule that applies first. mayBegin reports whether the name of an object may have a prefix.
func (s *Store) firstHazard(ctx context.Context, mayBegin func(prefix string) bool) (first objectstore.Hazard, known bool) {
	config, err := s.client.GetBucketLifecycle(ctx, s.bucket)
	if err != nil {
		return first, codeOf(err) == "NoSuchLifecycleConfiguration" || codeOf(err) == "AccessDenied"
	}
	for _, r := range config.Rules {
		days, takes := takesAfter(r)
		after := time.Duration(min(days, 100*365)) * 24 * time.Hour
		if takes && r.Status == "Enabled" && s.selectedBy(r, mayBegin) && (first == objectstore.Hazard{} || after < first.After) {
			first = objectstore.Hazard{After: after, Description: fmt.Sprintf(
				"the lifecycle rule %q of bucket %s expires or archives objects after %d days; exclude the prefix of tiering/url from it", r.ID, s.bucket, days)}
		}
	}
	return first, true
}

// isArchive reports whether the objects of a storage class must be restored before they can be read.
func isArchive(class string) bool { return class == "GLACIER" || class == "DEEP_ARCHIVE" }

// takesAfter returns the age at which a rule makes objects unreadable. It is 0 for a rule with a date.
func takesAfter(r lifecycle.Rule) (days int64, takes bool) {
	if isArchive(r.Transition.StorageClass) {
		return int64(r.Transition.Days), true
	}
	return int64(r.Expiration.Days), !r.Expiration.IsDaysNull() || !r.Expiration.IsDateNull()
}

// topicPrefix matches the beginnings of the names of chunks.
var topicPrefix = regexp.MustCompile(`^([0-9a-f]{0,32}$|[0-9a-f]{32}/)`)

// selectedBy reports whether a rule can apply to chunks, which have no tags.
func (s *Store) selectedBy(r lifecycle.Rule, mayBegin func(prefix string) bool) bool {
	f := r.RuleFilter
	prefix := cmp.Or(r.Prefix, f.Prefix, f.And.Prefix)
	rest, inside := strings.CutPrefix(prefix, s.prefix)
	return f.Tag.IsEmpty() && len(f.And.Tags) == 0 && (strings.HasPrefix(s.prefix, prefix) || inside && mayBegin(rest))
}
