package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// alterShareGroupOffsets answers AlterShareGroupOffsets (key 91), v0.
func (a *shareAPI) alterShareGroupOffsets(ctx context.Context, _ *Session, req *kmsg.AlterShareGroupOffsetsRequest) (*kmsg.AlterShareGroupOffsetsResponse, error) {
	return a.groups.AlterShareGroupOffsets(ctx, req), nil
}
