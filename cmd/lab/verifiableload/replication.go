package verifiableload

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/core/adminclient/logletstatus"
	"github.com/quorate/quorate/core/sleep"
)

const (
	// ReplicationSetting is the topic setting that chooses the mechanism.
	ReplicationSetting = "quorate.replication"
	// ISR is its value for in-sync replicas. Any other value names a backend.
	ISR = logletstatus.InSyncReplicas
)

const (
	awaitEvery = 50 * time.Millisecond
	watchEvery = 500 * time.Millisecond
	// askTimeout ends a question to a frozen broker, so that the next one can reach another.
	askTimeout = 5 * time.Second
)

// Replication is a topic and the mechanism that should replicate it. A topic reaches a backend only some time after it
// was created, and may fall back to in-sync replicas at any time.
type Replication struct {
	Client           *kgo.Client
	Topic, Mechanism string
}

// AstrayError is returned by Await if the cluster answered, but a partition was not on the mechanism.
type AstrayError struct{ Topic, Mechanism, Why string }

func (e *AstrayError) Error() string {
	return fmt.Sprintf("topic %s did not move to %s in time: %s", e.Topic, e.Mechanism, e.Why)
}

// Await waits until every partition is on the mechanism.
func (r Replication) Await(ctx context.Context) error { return r.await(ctx, r.Astray) }

func (r Replication) await(ctx context.Context, astray func(context.Context) (string, error)) error {
	var seen error
	for {
		why, err := astray(ctx)
		switch {
		case err == nil && why == "":
			return nil
		case err == nil:
			seen = &AstrayError{r.Topic, r.Mechanism, why}
		case seen == nil || ctx.Err() == nil:
			seen = fmt.Errorf("ask how topic %s is replicated: %w", r.Topic, err)
		}
		if err := sleep.OrError(ctx, awaitEvery); errors.Is(err, context.Canceled) {
			return err
		} else if err != nil {
			return seen
		}
	}
}

// Watch calls measure, and returns why a partition was first seen off the mechanism meanwhile or right afterwards, or
// "" if none was. A broker that does not answer is no fallback, because measure may be disturbing the cluster.
func (r Replication) Watch(ctx context.Context, measure func() error) (fellBack string, err error) {
	return watch(ctx, r.fallenBack, measure)
}

func watch(ctx context.Context, astray func(context.Context) (string, error), measure func() error) (fellBack string, err error) {
	watching, stop := context.WithCancel(ctx)
	seen := make(chan string, 1)
	go func() {
		defer close(seen)
		for sleep.For(watching, watchEvery) {
			if why, err := astray(watching); err == nil && why != "" {
				seen <- why
				return
			}
		}
	}()
	err = measure()
	stop()
	if fellBack = <-seen; fellBack == "" && err == nil {
		if why, unanswered := astray(ctx); unanswered == nil {
			fellBack = why
		}
	}
	return fellBack, err
}

// Astray says which partitions are not on the mechanism and why, or returns "" if all are.
func (r Replication) Astray(ctx context.Context) (string, error) {
	topic, err := r.ask(ctx)
	if err != nil || topic.Settled(r.Mechanism) {
		return "", err
	}
	if reasons := topic.Reasons(); len(reasons) > 0 {
		return reasons[0].String(), nil
	}
	return fmt.Sprintf("its %s is %s", ReplicationSetting, topic.Mechanism()), nil
}

// fallenBack is like Astray, but ignores partitions that are on the mechanism and merely between two leaders.
func (r Replication) fallenBack(ctx context.Context) (string, error) {
	topic, err := r.ask(ctx)
	if err != nil {
		return "", err
	}
	for _, reason := range topic.Reasons() {
		if reason.Now != r.Mechanism {
			return reason.String(), nil
		}
	}
	if topic.Mechanism() != r.Mechanism {
		return fmt.Sprintf("its %s is %s", ReplicationSetting, topic.Mechanism()), nil
	}
	return "", nil
}

func (r Replication) ask(ctx context.Context) (logletstatus.Topic, error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	report, err := logletstatus.Ask(ctx, r.Client, r.Topic)
	return report.Topics[r.Topic], err
}
