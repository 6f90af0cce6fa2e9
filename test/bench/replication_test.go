package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/core/wal/disk/disktest"
)

func TestMinimalBrokerWaitsForEveryFollower(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, err := disktest.New().OpenFile("/batches", os.O_RDWR|os.O_CREATE)
		if err != nil {
			t.Fatal(err)
		}
		commits, err := newGroupCommit(f, floorPiece)
		if err != nil {
			t.Fatal(err)
		}
		toFirst, first := net.Pipe()
		toSecond, second := net.Pipe()
		commits.followers = newFollowers([]net.Conn{toFirst, toSecond})
		go func() { _ = commits.run(t.Context()) }() // after a failure, no response arrives
		go func() { _ = commits.followers.run(t.Context()) }()
		client, server := net.Pipe()
		response := make(chan []byte, 1)
		go func() {
			got, _ := io.ReadAll(io.LimitReader(client, 2)) // a failure leaves it short
			response <- got
		}()
		commits.store([]byte("batch"))
		commits.wantRound() // so that the response misses the round of its batch
		synctest.Wait()
		commits.respond(server, []byte("ok"))
		for _, follower := range []net.Conn{first, second} {
			if got, err := io.ReadAll(io.LimitReader(follower, 9)); err != nil || string(got) != "\x00\x00\x00\x05batch" {
				t.Fatalf("a follower got %q, %v", got, err)
			}
		}
		for i, follower := range []net.Conn{first, second} {
			if synctest.Wait(); len(response) > 0 {
				t.Fatalf("responded after %d confirmations", i)
			}
			if _, err := follower.Write([]byte{0}); err != nil {
				t.Fatal(err)
			}
		}
		if got := <-response; string(got) != "ok" {
			t.Errorf("got the response %q", got)
		}
	})
}

func TestMinimalFollowerRejectsADamagedBatch(t *testing.T) {
	leader, follower := net.Pipe()
	defer leader.Close()
	batch := make([]byte, 61)
	binary.BigEndian.PutUint32(batch[8:], 49)                        // its length
	batch[16] = 2                                                    // its magic
	go func() { _ = newFollowers([]net.Conn{leader}).push(batch) }() // follow sees a failure too
	err := follow(t.Context(), follower, func([]byte) error { return errors.New("stored") })
	if err == nil || !strings.Contains(err.Error(), "damaged") {
		t.Errorf("got %v, want a damaged batch", err)
	}
}

// serveMinimalCluster runs three minimal brokers until the test ends.
func serveMinimalCluster(t *testing.T) (cluster []minimalAddrs, dirs []string) {
	var running sync.WaitGroup
	var inputs []io.Writer
	for range 3 {
		dirs = append(dirs, t.TempDir())
	}
	t.Cleanup(running.Wait)
	for _, dir := range dirs {
		stdin, input := io.Pipe()
		output, stdout := io.Pipe()
		running.Go(func() {
			err := serveMinimal(t.Context(), writeTwice, dir, segmentPiece, stdin, stdout)
			stdout.CloseWithError(err)
			if t.Context().Err() == nil {
				t.Errorf("a minimal broker ended: %v", err)
			}
		})
		var addrs minimalAddrs
		if err := json.NewDecoder(output).Decode(&addrs); err != nil {
			t.Fatal(err)
		}
		cluster, inputs = append(cluster, addrs), append(inputs, input)
	}
	if err := json.NewEncoder(io.MultiWriter(inputs...)).Encode(cluster); err != nil {
		t.Fatal(err)
	}
	return cluster, dirs
}

func TestMinimalClusterStoresEveryRecordThreeTimes(t *testing.T) {
	cluster, dirs := serveMinimalCluster(t)
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster[2].Client.String()), kgo.DefaultProduceTopic("any"),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	leaders := map[int32]int{}
	for partition := range int32(turnPartitions) {
		value := bytes.Repeat([]byte{'a' + byte(partition)}, 100)
		if err := client.ProduceSync(ctx, &kgo.Record{Partition: partition, Value: value}).FirstErr(); err != nil {
			t.Fatal(err)
		}
		for i, dir := range dirs {
			if stored, err := os.ReadFile(filepath.Join(dir, "batches")); err != nil || !bytes.Contains(stored, value) {
				t.Errorf("broker %d lacks the acknowledged record of partition %d: %v", i+1, partition, err)
			}
		}
		leader, _, err := client.PartitionLeader("any", partition)
		if err != nil {
			t.Fatal(err)
		}
		leaders[leader]++
	}
	if leaders[1] != 4 || leaders[2] != 4 || leaders[3] != 4 {
		t.Errorf("partitions by leader: %v; want four each", leaders)
	}
}
