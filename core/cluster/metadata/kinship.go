package metadata

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/core/cluster/acl"
)

// IsLaterThan reports whether the image is later than another of the same cluster. Each restore or recovery begins with a
// higher broker epoch, and with indexes of its own.
func (i *Image) IsLaterThan(other *Image) bool {
	if i.NextBrokerEpoch != other.NextBrokerEpoch {
		return i.NextBrokerEpoch > other.NextBrokerEpoch
	}
	return i.Index > other.Index
}

// MayShareHistory reports whether two images with the same cluster id may belong to one cluster. A restore gives a
// cluster another Founding, so the other random values count too: the ids of topics, and the salted keys of users. So does a
// common ACL, which may be all that a cluster without passwords has kept of the backup that it was restored from.
func (i *Image) MayShareHistory(other *Image) bool {
	if i.Founding == other.Founding || i.Founding == "" || other.Founding == "" {
		return true
	}
	for t := range i.Topics() {
		if _, shared := other.TopicByID(t.ID); shared {
			return true
		}
	}
	for user, credentials := range i.users {
		for m, c := range credentials {
			if c.sameKey(other.users[user][m]) {
				return true
			}
		}
	}
	return slices.ContainsFunc(i.acls.Find(acl.AnyBinding()), other.acls.Has)
}

// CheckRollback fails if a rollback to the image names a user that has neither a password nor an ACL in it.
func (i *Image) CheckRollback(r acl.Rollback) error {
	for _, name := range r.Users {
		filter := acl.AnyBinding()
		filter.Principal = new(acl.UserPrefix + name)
		if _, stored := i.users[name]; !stored && len(i.acls.Find(filter)) == 0 {
			return fmt.Errorf("--restore-user %q: the backup has no password and no ACL of that user", name)
		}
	}
	return nil
}
