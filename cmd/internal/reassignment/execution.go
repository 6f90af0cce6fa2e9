package reassignment

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/cluster/balance"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/sleep"
)

const (
	// pollPause is the interval between checks for finished moves.
	pollPause = 100 * time.Millisecond
	// maxBatch bounds the partitions in one request.
	maxBatch = 1000
	// sizeLimit bounds the wait for the brokers' answers about bytes copied, which only the progress line needs.
	sizeLimit = time.Second
)

// move is a step of a plan.
type move struct {
	balance.Move
	Bytes    int64 `json:"bytes"`     // to copy, for all new replicas together
	UnderWay bool  `json:"under_way"` // it began before the plan was made

	unsized bool // Bytes is not known
}

func (m move) key() key { return key{m.Topic, m.Partition} }

// copies reports whether the move adds a replica.
func (m move) copies() bool {
	return slices.ContainsFunc(m.To, func(id int32) bool { return !slices.Contains(m.From, id) })
}

// sized returns the planned moves and the reassignments that the goal waits for, with the bytes that they copy.
func (r *run) sized(ctx context.Context, s *snapshot, planned []balance.Move) []move {
	all := map[key]move{}
	for k, under := range s.moving {
		if r.goal.covers(k) && r.goal.awaits(under) {
			all[k] = move{Topic: k.topic, Partition: k.number, From: under.from, To: under.to, UnderWay: true}
		}
	}
	for _, m := range planned {
		all[key{m.Topic, m.Partition}] = move{Move: m}
	}
	sources := map[int32][]key{}
	for k, m := range all {
		if p, ok := s.partitions[k]; ok && p.leader >= 0 && m.copies() {
			sources[p.leader] = append(sources[p.leader], k)
		}
	}
	asking, cancel := context.WithTimeout(ctx, r.cluster.timeout)
	defer cancel()
	sizes, err := r.cluster.sizes(asking, sources)
	if err != nil && ctx.Err() == nil {
		r.warnf("the sizes of some partitions are missing: %v", err)
	}
	var moves []move
	for _, k := range sortedKeys(all) {
		m := all[k]
		size, known := sizes[s.partitions[k].leader][k]
		m.Bytes, m.unsized = size*int64(len(m.Added())), !known && m.copies()
		moves = append(moves, m)
	}
	return moves
}

// execution carries out one plan.
type execution struct {
	*run
	queue      []move
	active     map[key]move
	stuckSince time.Time // since when no active move can advance; zero if one can
	pace       pace      // of the active moves
}

func newExecution(r *run, moves []move) *execution {
	e := &execution{run: r, active: map[key]move{}}
	for _, m := range moves {
		if m.UnderWay {
			e.active[m.key()] = m
		} else {
			e.queue = append(e.queue, m)
		}
	}
	return e
}

// execute returns when every move has ended or has been skipped.
func (e *execution) execute(ctx context.Context) error {
	for {
		s, err := e.cluster.status(ctx)
		if err != nil {
			return err
		}
		if err := e.goal.check(s); err != nil {
			return err
		}
		e.collect(s)
		if len(e.queue)+len(e.active) == 0 {
			return nil
		}
		if err := e.limit.keep(ctx, s); err != nil {
			return err
		}
		if batch := e.nextBatch(s); len(batch) > 0 {
			e.stuckSince, e.pace = time.Time{}, pace{}
			err = e.start(ctx, s, batch)
		} else {
			err = e.wait(ctx, s)
		}
		if err != nil {
			return err
		}
		e.progress.show(time.Now(), func() string { return e.describe(ctx) })
	}
}

// collect reports the moves that have ended.
func (e *execution) collect(s *status) {
	var ended []key
	for _, k := range sortedKeys(e.active) {
		if _, moving := s.moving[k]; !moving {
			e.report.add(e.active[k])
			delete(e.active, k)
			ended = append(ended, k)
		}
	}
	if len(ended) > 0 {
		e.recent, e.pace = topicsOf(ended), pace{}
	}
}

// nextBatch takes the moves from the queue that can start now. A move needs one of the --parallel places, unless it
// only reorders replicas or redirects a reassignment.
func (e *execution) nextBatch(s *status) (batch []move) {
	room := e.parallel - len(e.active)
	e.queue = slices.DeleteFunc(e.queue, func(m move) bool {
		_, redirects := s.moving[m.key()]
		switch {
		case len(batch) == maxBatch:
			return false
		case redirects || !m.copies():
		case room > 0:
			room--
		default:
			return false
		}
		batch = append(batch, m)
		return true
	})
	return batch
}

// start begins those moves that still fit the cluster. The next plan makes up for the others.
func (e *execution) start(ctx context.Context, s *status, batch []move) error {
	var keys []key
	for _, m := range batch {
		keys = append(keys, m.key())
	}
	partitions, err := e.cluster.partitions(ctx, topicsOf(keys))
	if err != nil {
		return err
	}
	batch = slices.DeleteFunc(batch, func(m move) bool {
		replicas := partitions[m.key()].replicas
		if under, ok := s.moving[m.key()]; ok {
			replicas = under.to
		}
		return !slices.Equal(replicas, m.From) || slices.ContainsFunc(m.Added(), func(id int32) bool { return !s.accepts(id) })
	})
	refusals, err := e.cluster.reassign(ctx, batch)
	for _, m := range batch {
		if why := refusals[m.key()]; why != nil {
			e.refusal = why
		} else {
			e.active[m.key()] = m
		}
	}
	return err
}

// reassign starts moves. It returns those that the controller refused because a topic or a broker has changed.
func (c *cluster) reassign(ctx context.Context, moves []move) (refusals map[key]error, err error) {
	if len(moves) == 0 {
		return nil, nil
	}
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	for _, m := range moves {
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != m.Topic {
			req.Topics = append(req.Topics, kmsg.AlterPartitionAssignmentsRequestTopic{Topic: m.Topic})
		}
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions, kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: m.Partition, Replicas: m.To})
	}
	refusals = map[key]error{}
	return refusals, c.ask(ctx, "reassign partitions", func(ctx context.Context, controller kmsg.Requestor) error {
		clear(refusals)
		resp, err := req.RequestWith(ctx, controller)
		if err != nil {
			return err
		}
		err = clienterror.ExplainCode(resp.ErrorCode, resp.ErrorMessage)
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				why := clienterror.ExplainCode(p.ErrorCode, p.ErrorMessage)
				if k := (key{t.Topic, p.Partition}); errors.Is(why, kerr.UnknownTopicOrPartition) || errors.Is(why, kerr.InvalidReplicaAssignment) {
					refusals[k] = clienterror.Of("reassign "+k.String(), why)
				} else {
					err = cmp.Or(err, why)
				}
			}
		}
		return err
	})
}

// wait pauses for the active moves. It fails once none of them has been able to advance for the length of --timeout, or
// their pace shows that they will not end.
func (e *execution) wait(ctx context.Context, s *status) error {
	obstacles, err := e.obstacles(ctx, s)
	switch {
	case err != nil:
		return err
	case len(obstacles) < len(e.active):
		e.stuckSince = time.Time{}
	case e.stuckSince.IsZero():
		e.stuckSince = time.Now()
	case time.Since(e.stuckSince) > e.cluster.timeout:
		return fmt.Errorf("%s\nstart the brokers that are down, drain them, or cancel these moves with quorate topic reassign --cancel", some(obstacles, "\n"))
	}
	if err := e.checkPace(ctx, s); err != nil {
		return err
	}
	return sleep.OrError(ctx, pollPause)
}

// obstacles returns a sentence for each active move that cannot advance.
func (e *execution) obstacles(ctx context.Context, s *status) (obstacles []string, err error) {
	keys := sortedKeys(e.active)
	isDown := func(id int32) bool { return !s.isUp(id) }
	if !slices.ContainsFunc(keys, func(k key) bool { return slices.ContainsFunc(slices.Concat(s.moving[k].from, s.moving[k].to), isDown) }) {
		return nil, nil
	}
	partitions, err := e.cluster.partitions(ctx, topicsOf(keys))
	for _, k := range keys {
		under := s.moving[k]
		needed := without(under.to, under.from)
		if !slices.ContainsFunc(under.to, s.isUp) { // one of the remaining replicas has to lead
			needed = under.to
		}
		if at := slices.IndexFunc(needed, isDown); at >= 0 {
			obstacles = append(obstacles, fmt.Sprintf("%s cannot move to broker %d, which is down", k, needed[at]))
		} else if partitions[k].leader < 0 {
			obstacles = append(obstacles, fmt.Sprintf("%s cannot move, because it has no leader", k))
		}
	}
	return obstacles, err
}

// describe returns the progress line.
func (e *execution) describe(ctx context.Context) string {
	total, copied, targets := e.report.Bytes, e.report.Bytes, map[int32][]key{}
	for _, m := range e.queue {
		total += m.Bytes
	}
	for k, m := range e.active {
		total += m.Bytes
		for _, id := range m.Added() {
			targets[id] = append(targets[id], k)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, sizeLimit)
	defer cancel()
	sizes, _ := e.cluster.sizes(ctx, targets) // a broker that does not answer counts as empty
	for k, m := range e.active {
		var bytes int64
		for _, id := range m.Added() {
			bytes += sizes[id][k]
		}
		copied += min(bytes, m.Bytes)
	}
	done := len(e.report.Moves)
	line := fmt.Sprintf("%d of %s done, %d moving, %s of %s copied", done, humanize.Plural(done+len(e.active)+len(e.queue), "partition"),
		len(e.active), humanize.Bytes(copied), humanize.Bytes(total))
	if !e.stuckSince.IsZero() {
		line += "; a broker is down"
	}
	return line
}
