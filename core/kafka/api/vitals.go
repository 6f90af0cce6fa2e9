package api

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/view/causes"
)

// Vitals gives operators this broker's own view of its links and disks.
type Vitals interface {
	View(context.Context) causes.View
}

// describeVitals answers also while this broker has lost the cluster, which is when it matters.
func (a *storageAPI) describeVitals(ctx context.Context, _ access, _ struct{}) (causes.View, error) {
	view := causes.View{Broker: a.self.id, Index: a.images.Current().Index}
	if a.vitals != nil {
		view = a.vitals.View(ctx)
	}
	view.Authorization = authorizationOf(a.auth.policy)
	return view, nil
}

func authorizationOf(p *acl.Policy) *causes.Authorization {
	users := slices.Compact(slices.Sorted(slices.Values(p.SuperUsers)))
	digest := sha256.Sum256([]byte(strings.Join(users, ";")))
	return &causes.Authorization{Enabled: p.Enabled, AllowIfNoACL: p.AllowIfNoACL, SuperUsers: hex.EncodeToString(digest[:])}
}
