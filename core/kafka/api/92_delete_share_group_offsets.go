package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// deleteShareGroupOffsets answers DeleteShareGroupOffsets (key 92), v0.
func (a *shareAPI) deleteShareGroupOffsets(ctx context.Context, _ *Session, req *kmsg.DeleteShareGroupOffsetsRequest) (*kmsg.DeleteShareGroupOffsetsResponse, error) {
	return a.groups.DeleteShareGroupOffsets(ctx, req), nil
}
