package deadletter

import (
	"context"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/semaphore"

	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/cluster/logratelimit"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/clustertime"
	"github.com/quorate/quorate/core/coordinator/share/statestore"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/protocol/adminrpc"
)

const (
	// readers is how many writes may hold a batch of the log at a time, with its decompressed records.
	readers = 2
	// sendingBytes bounds the parcels that are on their way. Each counts at least minSendingBytes.
	sendingBytes    = 32 << 20
	minSendingBytes = 64 << 10
	// callTimeout bounds a call to another broker, whose answer may wait for an earlier one on its connection.
	callTimeout = 2*appendTimeout + time.Second
	// lanes is the number of connections to each broker, so that a stalled partition delays only some of the others.
	lanes = 4
)

// Config connects a Writer to its broker.
type Config struct {
	Self   int32
	Static metadata.Static
	Inbox  Inbox
	Peers  interbroker.Caller
	Clock  *clustertime.Cluster // dates the letters; nil means the machine's
	// MaxRequestBytes is the size of the largest request that a broker takes from another.
	MaxRequestBytes int
	// Leader returns the leader of a partition, or a negative id.
	Leader func(statestore.Key) int32
	// CreateTopic creates a topic that is enabled for dead letters, and returns once the image has it.
	CreateTopic func(ctx context.Context, name string) error
	// CatchUp returns once the image has every change that was committed before the call.
	CatchUp func(context.Context) error
}

// Log is the partition that has the original records. *replica.Partition implements it.
type Log interface {
	Read(replica.ReadRequest) (replica.ReadResult, error)
}

// Due lists the records of one partition for which a group has to write dead letters.
type Due struct {
	Group string
	statestore.Key
	Ranges      []statestore.Range // at least one, ascending, each with a Reason
	Log         Log
	LeaderEpoch int32
}

// end returns the offset after the last record.
func (d Due) end() int64 { return d.Ranges[len(d.Ranges)-1].Last + 1 }

// records returns the number of records.
func (d Due) records() int64 { return statestore.State{Ranges: d.Ranges}.DeadLetters() }

// Writer writes dead letters for all groups of a broker, within one budget of memory.
type Writer struct {
	cfg     Config
	log     *slog.Logger
	quiet   logratelimit.Limiter
	results *prometheus.CounterVec

	reading, sending *semaphore.Weighted
}

// NewWriter returns a Writer. reg may be nil.
func NewWriter(cfg Config, log *slog.Logger, reg prometheus.Registerer) *Writer {
	return &Writer{
		cfg: cfg, log: log.With("component", "share"), results: newResults(reg),
		reading: semaphore.NewWeighted(readers), sending: semaphore.NewWeighted(sendingBytes),
	}
}

// Write writes one batch of dead letters under the group's current settings. Unless it returns an obstacle, the due
// records below end may be archived, and there is at least one of them.
func (w *Writer) Write(ctx context.Context, due Due) (end int64, obstacle *Obstacle) {
	img := w.cfg.Inbox.Image()
	if topicOf(img, due.Group) == "" {
		// A new leader's image may be older than the setting, and discarding cannot be undone.
		var err error
		if img, err = w.latestImage(ctx); err != nil {
			return 0, obstacleOf(adminrpc.LettersUnconfirmed, "", err)
		}
	}
	name := topicOf(img, due.Group)
	source, exists := img.TopicByID(due.Topic)
	switch {
	case !exists: // the caller is about to learn that
		return 0, &Obstacle{Cause: adminrpc.LettersUnreadable}
	case name == "":
		w.report(due, source.Name, tally{discarded: due.records()})
		return due.end(), nil
	}
	to, obstacle := w.destination(ctx, name, due.Partition)
	if obstacle != nil {
		return 0, obstacle
	}
	if to.Topic == due.Topic {
		w.report(due, source.Name, tally{looped: due.records()})
		return due.end(), nil
	}
	return w.writeTo(ctx, to, newPacker(img, due, source.Name, to))
}

func topicOf(img *metadata.Image, group string) string {
	return img.GroupConfig(group, metadata.BrokerConfig{}).DeadLetterTopic()
}

func (w *Writer) latestImage(ctx context.Context) (*metadata.Image, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	err := w.cfg.CatchUp(ctx)
	return w.cfg.Inbox.Image(), err
}

// destination is a partition that may take dead letters.
type destination struct {
	statestore.Key
	name     string
	leader   int32
	config   metadata.TopicConfig
	maxBytes int // of a batch
}

// destination checks a dead-letter topic, creates it if that is allowed, and chooses the partition as Kafka does.
func (w *Writer) destination(ctx context.Context, name string, partition int32) (to destination, _ *Obstacle) {
	img := w.cfg.Inbox.Image()
	broker := img.BrokerConfig(w.cfg.Self, w.cfg.Static)
	if prefix, _ := broker.Value(settings.DeadLetterPrefix); !strings.HasPrefix(name, prefix) || settings.IsReservedName(name) {
		return to, &Obstacle{Cause: adminrpc.LettersWrongName, Topic: name, Detail: fmt.Sprintf("it must begin with %.249q", prefix)}
	}
	if _, exists := img.Topic(name); !exists && broker.Bool(settings.DeadLetterCreate) {
		if err := w.cfg.CreateTopic(ctx, name); err != nil {
			return to, obstacleOf(adminrpc.LettersMissing, name, err)
		}
		img = w.cfg.Inbox.Image()
	}
	topic, exists := img.Topic(name)
	switch {
	case !exists || len(topic.Partitions) == 0:
		return to, &Obstacle{Cause: adminrpc.LettersMissing, Topic: name}
	case !takesLetters(img, name):
		return to, &Obstacle{Cause: adminrpc.LettersNotEnabled, Topic: name}
	}
	to = destination{Topic: topic.ID, Partition: partition % int32(len(topic.Partitions)), name: name, config: img.TopicConfig(name, broker)}
	to.maxBytes = min(to.config.MaxMessageBytes(), w.cfg.MaxRequestBytes/4*3) // a call carries it in base64
	if to.leader = w.cfg.Leader(to.Key); to.leader < 0 {
		return to, &Obstacle{Cause: adminrpc.LettersNoLeader, Topic: name}
	}
	return to, nil
}

// writeTo writes less until the topic takes it. Only its leader knows for certain what fits, because it may compress the batch differently.
func (w *Writer) writeTo(ctx context.Context, to destination, p *packer) (end int64, _ *Obstacle) {
	for {
		end, obstacle := w.writeBatch(ctx, to, p)
		if obstacle == nil || obstacle.Cause != adminrpc.LettersTooLarge || !p.shrink() {
			return end, obstacle
		}
	}
}

func (w *Writer) writeBatch(ctx context.Context, to destination, p *packer) (end int64, _ *Obstacle) {
	packed, release, obstacle := w.pack(ctx, p)
	if obstacle != nil {
		return 0, obstacle
	}
	defer release()
	if obstacle := w.send(ctx, to, packed.batch); obstacle != nil {
		obstacle.Topic = to.name
		return 0, obstacle
	}
	w.report(p.due, p.source, packed.tally)
	return packed.end, nil
}

// pack builds a batch within the budgets. The caller releases it once it is sent.
func (w *Writer) pack(ctx context.Context, p *packer) (_ packed, release func(), _ *Obstacle) {
	if err := w.reading.Acquire(ctx, 1); err != nil {
		return packed{}, nil, obstacleOf(adminrpc.LettersUnreadable, p.source, err)
	}
	defer w.reading.Release(1)
	out, obstacle := p.pack(w.cfg.Clock.Now())
	if obstacle != nil {
		return packed{}, nil, obstacle
	}
	weight := int64(min(max(len(out.batch), minSendingBytes), sendingBytes))
	if err := w.sending.Acquire(ctx, weight); err != nil {
		return packed{}, nil, obstacleOf(adminrpc.LettersNoLeader, p.to.name, err)
	}
	return out, func() { w.sending.Release(weight) }, nil
}

func (w *Writer) send(ctx context.Context, to destination, batch []byte) (obstacle *Obstacle) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	parcel := Parcel{to.Key, batch}
	var err error
	if to.leader == w.cfg.Self {
		obstacle, err = w.cfg.Inbox.Append(ctx, parcel)
	} else {
		lane := "dead-letters-" + strconv.Itoa((int(to.Topic[0])+int(to.Partition))%lanes)
		_, err = w.cfg.Peers.Call(ctx, to.leader, lane, Call, parcel, &obstacle)
	}
	if err != nil {
		return obstacleOf(adminrpc.LettersNoLeader, to.name, err)
	}
	return obstacle
}
