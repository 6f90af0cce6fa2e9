package compare

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/quorate/quorate/cmd/lab/benchload"
	"github.com/quorate/quorate/cmd/lab/verifiableload"
)

const (
	streamWarmup = 700 * time.Millisecond
	streamTime   = 1500 * time.Millisecond // at full speed
)

// stream puts the run's workload on an empty topic that is on its mechanism.
type stream struct {
	run     *run
	visit   visit
	topic   verifiableload.Replication
	connect benchload.Connect
	// usage returns what the nodes have used. It is nil if their processes are out of sight.
	usage func() (usage, error)
}

// measure measures the latency at each rate, and then throughput and cost at full speed. Records that do not come back as
// they were written are a violated guarantee.
func (s stream) measure(ctx context.Context) error {
	w := s.run.cfg.Workload
	measures := []string{"records_p50", "records_p99", "records_mb"}
	if s.usage != nil {
		measures = append(measures, "cpu_record", "written_record")
	}
	for _, m := range w.curve() {
		measures = append(measures, m.Key)
	}
	err := s.run.watch(ctx, s.visit, s.topic, measures, func() error {
		clients, err := benchload.OpenStream(ctx, s.connect, s.topic.Topic, w.RecordBytes)
		if err != nil {
			return err
		}
		defer clients.Close()
		// The rates ascend, so that the disk is not still busy with a higher one.
		for _, rate := range w.ascending() {
			if err := s.measureLatency(ctx, clients, rate); err != nil {
				return err
			}
		}
		return s.measureFullSpeed(ctx, clients)
	})
	if wrong, ok := errors.AsType[*benchload.MismatchError](err); ok {
		fault := Fault{Contender: s.visit.contender, Round: s.visit.round, During: s.visit.key("records_mb"), What: wrong.Error()}
		if s.run.existing != nil { // no contender keeps the metadata there, so none answers for in-sync replicas
			fault.Contender = s.run.result.columnOf(s.visit)
		}
		s.run.result.Faults = append(s.run.result.Faults, fault)
		return nil
	}
	return err
}

func (s stream) measureLatency(ctx context.Context, clients *benchload.Stream, rate int) error {
	w := s.run.cfg.Workload
	paced, err := clients.Paced(ctx, rate, rate) // for one second
	if err != nil {
		return err
	}
	if rate == w.Rate && paced.Took > behindAfter { // on the curve, a backlog is a result
		s.run.warnOfBacklog(s.visit)
	}
	slices.Sort(paced.Latencies)
	for _, f := range latencyFigures {
		if rate == w.Rate {
			s.run.note(s.visit, "records_"+f.key, f.of(paced.Latencies))
		}
		if len(w.Rates) > 0 {
			s.run.note(s.visit, f.keyAt(rate), f.of(paced.Latencies))
		}
	}
	return nil
}

func (s stream) measureFullSpeed(ctx context.Context, clients *benchload.Stream) error {
	if _, err := clients.FullSpeed(ctx, streamWarmup); err != nil {
		return err
	}
	before, err := s.used()
	if err != nil {
		return err
	}
	full, err := clients.FullSpeed(ctx, streamTime)
	if err != nil {
		return err
	}
	after, err := s.used()
	if err != nil {
		return err
	}
	count := float64(full.Records)
	s.run.note(s.visit, "records_mb", count*float64(s.run.cfg.Workload.RecordBytes)/1e6/full.Took.Seconds())
	if s.usage != nil {
		s.run.note(s.visit, "cpu_record", (after.cpu-before.cpu).Seconds()*1e6/count)
		s.run.note(s.visit, "written_record", float64(after.written-before.written)/1e3/count)
	}
	return nil
}

func (s stream) used() (usage, error) {
	if s.usage == nil {
		return usage{}, nil
	}
	return s.usage()
}

// watch calls measure, and remarks on the measures if the topic fell back meanwhile.
func (r *run) watch(ctx context.Context, v visit, topic verifiableload.Replication, measures []string, measure func() error) error {
	why, err := topic.Watch(ctx, measure)
	if why != "" {
		for _, m := range measures {
			r.fallbacks = append(r.fallbacks, v.remark(m, why))
		}
	}
	return err
}
