package api

import (
	"context"

	"github.com/quorate/quorate/protocol/adminrpc"
)

// enforcedReport is a adminrpc.Report with the field "enforced", which release 06776868 reads. Without it, that release
// restores a backup regardless of the free space. Delete this file once 06776868 is no longer the previous release.
type enforcedReport struct {
	adminrpc.Report
	Space enforcedSpace `json:"space"`
}

type enforcedSpace struct {
	adminrpc.Space
	Enforced bool `json:"enforced"`
}

func withEnforced(r adminrpc.Report) enforcedReport {
	return enforcedReport{Report: r, Space: enforcedSpace{Space: r.Space, Enforced: true}}
}

func (a *storageAPI) describeEnforced(ctx context.Context, c access, args struct{}) (enforcedReport, error) {
	report, err := a.describeStorage(ctx, c, args)
	return withEnforced(report), err
}
