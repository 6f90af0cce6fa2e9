package partitiondirs

import (
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/quarantine"
)

// partitionOnDisk creates a partition directory with a small segment.
func partitionOnDisk(t *testing.T, dataDir, name string, id *metadata.UUID) {
	t.Helper()
	dir := filepath.Join(dataDir, name)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "00000000000000000000.log"), []byte("records"), 0o644); err != nil {
		t.Fatal(err)
	}
	if id == nil {
		return
	}
	if err := os.WriteFile(filepath.Join(dir, "partition.metadata"), fmt.Appendf(nil, "version: 0\ntopic_id: %s\n", base64.RawURLEncoding.EncodeToString(id[:])), 0o644); err != nil {
		t.Fatal(err)
	}
}

// Strays lists the partitions that starting the broker would remove, with the reason for each.
func TestStrays(t *testing.T) {
	orders, old, late := metadata.UUID{1}, metadata.UUID{2}, metadata.UUID{3}
	img := imageOf(t,
		metadata.TopicRecord{Name: "orders", ID: orders},
		metadata.PartitionRecord{TopicID: orders, Partition: 0, Replicas: []int32{1, 2}, ISR: []int32{1}, Leader: 1},
		metadata.PartitionRecord{TopicID: orders, Partition: 1, Replicas: []int32{2, 3}, ISR: []int32{2}, Leader: 2},
	)
	dir := t.TempDir()
	partitionOnDisk(t, dir, "orders-0", &orders)
	partitionOnDisk(t, dir, "orders-1", &orders)
	partitionOnDisk(t, dir, "orders-2", &orders)
	partitionOnDisk(t, dir, "orders-3", &old)
	partitionOnDisk(t, dir, "renamed-0", &orders)
	partitionOnDisk(t, dir, "late-0", &late)
	partitionOnDisk(t, dir, "foreign-0", nil)
	partitionOnDisk(t, dir, log.GoneName("late-1"), &late)
	partitionOnDisk(t, dir, "consensus", nil)
	if err := os.Symlink("orders-0", filepath.Join(dir, "link-0")); err != nil {
		t.Fatal(err)
	}
	partitionOnDisk(t, dir, "saved-orders-0", &orders)
	partitionOnDisk(t, dir, "saved-late-0", &late)
	err := writeCheckpoint(disk.OS{}, dir, HighWatermarks{
		{"orders", 0, orders}: 0, {"orders", 1, orders}: 0, {"orders", 2, orders}: 0, {"orders", 3, old}: 0,
		{"renamed", 0, orders}: 0, {"late", 0, late}: 0, {"link", 0, orders}: 0,
	})
	if err != nil {
		t.Fatal(err)
	}

	strays, err := Strays(dir, 1, img)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, s := range strays {
		if s.Bytes < int64(len("records")) {
			t.Errorf("%s has %d bytes", s, s.Bytes)
		}
		got = append(got, fmt.Sprintf("%s: the image %s", s, s.Why))
	}
	want := []string{
		"late-0: the image has no such topic",
		"orders-1: the image assigns it to brokers 2 3",
		"orders-2: the image has only 2 partitions for that topic",
		"orders-3: the image has another topic orders, with id " + orders.String(),
		"renamed-0: the image has that id for topic orders",
	}
	if strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	if strays, err := Strays(filepath.Join(dir, "none"), 1, img); err != nil || len(strays) > 0 {
		t.Errorf("missing directory: got %v, %v; want no strays", strays, err)
	}
}

func TestParsePartitionDir(t *testing.T) {
	tests := []struct {
		name      string
		topic     string
		partition int32
		ok        bool
	}{
		{"orders-3", "orders", 3, true},
		{"a-b-10", "a-b", 10, true},
		{"orders", "", 0, false},
		{"orders-", "", 0, false},
		{"orders-03", "", 0, false},
		{"orders-x", "", 0, false},
		{"-3", "", 0, false},
		{"orders-3.abc.deleted", "", 0, false},
	}
	for _, tt := range tests {
		topic, partition, ok := quarantine.ParsePartition(tt.name)
		if topic != tt.topic || partition != tt.partition || ok != tt.ok {
			t.Errorf("%q is %q, %d, %v; want %q, %d, %v", tt.name, topic, partition, ok, tt.topic, tt.partition, tt.ok)
		}
	}
}
