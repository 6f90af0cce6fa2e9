package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/quorate/quorate/cmd/quorate/bench"
	"github.com/quorate/quorate/test/lab"
)

// contest runs loads on Quorate and Apache Kafka in turns. Servers stay up between turns, because Kafka
// needs a long warm-up before its code is compiled.
type contest struct {
	r       *runner
	java    *javaClient
	servers map[string]*server // by variant
	seen    map[string]table   // by load
	topics  int
	filled  time.Time // when a Quorate cluster last received its warm-up load
}

// A heat is a load, or several that depend on each other.
type heat struct {
	name     string
	variants []string
	run      func(context.Context, turn) error
}

// hasTargets reports whether the heat can miss a target, which then needs a profile.
func (h heat) hasTargets() bool { return h.name == proposals || slices.Contains(h.variants, kafkaOS) }

// contest returns the samples of the heats, by load. If a turn fails, it returns the earlier samples too.
func (r *runner) contest(ctx context.Context, nodes, rounds int, heats []heat) (map[string]table, error) {
	if r.kafka == "" {
		return nil, errors.New("no -kafka CLASSPATH; make bench fetches Kafka and passes it")
	}
	java, err := r.startJava(ctx)
	if err != nil {
		return nil, err
	}
	c := &contest{r: r, java: java, servers: map[string]*server{}, seen: map[string]table{}}
	defer c.close()
	for i, h := range heats {
		if !r.loads.MatchString(h.name) {
			continue
		}
		c.retireExcept(heats[i:])
		for _, variant := range slices.Backward(h.variants) { // Kafka last: its long warm-up shortens the wait
			if err := c.warm(ctx, h, variant, nodes); err != nil {
				return nil, fmt.Errorf("warm up %s: %w", variant, err)
			}
		}
		for c.topics < warmupsPerNode*nodes { // without Kafka's warm-up, the Java client is not compiled yet
			if err := c.take(ctx, h, h.variants[0], warmup); err != nil {
				return nil, fmt.Errorf("warm up the Java client: %w", err)
			}
		}
		if err := awaitHostWriteBack(ctx, c.filled); err != nil {
			return nil, err
		}
		if err := alternate(ctx, max(rounds, r.rounds()), h.variants, func(variant string) error { return c.take(ctx, h, variant, measured) }); err != nil {
			return c.seen, err
		}
		if h.hasTargets() {
			if err := c.take(ctx, h, "always", profiled); err != nil {
				return c.seen, fmt.Errorf("profile: %w", err)
			}
		}
	}
	return c.seen, nil
}

func (c *contest) close() {
	c.java.stop()
	c.retireExcept(nil)
}

// retireExcept stops the servers that none of the heats needs, because even idle clusters take CPU from a turn.
func (c *contest) retireExcept(heats []heat) {
	for variant, s := range c.servers {
		if !slices.ContainsFunc(heats, func(h heat) bool { return slices.Contains(h.variants, variant) }) {
			s.stop()
			delete(c.servers, variant)
		}
	}
}

// Kafka runs unrecorded turns until its code is compiled, which cuts its CPU per GB to a third.
const (
	warmupsPerNode = 6
	warmupsPerLoad = 2
)

// contestRounds is higher than that of other rows, because turns of a JVM vary more.
const contestRounds = 3

// warm starts a server if necessary, and runs the heat without recording it.
func (c *contest) warm(ctx context.Context, h heat, variant string, nodes int) error {
	turns := warmupsPerLoad
	if c.servers[variant] == nil {
		starting, cancel := context.WithTimeout(ctx, patience)
		defer cancel()
		s, err := c.r.start(starting, variant, nodes)
		if err != nil {
			return err
		}
		c.servers[variant] = s
		if s.cluster != nil {
			if err := errors.Join(c.r.fill(ctx, s), deleteTopic(ctx, s, fillTopic)); err != nil {
				return err
			}
			c.filled = time.Now()
		}
		turns += warmupsPerNode * nodes
	}
	if variant != kafkaOS {
		return nil
	}
	for range turns {
		if err := c.take(ctx, h, variant, warmup); err != nil {
			return err
		}
	}
	return nil
}

// take runs one turn.
func (c *contest) take(ctx context.Context, h heat, variant string, kind turnKind) error {
	ctx, cancel := context.WithTimeout(ctx, 3*patience) // a turn with proposals runs several clusters in a row
	defer cancel()
	c.topics++
	s, topic := c.servers[variant], fmt.Sprintf("turn%04d", c.topics)
	if err := c.r.runLoad(ctx, s, &bench.ProduceResult{}, "produce", topic, "-p", fmt.Sprint(turnPartitions), "-r", fmt.Sprint(len(s.pids)), "-n", "12"); err != nil {
		return err
	}
	if kind != warmup {
		if err := errors.Join(c.r.fillMemory(), c.r.settle(ctx)); err != nil {
			return err
		}
	}
	if err := h.run(ctx, turn{c, variant, topic, kind}); err != nil {
		return err
	}
	if isMinimal(variant) {
		return discardSegments(s)
	}
	return deleteTopic(ctx, s, topic)
}

// deleteTopic waits until the topic's files are gone. A whole run would otherwise need 100 GB.
func deleteTopic(ctx context.Context, s *server, topic string) error {
	client, err := lab.Client(s.bootstrap...)
	if err != nil {
		return err
	}
	defer client.Close()
	if _, err := kadm.NewClient(client).DeleteTopic(ctx, topic); err != nil {
		return err
	}
	return lab.Await(ctx, "the removal of "+topic, func(context.Context) (bool, string) {
		err := filepath.WalkDir(s.dir, func(path string, _ fs.DirEntry, err error) error {
			if strings.Contains(path, topic) {
				return fmt.Errorf("%s exists", path)
			}
			return err
		})
		return err == nil, fmt.Sprint(err)
	})
}
