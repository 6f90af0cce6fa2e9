//go:build integration

package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// withSettableClock builds an executable whose nodes add the duration in the file CONFIG.skew to their clock.
func withSettableClock(t *testing.T) string {
	t.Helper()
	source, err := filepath.Abs("../../cmd/internal/server/serve.go")
	must.NoError(t, err)
	text, err := os.ReadFile(source)
	must.NoError(t, err)
	edited := strings.NewReplacer("node.Options{", "node.Options{WallClock: skewed(path), ", "import (", `import (skewos "os"; skewtime "time"`).Replace(string(text)) + `
func skewed(config string) func() skewtime.Time {
	return func() skewtime.Time {
		text, _ := skewos.ReadFile(config + ".skew")
		skew, _ := skewtime.ParseDuration(string(text))
		return skewtime.Now().Add(skew)
	}
}`
	dir := t.TempDir()
	copied, overlay, built := filepath.Join(dir, "serve.go"), filepath.Join(dir, "overlay.json"), filepath.Join(dir, "quorate")
	replacements, err := json.Marshal(map[string]any{"Replace": map[string]string{source: copied}})
	must.NoError(t, err, os.WriteFile(copied, []byte(edited), 0o600), os.WriteFile(overlay, replacements, 0o600))
	if out, err := exec.CommandContext(t.Context(), "go", "build", "-ldflags=-w", "-overlay", overlay, "-o", built, "../../cmd/quorate").CombinedOutput(); err != nil {
		t.Fatalf("build a node with a settable clock: %v\n%s", err, out)
	}
	return built
}

func setClock(t *testing.T, n *lab.Node, skew time.Duration) {
	t.Helper()
	file := n.ConfigFile() + ".skew"
	must.NoError(t, os.WriteFile(file+".new", []byte(skew.String()), 0o600))
	must.NoError(t, os.Rename(file+".new", file))
}

// awaitRetention returns once n has made a whole pass of retention, which it shows by deleting an expired record twice.
func (c tally) awaitRetention(ctx context.Context, n *lab.Node, topic string) {
	c.t.Helper()
	client, err := lab.Client(n.Client)
	must.NoError(c.t, err)
	defer client.Close()
	for range 2 {
		must.NoError(c.t, client.ProduceSync(ctx, &kgo.Record{Topic: topic, Timestamp: time.Now().Add(-8 * 24 * time.Hour)}).FirstErr())
		must.NoError(c.t, lab.Await(ctx, "the deletion of an expired record", func(context.Context) (bool, string) {
			left, err := n.ReadSegments(topic + "-0")
			return err == nil && len(left) == 0, fmt.Sprint(len(left), " bytes are left; ", err)
		}))
	}
}

// A node starts a month ahead, steps a month behind, and is corrected. It keeps and dates records as the others do.
func TestOneWrongClockExpiresNothing(t *testing.T) {
	const month = 30 * 24 * time.Hour
	settable := withSettableClock(t)
	ctx := within(t, 2*time.Minute)
	c := tally{newCluster(t, lab.Options{Backend: backends[0], Nodes: 3, Kafka: map[string]any{"log.retention.check.interval.ms": 100}}), t, map[string]int{}}
	wrong := c.Node(3)
	wrong.Binary = settable
	setClock(t, wrong, month)
	must.NoError(t, c.Start(ctx))
	replicas := append([]*lab.Node{wrong}, wrong.Others()...)
	c.create(ctx, "on-isr", lab.ISR, replicas...)
	c.create(ctx, "on-backend", backends[0], replicas...)
	c.create(ctx, "dated", lab.ISR, wrong)
	c.operate(ctx, "topic", "alter", "dated", "-c", "message.timestamp.type=LogAppendTime", "-c", "min.insync.replicas=1")
	must.NoError(t, c.CreateTopicOn(ctx, "expired", 1, wrong))
	c.operate(ctx, "topic", "alter", "expired", "-c", "min.insync.replicas=1")
	awaitEqualMetadata(ctx, t, c.Cluster)

	began := time.Now()
	for _, step := range []struct {
		skew   time.Duration
		health string
	}{
		{month, "the clock of broker 3 is 30 days ahead"},
		{-month, "the clock of broker 3 is 30 days behind"},
		{0, "clocks-agree ok"},
	} {
		setClock(t, wrong, step.skew)
		awaitHealthLine(ctx, t, c.Cluster, step.health)
		c.write(ctx)
		c.awaitRetention(ctx, wrong, "expired")
		c.verify(ctx)
	}
	must.NoError(t, c.AwaitSameLogs(ctx, "on-isr", "on-backend"))
	records, err := lab.ReadPartition(ctx, c.live(), "dated", 0)
	must.NoError(t, err)
	for _, r := range records {
		if r.Timestamp.Sub(began).Abs() > 24*time.Hour {
			t.Fatalf("offset %d is dated %v", r.Offset, r.Timestamp)
		}
	}
}
