package compare

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/quorate/quorate/cmd/lab"
)

// measureScale gives three brokers a thousand partitions, then ten thousand, and restarts one.
func (r *run) measureScale(ctx context.Context, v visit) (err error) {
	c, err := r.startCluster(ctx, v, "scale", false)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	ctx, cancel := context.WithTimeout(ctx, 10*stepTimeout)
	defer cancel()
	client, err := lab.Client(c.Bootstrap()...)
	if err != nil {
		return err
	}
	defer client.Close()
	const perTopic = 1000
	topics := 0
	for _, partitions := range []int{1000, 10_000} {
		for ; topics*perTopic < partitions; topics++ {
			if _, err := kadm.NewClient(client).CreateTopic(ctx, perTopic, 1, nil, fmt.Sprintf("many-%d", topics)); err != nil {
				return err
			}
		}
		n := c.Node(2)
		if err := n.Stop(ctx); err != nil {
			return err
		}
		begun := time.Now()
		if err := n.Start(); err != nil {
			return err
		}
		if err := n.AwaitReady(ctx); err != nil {
			return err
		}
		r.note(v, fmt.Sprint("start_", partitions), time.Since(begun).Seconds())
		used, err := r.usageByRole(v, n)
		if err != nil {
			return err
		}
		r.note(v, fmt.Sprint("memory_", partitions), float64(used["broker"].memory+used["backend"].memory)/1e6)
	}
	begun := time.Now()
	if _, problem, err := c.Run(ctx, "consensus", "snapshot", "save", filepath.Join(v.folder, "snapshot")); err != nil {
		return fmt.Errorf("take a snapshot: %w\n%s", err, problem)
	}
	r.note(v, "snapshot_10000", time.Since(begun).Seconds())
	return nil
}
