package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/cmd/lab/verifiableload"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/test/network"
)

const (
	outageRate = 60 // records a second of each topic
	// calmRecords is how many records each topic takes before a fault.
	calmRecords = 5 * outageRate
)

// An arena is a cluster on a network of its own, with a producer on a topic for each mechanism.
type arena struct {
	lan       *network.LAN
	server    *server
	brokers   network.Brokers
	producers map[string]*lab.Workload // by topic, which is named after its mechanism
}

// openArena starts Kafka, or Quorate with a backend.
func (r *runner) openArena(ctx context.Context, name string) (*arena, error) {
	lan, err := r.site.NewLAN()
	if err != nil {
		return nil, err
	}
	a, mechanisms := &arena{lan: lan, producers: map[string]*lab.Workload{}}, []string{lab.ISR}
	if name == kafkaName {
		a.server, err = r.startKafka(ctx, network.Nodes, lan)
	} else {
		mechanisms = append(mechanisms, name)
		a.server, err = r.startOn(ctx, lan, name)
	}
	for _, mechanism := range mechanisms {
		if err == nil {
			err = a.produce(ctx, mechanism)
		}
	}
	if err != nil {
		return nil, errors.Join(err, a.close())
	}
	return a, nil
}

func (r *runner) startOn(ctx context.Context, lan *network.LAN, backend string) (*server, error) {
	opts := r.options(network.Nodes)
	opts.Backend, opts.Hosts = backend, lan.Hosts()
	c, err := r.configure(opts)
	if err != nil {
		return nil, err
	}
	return r.serveWith(ctx, c, func(ctx context.Context) error { return lan.Start(ctx, c) })
}

// produce creates the topic of a mechanism, and starts its producer.
func (a *arena) produce(ctx context.Context, mechanism string) error {
	a.brokers = a.server.bootstrap
	step, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	settings := map[string]*string{}
	if mechanism != lab.ISR {
		settings[lab.ReplicationSetting] = &mechanism
	}
	err := a.brokers.CreateTopic(step, mechanism, network.Nodes, settings)
	if err == nil && mechanism != lab.ISR {
		err = a.server.cluster.AwaitReplication(step, mechanism, mechanism)
	}
	if err = errors.Join(err, a.brokers.AwaitSpread(step, mechanism)); err != nil {
		return err
	}
	w, err := lab.StartLoad(ctx, verifiableload.Config{
		Bootstrap: a.brokers, Topic: mechanism, Partitions: network.Nodes, Rate: outageRate, Padding: recordBytes, Patient: true,
	})
	if err == nil {
		a.producers[mechanism] = w
	}
	return err
}

// close fails if a record could not be produced. A nil arena is closed.
func (a *arena) close() (err error) {
	if a == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	err = a.lan.Mend()
	for _, w := range a.producers {
		err = errors.Join(err, w.Stop(ctx))
	}
	if a.server != nil {
		a.server.stop()
	}
	return errors.Join(err, a.lan.Close())
}

// awaitCalm waits until each node leads a partition of each topic under load, and returns the controller.
func (a *arena) awaitCalm(ctx context.Context) (controller int, err error) {
	for topic, w := range a.producers {
		if err := errors.Join(a.brokers.AwaitSpread(ctx, topic), w.AwaitEveryPartition(ctx)); err != nil {
			return 0, err
		}
	}
	if err := a.producers[lab.ISR].AwaitProgress(ctx, calmRecords); err != nil {
		return 0, err
	}
	return a.brokers.Controller(ctx)
}

// measure returns the figures of one fault. A record that outwaits the fault counts with its whole wait.
func (a *arena) measure(ctx context.Context, f network.Fault, d time.Duration) (map[string]float64, error) {
	ctx, cancel := context.WithTimeout(ctx, d+2*patience)
	defer cancel()
	controller, err := a.awaitCalm(ctx)
	if err != nil {
		return nil, err
	}
	for _, w := range a.producers {
		w.TakeSlowest()
	}
	roles, topic := f.Cast(controller, 0), f.String()
	if err := a.lan.Break(f.Kind, roles); err != nil {
		return nil, err
	}
	// A change of the metadata makes a hanging disk matter to the controller, and shows when the victim follows again.
	created := make(chan error, 1)
	go func() { created <- a.brokers.CreateTopic(ctx, topic, 2, nil) }()
	if err := errors.Join(sleep.OrError(ctx, d), a.lan.Mend()); err != nil {
		return nil, err
	}
	mended, seconds := time.Now(), map[string]float64{}
	if err := <-created; err != nil {
		return nil, err
	}
	if f.Kind == network.CutOff {
		if err := a.brokers.AwaitTopic(ctx, roles.Victim, topic); err != nil {
			return nil, err
		}
		seconds[rejoining] = time.Since(mended).Seconds()
	}
	for mechanism, w := range a.producers {
		if err := w.AwaitEveryPartition(ctx); err != nil {
			return nil, fmt.Errorf("after the fault: %w", err)
		}
		seconds[mechanism] = w.TakeSlowest().Seconds()
	}
	return seconds, nil
}
