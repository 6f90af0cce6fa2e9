package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/test/lab"
)

// topic is a topic with a replica on every node of a server.
type topic struct {
	*server
	name       string
	partitions int
}

// newTopic creates a topic and waits until all its partitions answer.
func (s *server) newTopic(ctx context.Context, partitions int) (topic, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	t := topic{s, "load-" + rand.Text()[:8], partitions}
	err := s.admin(func(admin *kadm.Client) error {
		_, err := admin.CreateTopic(ctx, int32(partitions), int16(len(s.pids)), nil, t.name)
		return err
	})
	if err != nil {
		return t, fmt.Errorf("create a topic: %w", err)
	}
	return t, lab.Await(ctx, "the leaders of "+t.name, func(ctx context.Context) (bool, string) {
		ends, err := t.ends(ctx)
		return err == nil && len(ends) == partitions, fmt.Sprint(len(ends), " partitions answer: ", err)
	})
}

// ends returns the offsets at which a consumer reads only new records.
func (t topic) ends(ctx context.Context) (ends map[int32]kgo.Offset, err error) {
	err = t.admin(func(admin *kadm.Client) error {
		listed, err := admin.ListEndOffsets(ctx, t.name)
		ends = listed.KOffsets()[t.name]
		return errors.Join(err, listed.Error())
	})
	return ends, err
}

func (t topic) delete(ctx context.Context) error {
	return t.admin(func(admin *kadm.Client) error {
		_, err := admin.DeleteTopic(ctx, t.name)
		return err
	})
}
