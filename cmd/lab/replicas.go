package lab

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/quorate/quorate/protocol/record"
)

// AwaitSameLogs waits until the segments of each partition of the topics hold the same bytes on all its replicas. Nothing
// may be producing, and neither retention nor compaction may have begun.
func (c *Cluster) AwaitSameLogs(ctx context.Context, topics ...string) error {
	client, err := c.Connect(c.Bootstrap()...)
	if err != nil {
		return err
	}
	defer client.Close()
	var last error
	return Await(ctx, fmt.Sprint("identical logs for ", topics), func(ctx context.Context) (bool, string) {
		details, err := kadm.NewClient(client).ListTopics(ctx, topics...)
		if err == nil {
			err = details.Error()
		}
		details.EachPartition(func(p kadm.PartitionDetail) {
			if err == nil {
				err = c.compareLogs(fmt.Sprintf("%s-%d", p.Topic, p.Partition), p.Replicas)
			}
		})
		if ctx.Err() == nil || last == nil { // the last difference says more than the timeout
			last = err
		}
		return err == nil, fmt.Sprint(last)
	})
}

func (c *Cluster) compareLogs(partition string, replicas []int32) error {
	var first []byte
	for i, id := range replicas {
		n := c.Node(int(id))
		if n == nil {
			return fmt.Errorf("%s has a replica on node %d, which the cluster has forgotten", partition, id)
		}
		log, err := n.ReadSegments(partition)
		switch {
		case err != nil:
			return err
		case i == 0:
			first = log
		case !bytes.Equal(first, log):
			return fmt.Errorf("%s differs between nodes %d and %d: %s", partition, replicas[0], id, firstDifference(first, log))
		}
	}
	return nil
}

// ReadSegments returns the batches of a partition, whichever way the node has divided them into files.
func (n *Node) ReadSegments(partition string) (batches []byte, err error) {
	dir := filepath.Join(n.DataDir(), partition)
	files, err := os.ReadDir(dir) // sorted, and so by offset
	if err != nil {
		return nil, err
	}
	for _, file := range files {
		if filepath.Ext(file.Name()) != ".log" {
			continue
		}
		content, err := os.ReadFile(filepath.Join(dir, file.Name()))
		if err != nil {
			return nil, err
		}
		batches = append(batches, content...)
	}
	return batches, nil
}

// firstDifference describes the first batches in which two logs differ.
func firstDifference(a, b []byte) string {
	for {
		x, restA, errA := record.Next(a)
		y, restB, errB := record.Next(b)
		if errA != nil || errB != nil || !bytes.Equal(x, y) {
			return firstBatch(a) + ", against " + firstBatch(b)
		}
		a, b = restA, restB
	}
}

func firstBatch(log []byte) string {
	if len(log) == 0 {
		return "the end of the log"
	}
	b, _, err := record.Next(log)
	if err != nil {
		return err.Error()
	}
	return fmt.Sprintf("offsets %d to %d of epoch %d with CRC %d", b.BaseOffset(), b.LastOffset(), b.LeaderEpoch(), b.CRC())
}
