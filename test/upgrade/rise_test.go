//go:build integration

package upgrade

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

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/test/must"
)

const nextLevel = metadata.LatestFeatureLevel + 1

// nextRelease builds this version with one more feature level.
func nextRelease(t *testing.T) string {
	t.Helper()
	source, err := filepath.Abs("../../core/cluster/metadata/feature_level.go")
	must.NoError(t, err)
	text, err := os.ReadFile(source)
	must.NoError(t, err)
	const declaration = "LatestFeatureLevel int16 = %d"
	raised := strings.Replace(string(text), fmt.Sprintf(declaration, metadata.LatestFeatureLevel), fmt.Sprintf(declaration, nextLevel), 1)
	dir := t.TempDir()
	edited, overlay, binary := filepath.Join(dir, "level.go"), filepath.Join(dir, "overlay.json"), filepath.Join(dir, "quorate")
	replacements, err := json.Marshal(map[string]any{"Replace": map[string]string{source: edited}})
	must.NoError(t, err)
	must.NoError(t, os.WriteFile(edited, []byte(raised), 0o600))
	must.NoError(t, os.WriteFile(overlay, replacements, 0o600))
	if out, err := exec.CommandContext(t.Context(), "go", "build", "-overlay", overlay, "-o", binary, "../../cmd/quorate").CombinedOutput(); err != nil {
		t.Fatalf("build the next release: %v\n%s", err, out)
	}
	return binary
}

// The level rises once every node has run the next release for its delay. One node's file holds it, and so keeps the way back open.
func TestLevelRisesByItself(t *testing.T) {
	next := nextRelease(t)
	for backend, release := range map[string][]string{
		"etcd-raft":      {"broker", "config", "set", settings.FeatureLevelDelay + "=500"},
		"hashicorp-raft": {"cluster", "upgrade"},
	} {
		t.Run(backend, func(t *testing.T) {
			t.Parallel()
			c := cluster(t, lab.Options{Binary: current, Backend: backend, Nodes: 3, Kafka: map[string]any{settings.FeatureLevelDelay: 0}})
			ctx := within(t, 2*time.Minute)
			must.NoError(t, c.Start(ctx))
			restartWith(ctx, t, c.Node(1), next)
			restartWith(ctx, t, c.Node(2), next)
			must.NoError(t, lead(ctx, c, c.Node(1)))
			if _, errs, err := c.Run(ctx, "cluster", "upgrade", "--bootstrap", c.Node(1).Client); err == nil || !strings.Contains(errs, "broker 3") {
				t.Errorf("cluster upgrade beside an old node: got %v, %s", err, errs)
			}

			last := c.Node(3)
			must.NoError(t, last.Edit(func(file map[string]any) {
				kafka, _ := file["kafka"].(map[string]any)
				kafka[settings.FeatureLevelDelay] = -1
			}))
			for _, binary := range []string{next, current, next} {
				restartWith(ctx, t, last, binary)
				awaitHealthy(ctx, t, c)
			}
			if report := awaitHealthy(ctx, t, c); !strings.Contains(report, "rises by itself") {
				t.Errorf("health does not show the held level:\n%s", report)
			}
			awaitLevel(ctx, t, c, metadata.LatestFeatureLevel)

			quorate(ctx, t, c, release...)
			awaitLevel(ctx, t, c, nextLevel)
			wantNoWayBack(ctx, t, last)
		})
	}
}

func wantNoWayBack(ctx context.Context, t *testing.T, n *lab.Node) {
	t.Helper()
	stopNodes(ctx, t, n)
	n.Binary = current
	must.NoError(t, n.Start())
	code, err := n.AwaitEnd(ctx)
	must.NoError(t, err)
	log, err := n.Log()
	must.NoError(t, err)
	if code == 0 || !strings.Contains(log, "a newer version of quorate") {
		t.Errorf("the former release has exited with code %d, and without advice to upgrade", code)
	}
}
