package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/cmd/lab"
)

// Half of the partitions are in one topic and the rest in many, because pages can be slow in either way.
const (
	largeTopic                      = "large"
	smallTopics, smallPartitions    = 500, 10
	largePartitions, consumerGroups = idlePartitions - smallTopics*smallPartitions, 1000
)

// consolePages are requested as a browser would. The first group reads the large topic.
var consolePages = []string{
	"/", "/topics", "/topics?sort=-size", "/topics/large", "/topics/large/settings", "/topics/large/records", "/topics/large/records/0/1",
	"/topics/large/records/download", "/topics/large/search",
	"/topics/large/tail", "/topics/large/produce", "/topics/large/delete", "/new-topic",
	"/groups", "/groups?sort=-lag", "/groups?topic=large", "/groups/group-0", "/groups/group-0/reset?to=earliest", "/groups/group-1", "/transactions",
	"/consensus", "/access", "/access/acls", "/access/quotas", "/metrics/cluster", "/metrics",
}

// consoleTimes asks each node for every page several times, and reports the slowest answer. Each node begins with
// another page, which then also pays for the first visit.
func consoleTimes(ctx context.Context, r *runner) (rows []row, err error) {
	opts := r.options(3)
	opts.Kafka["offsets.topic.num.partitions"] = 50
	s, err := r.start(ctx, opts)
	if err != nil {
		return nil, err
	}
	defer s.stop()
	if err := s.populate(ctx); err != nil {
		return nil, err
	}
	took := map[string]samples{}
	for range r.rounds {
		for i, first := range []string{"/groups", "/metrics/cluster", "/"} {
			at := slices.Index(consolePages, first)
			for _, path := range slices.Concat(consolePages[at:], consolePages[:at]) {
				began := time.Now()
				page, err := getPage(ctx, s.cluster.Node(i+1), path)
				ms := 1000 * time.Since(began).Seconds()
				if err != nil {
					return nil, err
				}
				if bytes.Contains(page, []byte("This page is incomplete")) || bytes.Contains(page, []byte("scrape_complete 0")) {
					return nil, fmt.Errorf("%s of node %d is incomplete after %.0f ms", path, i+1, ms)
				}
				took[path] = append(took[path], ms)
				fmt.Fprintf(r.log, "node %d %s: %.0f ms, %d KB\n", i+1, path, ms, len(page)/1000)
			}
		}
	}
	for _, path := range consolePages {
		rows = append(rows, row{name: "console, slowest answer of `" + path + "`", format: "%.0f ms", ours: samples{slices.Max(took[path])}, target: target{atMost: 1000}})
	}
	return rows, nil
}

func getPage(ctx context.Context, n *lab.Node, path string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.Admin+path, http.NoBody)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Accept", "text/html")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	page, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s of node %d: %s", path, n.ID, resp.Status)
	}
	return page, err
}

// populate creates the topics, writes two records to each partition, and leaves every group behind by one of them.
func (s *server) populate(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 3*patience)
	defer cancel()
	client, err := s.client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.UnknownTopicRetries(-1), kgo.RequestTimeoutOverhead(time.Minute))
	if err != nil {
		return err
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	admin.SetTimeoutMillis(int32(patience.Milliseconds()))
	var small []string
	for i := range smallTopics {
		small = append(small, fmt.Sprintf("small-%d", i))
	}
	created, err := admin.CreateTopics(ctx, smallPartitions, 3, nil, small...)
	if err = errors.Join(err, created.Error()); err != nil {
		return fmt.Errorf("create topics: %w", err)
	}
	large := topic{s, largeTopic, largePartitions}
	if err := errors.Join(large.create(ctx), large.await(ctx)); err != nil {
		return err
	}
	var records []*kgo.Record
	behind := map[string]kadm.Offsets{}
	for _, name := range append(small, largeTopic) {
		partitions, offsets := int32(smallPartitions), kadm.Offsets{}
		if name == largeTopic {
			partitions = largePartitions
		}
		for p := range partitions {
			offsets.AddOffset(name, p, 1, -1)
			for range 2 {
				records = append(records, &kgo.Record{Topic: name, Partition: p, Value: []byte(`{"status":"paid"}`)})
			}
		}
		behind[name] = offsets
	}
	if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return fmt.Errorf("produce: %w", err)
	}
	if err := admin.CommitAllOffsets(ctx, "group-0", behind[largeTopic]); err != nil {
		return fmt.Errorf("commit: %w", err)
	}
	var commits errgroup.Group
	commits.SetLimit(16)
	for i := 1; i < consumerGroups; i++ {
		commits.Go(func() error {
			return admin.CommitAllOffsets(ctx, fmt.Sprintf("group-%d", i), behind[small[i%smallTopics]])
		})
	}
	return errors.Join(commits.Wait(), s.awaitIdle(ctx))
}
