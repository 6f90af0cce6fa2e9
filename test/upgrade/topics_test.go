//go:build integration

package upgrade

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/quorate/quorate/cmd/lab"
)

// refusesConsensusTopics tries every way to put a topic on a backend. Each refusal must contain the given words.
func refusesConsensusTopics(ctx context.Context, t *testing.T, c *lab.Cluster, words ...string) {
	t.Helper()
	for what, err := range map[string]error{
		"a new topic":       c.CreateTopic(ctx, c.Node(1), "early", 1, 3, map[string]*string{lab.ReplicationSetting: new("etcd-raft")}),
		"an existing topic": c.SetReplication(ctx, "etcd-raft", topicName),
		"the default":       c.SetReplication(ctx, "etcd-raft"),
	} {
		if answer, ok := errors.AsType[*kerr.Error](err); !ok || answer.Retriable {
			t.Fatalf("a backend for %s: got %v, want a refusal", what, err)
		}
		for _, want := range append(words, lab.ReplicationSetting) {
			if !strings.Contains(err.Error(), want) {
				t.Errorf("a backend for %s: got %v, want %q", what, err, want)
			}
		}
	}
}
