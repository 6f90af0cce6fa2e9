package timeseries

import (
	"context"
	"sync"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/replica"
)

// place is where a group will continue to read.
type place struct {
	topic     metadata.UUID
	partition int32
	offset    int64
	isolation replica.Isolation
	epoch     int32 // another leader may have other records there
}

// placeTime is the timestamp at a place, unknownTime or noRecords.
type placeTime struct {
	millis int64
	next   int64 // the offset after the aborted records at the place, as far as they have been read
	end    int64 // of what could be read in the partition, when the timestamp was read
}

// holds reports whether t is still right for a partition that now ends at end.
func (t placeTime) holds(end int64) bool {
	return t.millis >= 0 || t.millis == noRecords && t.end == end
}

// timeCache holds the timestamps of the last survey, so that only groups that have moved cost a read from disk.
type timeCache struct {
	mu    sync.Mutex
	times map[place]placeTime // not changed once it is stored
	used  time.Time
}

// keepTimes is longer than the interval of any scraper.
const keepTimes = 10 * time.Minute

func (c *timeCache) load() map[place]placeTime {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.times
}

func (c *timeCache) store(times map[place]placeTime) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.times, c.used = times, time.Now()
}

func (c *timeCache) expire(now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now.Sub(c.used) > keepTimes {
		c.times = nil
	}
}

// lagging yields each partition in which a group has lag, and its place there.
func (s *Survey) lagging(yield func(*PartitionLag, place) bool) {
	each := func(name string, partitions []PartitionLag) bool {
		topic, _ := s.Image.Topic(name) // addGroup kept only the topics of the image
		for i := range partitions {
			p := &partitions[i]
			if p.Records > 0 && !yield(p, place{topic.ID, p.Partition, p.Next, p.isolation, s.Extents[name][p.Partition].epoch}) {
				return false
			}
		}
		return true
	}
	for _, g := range s.Groups {
		for _, t := range g.Topics {
			if !each(t.Topic, t.Committed) {
				return
			}
		}
	}
	for r, partitions := range s.unread {
		if !each(r.topic, partitions) {
			return
		}
	}
}

// timesQuestion is what one leader is asked.
type timesQuestion struct {
	topics []topicOffsets
	places []place
	answer []int64
}

func (q *timesQuestion) add(topic string, at place, from int64) {
	q.topics, q.places = appendOffset(q.topics, topic, at.partition, from), append(q.places, at)
	last := &q.topics[len(q.topics)-1]
	last.Isolations = append(last.Isolations, at.isolation)
}

// addAges fills in the age of every lag, and leaves out the aborted records that its group will skip.
func (h *History) addAges(ctx context.Context, s *Survey) {
	times, questions := s.planTimes(h.times.load())
	h.askForTimes(ctx, questions)
	for _, q := range questions {
		if len(q.answer) != 2*len(q.places) {
			continue
		}
		for i, at := range q.places {
			t := times[at]
			t.millis, t.next = q.answer[i], q.answer[len(q.places)+i]
			times[at] = t
		}
	}
	h.times.store(times)
	now := h.cfg.Clock.Date(time.Now())
	for p, at := range s.lagging {
		t := times[at]
		p.Lag, p.Next = p.Without(t.next-at.offset), t.next
		if t.millis >= 0 {
			p.Age = max(0, now.Sub(time.UnixMilli(t.millis)))
		} else if t.millis == unknownTime {
			p.Undated = 1
		}
	}
}

// planTimes returns the known times that still hold, and the questions to each leader for the others.
func (s *Survey) planTimes(known map[place]placeTime) (map[place]placeTime, map[int32]*timesQuestion) {
	times, questions := map[place]placeTime{}, map[int32]*timesQuestion{}
	for p, at := range s.lagging {
		if _, done := times[at]; done {
			continue
		}
		extent := s.Extents[p.Topic][p.Partition]
		end := extent.log(at.isolation).End
		t, ok := known[at]
		if ok && t.holds(end) {
			times[at] = t
			continue
		}
		from := max(at.offset, t.next) // a long aborted transaction takes several questions
		times[at] = placeTime{millis: unknownTime, next: from, end: end}
		if questions[extent.Leader] == nil {
			questions[extent.Leader] = &timesQuestion{}
		}
		if q := questions[extent.Leader]; len(q.places) < maxTimesAsked {
			q.add(p.Topic, at, from)
		}
	}
	return times, questions
}

// maxTimesAsked is about as many as a node can read within timesBudget.
const maxTimesAsked = 20_000

func (h *History) askForTimes(ctx context.Context, questions map[int32]*timesQuestion) {
	ctx, cancel := context.WithTimeout(ctx, askWait)
	defer cancel()
	var wg sync.WaitGroup
	for leader, q := range questions {
		wg.Go(func() {
			if answer, err := h.askTimes.Ask(ctx, leader, q.topics); err == nil { // otherwise these lags are undated
				q.answer = answer
			}
		})
	}
	wg.Wait()
}
