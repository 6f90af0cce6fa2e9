package api

import (
	"context"

	"github.com/quorate/quorate/core/view/causes"
)

// Vitals gives operators this broker's own view of its links and disks.
type Vitals interface {
	View(context.Context) causes.View
}

// describeVitals answers also while this broker has lost the cluster, which is when it matters.
func (a *storageAPI) describeVitals(ctx context.Context, _ access, _ struct{}) (causes.View, error) {
	if a.vitals == nil {
		return causes.View{Broker: a.self.id, Index: a.images.Current().Index}, nil
	}
	return a.vitals.View(ctx), nil
}
