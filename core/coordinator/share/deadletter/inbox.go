package deadletter

import (
	"context"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/coordinator/share/statestore"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/adminrpc"
)

// Call is the name under which a broker sends a Parcel to another's Inbox.
const Call = "share.deadletters"

// appendTimeout is how long an Inbox waits for replication.
const appendTimeout = 5 * time.Second

// Parcel is a batch of dead letters for one partition.
type Parcel struct {
	statestore.Key
	Batch []byte
}

// Inbox appends dead letters to the partitions that this broker leads.
type Inbox struct {
	Image    func() *metadata.Image
	Replicas *replica.Manager
}

// Append answers Call. It returns no obstacle once the parcel is acknowledged as for acks=all. The error is always nil.
func (in Inbox) Append(ctx context.Context, parcel Parcel) (*Obstacle, error) {
	img := in.Image()
	topic, ok := img.TopicByID(parcel.Topic)
	switch {
	case !ok:
		return &Obstacle{Cause: adminrpc.LettersNoLeader}, nil
	case !takesLetters(img, topic.Name): // the sender's metadata may be older
		return &Obstacle{Cause: adminrpc.LettersNotEnabled}, nil
	}
	p, err := in.Replicas.Partition(parcel.Topic, parcel.Partition)
	if err != nil {
		return obstacleOf(adminrpc.LettersNoLeader, "", err), nil
	}
	if err := appendDurably(ctx, p, parcel.Batch); err != nil {
		return obstacleOf(causeOf(err, p), "", err), nil
	}
	return nil, nil
}

func appendDurably(ctx context.Context, p *replica.Partition, batch []byte) error {
	deadline := time.Now().Add(appendTimeout)
	appended, err := p.Append(batch, replica.AcksAll, replica.AppendOptions{Deadline: deadline})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	return p.AwaitAcks(ctx, appended, replica.AcksAll)
}

func causeOf(err error, p *replica.Partition) adminrpc.LetterCause {
	switch protocol.CodeOf(err) {
	case protocol.NotLeaderOrFollower, protocol.KafkaStorageError:
		return adminrpc.LettersNoLeader
	case protocol.NotEnoughReplicas, protocol.NotEnoughReplicasAfterAppend, protocol.RequestTimedOut:
		if p.IsFull() {
			return adminrpc.LettersFull
		}
		return adminrpc.LettersFewReplicas
	case protocol.MessageTooLarge, protocol.RecordListTooLarge:
		return adminrpc.LettersTooLarge
	default:
		return adminrpc.LettersRefused
	}
}

// takesLetters reports whether a topic is enabled for dead letters. Brokers have no default for that.
func takesLetters(img *metadata.Image, topic string) bool {
	return img.TopicConfig(topic, metadata.BrokerConfig{}).TakesDeadLetters()
}
