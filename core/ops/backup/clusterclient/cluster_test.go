package clusterclient

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol/adminrpc"
)

// leaderless is a cluster whose broker finds no controller.
type leaderless struct{}

func (leaderless) Close() {}

func (leaderless) Request(_ context.Context, _ int32, req kmsg.Request) (kmsg.Response, error) {
	if _, ok := req.(*kmsg.MetadataRequest); ok {
		return &kmsg.MetadataResponse{Brokers: []kmsg.MetadataResponseBroker{{NodeID: 1}}}, nil
	}
	return adminrpc.Response(kerr.NotController.Code, []byte("no answer from a controller")), nil
}

func TestBackupDoesNotWaitLongForALeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &Cluster{Conn: leaderless{}, Patience: time.Hour, LeaderPatience: 25 * time.Second, Meter: &Meter{}}
		began := time.Now()
		_, err := c.FirstState(t.Context())
		if took := time.Since(began); err == nil || !strings.Contains(err.Error(), "copy their data directories") || took < c.LeaderPatience || took > time.Minute {
			t.Errorf("got %v after %v", err, took)
		}
	})
}
