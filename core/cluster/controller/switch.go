package controller

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

// switchTag is the tagged field of a heartbeat that holds a broker's report on a switch of backends, and of
// the response that holds the controller's status. Both are omitted while there is nothing to say.
const switchTag = 10004

// Switches exchanges messages about switches of the consensus backend through heartbeats.
// *backendswitch.Log implements it. No method may block.
type Switches interface {
	// Report returns this broker's message, and a channel that is closed when it changes.
	Report() ([]byte, <-chan struct{})
	// Heard passes a broker's message to the active controller, and returns the reply.
	Heard(broker int32, report []byte) (status []byte)
	// Told passes that reply to the broker.
	Told(status []byte)
}

// noSwitches is the Switches of a broker whose backend is fixed.
type noSwitches struct{}

func (noSwitches) Report() ([]byte, <-chan struct{}) { return nil, nil }
func (noSwitches) Heard(int32, []byte) []byte        { return nil }
func (noSwitches) Told([]byte)                       {}

func (c Config) switches() Switches {
	if c.Switches == nil {
		return noSwitches{}
	}
	return c.Switches
}

func setSwitchMessage(tags *kmsg.Tags, message []byte) {
	if len(message) > 0 {
		tags.Set(switchTag, message)
	}
}

func switchMessage(tags *kmsg.Tags) (message []byte) {
	tags.Each(func(tag uint32, value []byte) {
		if tag == switchTag {
			message = value
		}
	})
	return message
}

// RecordSwitch commits the next step of a switch, in a round of its own. It fails if this broker is not the
// active controller, or if next cannot follow the committed state.
func (c *Controller) RecordSwitch(ctx context.Context, next metadata.Switch) error {
	t := c.active.Load()
	if t == nil {
		return errNotController()
	}
	a := &ask{step: &next, answer: make(chan answer, 1)}
	select {
	case t.steps <- a:
		return t.await(ctx, a).err
	case <-t.over:
		return errNotController()
	case <-ctx.Done():
		return fmt.Errorf("record a step of the switch: %w", ctx.Err())
	}
}

// Silent reports whether this broker is the active controller and counts another as dead. The image does
// not show that during a freeze.
func (c *Controller) Silent(broker int32) bool {
	t := c.active.Load()
	return t != nil && t.live.expired(broker, time.Now())
}

// stepInbox returns the channel for steps, or nil while a round is in flight.
func (t *term) stepInbox() <-chan *ask {
	if t.closed || t.inFlight != nil {
		return nil
	}
	return t.steps
}

// startStep proposes a step of a switch. No other record shares its round, so none can follow a freeze.
func (t *term) startStep(ctx context.Context, a *ask) {
	if !a.take() {
		return
	}
	img := t.c.images.Current()
	r := newRound(t, img, time.Now())
	var err error = protocol.Errorf(protocol.InvalidRequest, "the switch has moved on since this step was decided")
	if a.step.Follows(img.Switch) {
		err = r.draft.stage(metadata.SwitchRecord{Switch: *a.step})
	}
	r.replies = append(r.replies, reply{ask: a, err: err, to: len(r.draft.steps)})
	t.launch(ctx, r, img)
}

// turnAway tells the waiting requests to retry, as during an election. Holding them would also hold the
// heartbeats that share their connections, and sessions would expire.
func (t *term) turnAway() {
	for _, a := range t.waiting {
		a.reply(nil, 0, errNotController())
	}
	t.waiting = nil
}
