//go:build integration

package crash

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
)

// ends returns each partition's end offset. A backend may still be electing a leader when the node is ready.
func (w *world) ends(ctx context.Context, client *kgo.Client) (ends map[int32]int64, err error) {
	waited := lab.Await(ctx, "the end offsets", func(ctx context.Context) (bool, string) {
		ends, err = listEnds(ctx, client)
		return !kerr.IsRetriable(err), fmt.Sprint(err)
	})
	return ends, errors.Join(err, waited)
}

func listEnds(ctx context.Context, client *kgo.Client) (map[int32]int64, error) {
	listed, err := kadm.NewClient(client).ListEndOffsets(ctx, topic)
	if err != nil {
		return nil, err
	}
	ends := map[int32]int64{}
	listed.Each(func(o kadm.ListedOffset) {
		ends[o.Partition] = o.Offset
		if o.Err != nil {
			err = o.Err
		}
	})
	return ends, err
}
