package adminclient

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol/adminrpc"
)

// Disk is the file system that holds a broker's partitions, in bytes.
type Disk struct {
	Total, Free int64
	Logs        int64 // the size of the replicas that were asked for
}

// Storage is what the brokers have stored.
type Storage struct {
	Disks map[int32]Disk // by broker, of those that answered
	// Sizes has the size of each partition's largest replica.
	Sizes map[PartitionID]int64
}

// AskStorage asks the brokers for the given replicas or, if topics is nil, for all. It needs the permission to describe
// the cluster. The error names the brokers that did not answer, and the result holds the answers of the others.
func AskStorage(ctx context.Context, client *kgo.Client, brokers []int32, topics []kmsg.DescribeLogDirsRequestTopic) (Storage, error) {
	answers, errs := make([]*kmsg.DescribeLogDirsResponse, len(brokers)), make([]error, len(brokers))
	var wg sync.WaitGroup
	for i, id := range brokers {
		wg.Go(func() { answers[i], errs[i] = askLogDirs(ctx, client, id, topics) })
	}
	wg.Wait()
	s := Storage{Disks: map[int32]Disk{}, Sizes: map[PartitionID]int64{}}
	for i, answer := range answers {
		if errs[i] == nil {
			s.add(brokers[i], answer.Dirs[0])
		}
	}
	return s, errors.Join(errs...)
}

func askLogDirs(ctx context.Context, client *kgo.Client, broker int32, topics []kmsg.DescribeLogDirsRequestTopic) (*kmsg.DescribeLogDirsResponse, error) {
	req := kmsg.NewPtrDescribeLogDirsRequest()
	req.Topics = topics
	resp, err := req.RequestWith(ctx, client.Broker(int(broker)))
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err == nil && len(resp.Dirs) != 1 {
		err = fmt.Errorf("it has %d log directories", len(resp.Dirs))
	}
	if err == nil {
		err = kerr.ErrorForCode(resp.Dirs[0].ErrorCode)
	}
	if err != nil {
		return nil, fmt.Errorf("broker %d: %w", broker, err)
	}
	return resp, nil
}

func (s Storage) add(broker int32, dir kmsg.DescribeLogDirsResponseDir) {
	disk := Disk{Total: dir.TotalBytes, Free: dir.UsableBytes}
	for _, t := range dir.Topics {
		for _, p := range t.Partitions {
			id := PartitionID{t.Topic, p.Partition}
			disk.Logs += p.Size
			s.Sizes[id] = max(s.Sizes[id], p.Size)
		}
	}
	s.Disks[broker] = disk
}

// reportPatience is how long AskReports and AskTiered wait for the brokers, whose disks may hang.
const reportPatience = 3 * time.Second

// AskReports returns the brokers' reports in the given order. It leaves out the brokers that do not offer the call, and
// all if the client may not describe the cluster.
func AskReports(ctx context.Context, brokers []int32, dial func(id int) kmsg.Requestor) (reports []adminrpc.Report) {
	ctx, cancel := context.WithTimeout(ctx, reportPatience)
	defer cancel()
	all, errs := make([]adminrpc.Report, len(brokers)), make([]error, len(brokers))
	var wg sync.WaitGroup
	for i, id := range brokers {
		wg.Go(func() { all[i], errs[i] = adminrpc.Describe.Do(ctx, dial(int(id)), struct{}{}) })
	}
	wg.Wait()
	for i, err := range errs {
		switch {
		case err == nil:
			reports = append(reports, all[i])
		case !errors.Is(err, adminrpc.ErrUnsupported) && !errors.Is(err, kerr.ClusterAuthorizationFailed):
			reports = append(reports, adminrpc.Report{Broker: brokers[i], Error: err.Error()})
		}
	}
	return reports
}
