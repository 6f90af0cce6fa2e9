package consume

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient/clienterror"
)

// The member epochs with a meaning of their own.
const (
	epochToJoin  = 0
	epochToLeave = -1
)

// shareAssignment is replaced, never changed.
type shareAssignment = kmsg.ShareGroupHeartbeatResponseAssignment

// shareMember keeps a membership in a share group.
type shareMember struct {
	client    *kgo.Client
	group, id string
	topics    []string
	timeout   time.Duration // of one request

	epoch    int32
	assigned atomic.Pointer[shareAssignment]
}

func newShareMember(client *kgo.Client, group string, topics []string, timeout time.Duration) *shareMember {
	return &shareMember{client: client, group: group, id: uuid.NewString(), topics: topics, timeout: timeout}
}

// during joins the group, calls work, and leaves. The context of work also ends if the group refuses the member.
func (m *shareMember) during(ctx context.Context, work func(context.Context) error) error {
	pause, err := m.stay(ctx)
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(ctx)
	refused := make(chan error, 1)
	go func() {
		defer stop()
		refused <- m.keepAlive(ctx, pause)
	}()
	err = work(ctx)
	stop()
	err = cmp.Or(err, <-refused)

	m.epoch = epochToLeave
	if _, failed := m.heartbeat(ctx); failed != nil && !isForgotten(failed) {
		return cmp.Or(err, clienterror.Of("leave group "+m.group, failed))
	}
	return err
}

func (m *shareMember) keepAlive(ctx context.Context, pause time.Duration) (err error) {
	for err == nil {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(pause):
			pause, err = m.stay(ctx)
		}
	}
	return err
}

// stay sends a heartbeat, and returns the time until the next one. An error is final.
func (m *shareMember) stay(ctx context.Context) (time.Duration, error) {
	resp, err := m.heartbeat(ctx)
	if err != nil {
		if isForgotten(err) && m.epoch != epochToJoin {
			m.epoch = epochToJoin
		} else if fatal(ctx, err) != nil {
			return 0, clienterror.Of("join group "+m.group, err)
		}
		return idleRound, nil
	}
	m.epoch = resp.MemberEpoch
	if resp.Assignment != nil {
		m.assigned.Store(resp.Assignment)
	}
	return max(time.Duration(resp.HeartbeatIntervalMillis)*time.Millisecond, idleRound), nil
}

// heartbeat is not interrupted, so that a join cannot arrive after the leave.
func (m *shareMember) heartbeat(ctx context.Context) (*kmsg.ShareGroupHeartbeatResponse, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), m.timeout)
	defer cancel()
	req := kmsg.NewPtrShareGroupHeartbeatRequest()
	req.GroupID, req.MemberID, req.MemberEpoch, req.SubscribedTopicNames = m.group, m.id, m.epoch, m.topics
	resp, err := req.RequestWith(ctx, m.client)
	if err != nil {
		return nil, err
	}
	return resp, clienterror.ExplainCode(resp.ErrorCode, resp.ErrorMessage)
}

// isForgotten reports whether the group no longer has the member.
func isForgotten(err error) bool {
	return errors.Is(err, kerr.UnknownMemberID) || errors.Is(err, kerr.FencedMemberEpoch) || errors.Is(err, kerr.GroupIDNotFound)
}
