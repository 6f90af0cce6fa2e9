package backendswitch

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/consensus"
)

// scriptedLaunches is a node whose launches have the given results, in turn.
type scriptedLaunches struct {
	Node
	results []error
}

func (n *scriptedLaunches) Launch(context.Context, Generation, consensus.OpenMode) (Backend, error) {
	err := n.results[0]
	n.results = n.results[1:]
	return nil, err
}

func TestTheNextBackendIsRelaunchedUntilItStarts(t *testing.T) {
	for name, tt := range map[string]struct {
		results []error
		want    error
	}{
		"its file returns": {[]error{fs.ErrNotExist, consensus.ErrInvalidArgument, nil}, nil},
		"its disk fails":   {[]error{fs.ErrNotExist, consensus.ErrStorageFailed, nil}, consensus.ErrStorageFailed},
		"the switch ends":  {slices.Repeat([]error{fs.ErrNotExist}, 10), context.DeadlineExceeded},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 5500*time.Millisecond)
			defer cancel()
			m := member{l: &Log{cfg: Config{Node: &scriptedLaunches{results: tt.results}}, log: slog.New(slog.DiscardHandler)}}
			if _, err := m.relaunch(ctx, Generation{}, consensus.OpenJoin, time.Second); !errors.Is(err, tt.want) {
				t.Errorf("%s: got %v, want %v", name, err, tt.want)
			}
		})
	}
}
