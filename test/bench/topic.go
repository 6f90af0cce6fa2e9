package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/cmd/lab/verifiableload"
)

// topic is a topic with a replica on every node of a server.
type topic struct {
	*server
	name       string
	partitions int
}

// newTopic creates a topic and waits until it is ready.
func (s *server) newTopic(ctx context.Context, partitions int) (topic, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	t := topic{s, "load-" + rand.Text()[:8], partitions}
	if err := t.create(ctx); err != nil {
		return t, fmt.Errorf("create a topic: %w", err)
	}
	return t, t.await(ctx)
}

func (t topic) create(ctx context.Context) error {
	settings := map[string]*string{}
	maps.Copy(settings, t.settings)
	if t.mechanism != "" {
		settings[verifiableload.ReplicationSetting] = &t.mechanism
	}
	return t.admin(func(admin *kadm.Client) error {
		_, err := admin.CreateTopic(ctx, int32(t.partitions), int16(len(t.pids)), settings, t.name)
		return err
	})
}

// await waits until all partitions answer and, if the server has a mechanism, are on it with all replicas in sync.
func (t topic) await(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if t.mechanism != "" {
		if err := t.cluster.AwaitReplication(ctx, t.mechanism, t.name); err != nil {
			return err
		}
		for _, n := range t.cluster.Nodes() {
			if err := n.AwaitTopic(ctx, t.name, len(t.pids)); err != nil {
				return err
			}
		}
	}
	return lab.Await(ctx, "the leaders of "+t.name, func(ctx context.Context) (bool, string) {
		var ends kadm.ListedOffsets
		err := t.admin(func(admin *kadm.Client) (err error) {
			ends, err = admin.ListEndOffsets(ctx, t.name)
			return errors.Join(err, ends.Error())
		})
		return err == nil && len(ends[t.name]) == t.partitions, fmt.Sprint(len(ends[t.name]), " partitions answer: ", err)
	})
}

// watched runs a turn. If the server has a mechanism, the turn starts once the topic is on it, and its outcome says
// whether the topic fell back.
func (t topic) watched(ctx context.Context, turn func() (outcome, error)) (o outcome, err error) {
	if t.mechanism == "" {
		return turn()
	}
	if err := t.await(ctx); err != nil {
		return o, err
	}
	client, err := t.client()
	if err != nil {
		return o, err
	}
	defer client.Close()
	why, err := verifiableload.Replication{Client: client, Topic: t.name, Mechanism: t.mechanism}.Watch(ctx, func() (err error) {
		o, err = turn()
		return err
	})
	o.fellBack = why
	return o, err
}

// astray returns why the topic is not on its mechanism, or "".
func (t topic) astray(ctx context.Context) (string, error) {
	client, err := t.client()
	if err != nil {
		return "", err
	}
	defer client.Close()
	return verifiableload.Replication{Client: client, Topic: t.name, Mechanism: t.mechanism}.Astray(ctx)
}

// delete deletes the topic, which must be the only one on its backend, and waits until that backend has stopped. It
// would otherwise use CPU in the next mechanism's turn.
func (t topic) delete(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	err := t.admin(func(admin *kadm.Client) error {
		_, err := admin.DeleteTopic(ctx, t.name)
		return err
	})
	if err != nil || t.mechanism == "" {
		return err
	}
	return t.awaitPlugins(ctx, 1)
}

// awaitPlugins waits until no more than a number of plugins run for each node.
func (s *server) awaitPlugins(ctx context.Context, perNode int) error {
	return lab.Await(ctx, "the end of unused plugins", func(context.Context) (bool, string) {
		plugins, err := s.cluster.Plugins()
		return err == nil && len(plugins) <= perNode*len(s.pids), fmt.Sprint(plugins, err)
	})
}
