package copier

import (
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/mirror/source"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
)

// A mirror deletes records in two ways: it follows the source's log start, and it compacts. This file tests both, and the
// checks that must pass first.

// leaderLog is a leader's log whose last batch is pair(8).
type leaderLog struct {
	*notedLog
	producers []log.Producer
	err       error // of reads and deletions
}

func (l *leaderLog) State() replica.PartitionState {
	return replica.PartitionState{Leader: true, End: l.end, HighWatermark: l.end}
}

func (l *leaderLog) Producers() ([]log.Producer, error) { return l.producers, nil }

func (l *leaderLog) ReadLocal(from int64, _ int) ([]byte, error) {
	if l.err != nil || from != 9 {
		return nil, l.err
	}
	return pair(8), nil
}

func (l *leaderLog) FollowStart(_ context.Context, _ int32, offset int64) error {
	l.start = offset
	return l.err
}

// fakeSource has one partition, whose topic has an empty name.
type fakeSource struct {
	source.Conn
	start, end, epochEnd int64
	policy               string
}

func (s *fakeSource) Request(_ context.Context, _ int32, req kmsg.Request) (kmsg.Response, error) {
	switch req := req.(type) {
	case *kmsg.ListOffsetsRequest:
		offset := s.end
		if req.Topics[0].Partitions[0].Timestamp == -2 {
			offset = s.start
		}
		return &kmsg.ListOffsetsResponse{Topics: []kmsg.ListOffsetsResponseTopic{{Partitions: []kmsg.ListOffsetsResponseTopicPartition{{Offset: offset}}}}}, nil
	case *kmsg.OffsetForLeaderEpochRequest:
		partitions := []kmsg.OffsetForLeaderEpochResponseTopicPartition{{LeaderEpoch: req.Topics[0].Partitions[0].LeaderEpoch, EndOffset: s.epochEnd}}
		return &kmsg.OffsetForLeaderEpochResponse{Topics: []kmsg.OffsetForLeaderEpochResponseTopic{{Partitions: partitions}}}, nil
	}
	configs := []kmsg.DescribeConfigsResponseResourceConfig{{Name: "cleanup.policy", Value: &s.policy}}
	return &kmsg.DescribeConfigsResponse{Resources: []kmsg.DescribeConfigsResponseResource{{Configs: configs}}}, nil
}

func TestFollowStart(t *testing.T) {
	for name, tt := range map[string]struct {
		followed, start, stable int64 // the copy has committed offsets 0 to 9
		anchored                bool
		err                     error
		requested, trimmed      int64
		fail                    string
	}{
		"a later start":                 {followed: 2, start: 3, stable: 10, requested: 3, trimmed: 3},
		"the same start":                {followed: 2, start: 2, stable: 10, trimmed: 2},
		"an earlier start":              {followed: 2, start: 1, stable: 10, trimmed: 2},
		"beyond the high watermark":     {start: 12, stable: 12, requested: 10, trimmed: 10},
		"already at the high watermark": {followed: 10, start: 12, stable: 12, trimmed: 10},
		"the source reports no offsets": {start: 3, stable: -1},
		"the last record is unchecked":  {start: 3, stable: 10, anchored: true},
		"the source is behind the copy": {anchored: true, fail: "committed only the offsets before 0"},
		"the deletion fails":            {start: 3, stable: 10, err: io.EOF, requested: 3, fail: "EOF"},
	} {
		t.Run(name, func(t *testing.T) {
			p, noted := copyAt10()
			p.log, p.trimmed = &leaderLog{notedLog: noted, err: tt.err}, tt.followed
			if tt.anchored {
				p.anchor, p.position = lastUpTo(pair(8), 9), 9
			}
			wantError(t, p.take(t.Context(), &source.Fetched{LogStartOffset: tt.start, LastStableOffset: tt.stable, HighWatermark: tt.stable}, time.Now()), tt.fail)
			if noted.start != tt.requested || p.trimmed != tt.trimmed {
				t.Errorf("deleted up to offset %d, and noted %d", noted.start, p.trimmed)
			}
		})
	}
}

func TestCompactedLastBatch(t *testing.T) {
	for name, tt := range map[string]struct {
		answer        []byte
		stable, start int64
		fail          string
	}{
		"it was removed":       {nil, 10, 3, ""},
		"records are withheld": {nil, 11, 0, ""},
		"it differs":           {pair(9), 10, 0, "diverged"},
	} {
		p, noted := copyAt10()
		p.anchor, p.position, p.tombstoneLife = lastUpTo(pair(8), 9), 9, time.Hour
		wantError(t, p.take(t.Context(), &source.Fetched{RecordBatches: tt.answer, LogStartOffset: 3, LastStableOffset: tt.stable}, time.Now()), tt.fail)
		if noted.start != tt.start {
			t.Errorf("%s: the log starts at %d, want %d", name, noted.start, tt.start)
		}
	}
}

func TestCheckAgainstTheSource(t *testing.T) {
	type scene struct {
		*partition
		ours   *leaderLog
		theirs *fakeSource
	}
	const unchecked = -1
	longUnreadable := func(s scene) { s.ours.err, s.unreadable = io.EOF, time.Now().Add(-anchorPatience) }
	for name, tt := range map[string]struct {
		change   func(scene) // both sides have offsets 0 to 9, in epoch 0
		position int64
		stopped  string
	}{
		"the same log":                   {func(scene) {}, 9, ""},
		"only the last record is left":   {func(s scene) { s.theirs.start = 9 }, 9, ""},
		"all copied records are deleted": {func(s scene) { s.theirs.start = 10 }, 10, ""},
		"overtaken":                      {func(s scene) { s.theirs.start, s.theirs.end = 11, 11 }, unchecked, "offsets 10 to 10"},
		"truncated and written again":    {func(s scene) { s.theirs.epochEnd = 0 }, unchecked, "offsets 0 to 9"},
		"no epochs":                      {func(s scene) { s.from.LeaderEpoch = -1 }, 9, ""},
		"no epochs, and truncated":       {func(s scene) { s.from.LeaderEpoch, s.theirs.end = -1, 9 }, unchecked, "ends at offset 9"},
		"no answer":                      {func(s scene) { s.theirs.start = -1 }, unchecked, ""},
		"another leader here":            {func(s scene) { s.epoch++ }, unchecked, ""},
		"clients have written here":      {func(s scene) { s.ours.producers = make([]log.Producer, 1) }, unchecked, "clients have written"},
		"the last record is unreadable":  {func(s scene) { s.ours.err = io.EOF }, unchecked, ""},
		"it stays unreadable":            {longUnreadable, 10, ""},
		"the same, without epochs":       {func(s scene) { longUnreadable(s); s.recorded.Epoch = -1 }, unchecked, ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p, noted := copyAt10()
				p.checked, p.recorded.Epoch = false, 0
				s := scene{p, &leaderLog{notedLog: noted}, &fakeSource{end: 10, epochEnd: 10}}
				tt.change(s)
				f := &fetcher{reach: &reach{client: source.NewClient(s.theirs), cfg: &Config{Logs: func(ID) (Log, error) { return s.ours, nil }}}}
				f.check(t.Context(), []*partition{p})
				var stopped error
				if p.wanted != nil {
					stopped = errors.New(p.wanted.Stopped)
				}
				wantError(t, stopped, tt.stopped)
				if p.checked != (tt.position != unchecked) || p.checked && p.position != tt.position || noted.start != 0 || noted.end != 10 {
					t.Errorf("checked is %t at offset %d, and the log has %d to %d", p.checked, p.position, noted.start, noted.end)
				}
			})
		})
	}
}

func TestWhereACopyBegins(t *testing.T) {
	for name, tt := range map[string]struct {
		end, start int64
		recorded   metadata.MirrorPosition
		from       int64
		fail       string
	}{
		"a new copy":                    {start: 5, from: 5},
		"an empty copy that has begun":  {start: 5, recorded: metadata.MirrorPosition{CompleteAt: 1}, fail: "overtaken"},
		"records without a position":    {end: 3, start: 5, fail: "overtaken"},
		"an accepted loss, but no loss": {end: 5, start: 5, recorded: metadata.MirrorPosition{From: 2, LossAccepted: true}, from: 2},
	} {
		p := &partition{end: tt.end, recorded: tt.recorded}
		err := p.checkStart(tt.start)
		if wantError(t, err, tt.fail); err == nil && p.wanted.From != tt.from {
			t.Errorf("%s: it begins at %d, want %d", name, p.wanted.From, tt.from)
		}
	}
}

type fixedImage struct {
	Images
	img *metadata.Image
}

func (f fixedImage) Current() *metadata.Image { return f.img }

func TestRecordsWaitForCompactionSettings(t *testing.T) {
	id, d := metadata.UUID{1}, metadata.NewDelta(metadata.Empty())
	must.NoError(t, d.ReplayAll([]metadata.Record{
		metadata.ClusterRecord{ID: "here"},
		metadata.FeatureLevelRecord{Level: metadata.LatestFeatureLevel},
		metadata.MirrorRecord{Source: "old"},
		metadata.TopicRecord{Name: "pay", ID: id},
		metadata.MirrorTopicRecord{TopicID: id, Source: "old", Settings: []string{"cleanup.policy=compact"}},
	}))
	cfg := &Config{Images: fixedImage{img: d.Snapshot()}}
	for name, tt := range map[string]struct {
		policy    string
		fetched   *source.Fetched // offsets before 12 are confirmed
		confirmed int64
		held      bool
	}{
		"still compacted":     {"compact", &source.Fetched{RecordBatches: pair(11), HighWatermark: 13}, 13, false},
		"no longer compacted": {"delete", &source.Fetched{RecordBatches: pair(11), HighWatermark: 13}, 12, true},
		"confirmed records":   {"delete", &source.Fetched{RecordBatches: pair(10), HighWatermark: 12}, 12, false},
		"no records":          {"delete", &source.Fetched{HighWatermark: 13}, 12, false},
		"not in the answer":   {"delete", nil, 12, false},
	} {
		p := &partition{to: ID{Topic: id}, compacts: true, confirmed: 12}
		f := &fetcher{reach: &reach{cfg: cfg, client: source.NewClient(&fakeSource{policy: tt.policy})}}
		held := f.confirmSettings(t.Context(), []*partition{p}, map[source.Key]*source.Fetched{{}: tt.fetched})
		if (held[p] != nil) != tt.held || p.confirmed != tt.confirmed {
			t.Errorf("%s: got %v, and confirmed offset %d", name, held[p], p.confirmed)
		}
	}
}

func TestMissedTombstones(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for name, tt := range map[string]struct {
			next   record.Batch
			behind time.Duration
			from   int64
			stops  bool
		}{
			"no hole":                {pair(10), 2 * time.Hour, 0, false},
			"a removed batch":        {pair(11), 2 * time.Hour, 0, true},
			"a removed record":       {record.NewPlaceholder(10, 0, 3), 2 * time.Hour, 0, true},
			"tombstones still exist": {pair(11), time.Hour, 0, false},
			"no key has been copied": {pair(11), 2 * time.Hour, 10, false},
		} {
			p, _ := copyAt10()
			p.tombstoneLife, p.recorded.From, p.recorded.CompleteAt = time.Hour, tt.from, time.Now().Add(-tt.behind).UnixMilli()
			if err := p.checkTombstones(batch{Batch: tt.next}); (err != nil) != tt.stops {
				t.Errorf("%s: got %v", name, err)
			}
		}
	})
}

func TestCompletenessIsRecorded(t *testing.T) {
	for name, tt := range map[string]struct {
		life, since time.Duration // since is from the recorded time to the goal's
		goal        int64
		recorded    bool
	}{
		"the goal is reached":  {time.Hour, 16 * time.Minute, 10, true},
		"the goal is ahead":    {time.Hour, 16 * time.Minute, 11, false},
		"recorded recently":    {time.Hour, 15 * time.Minute, 10, false},
		"an uncompacted topic": {0, 16 * time.Minute, 10, false},
	} {
		p, _ := copyAt10()
		goalAt := time.UnixMilli(p.recorded.CompleteAt).Add(tt.since)
		p.tombstoneLife, p.complete = tt.life, completeness{goal: tt.goal, goalAt: goalAt}
		p.noteCompleteness(goalAt.Add(time.Minute))
		if (p.wanted != nil) != tt.recorded || tt.recorded && p.wanted.CompleteAt != goalAt.UnixMilli() {
			t.Errorf("%s: got %+v", name, p.wanted)
		}
	}
}
