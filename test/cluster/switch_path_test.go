//go:build integration

package cluster

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// Three nodes under load switch to a plugin by its path, to another, and back. Each node has the plugins at paths of
// its own.
//
//test:long
func TestSwitchByPath(t *testing.T) {
	t.Parallel()
	c := start(t, lab.Options{Backend: backends[0], Nodes: 3})
	ctx := within(t, 3*time.Minute)
	l := startTraffic(ctx, t, c, false)
	for _, to := range []struct{ plugin, name string }{{"hashicorp-raft", "external"}, {"etcd-raft", "external+etcd-raft"}} {
		var path string
		for _, n := range c.Nodes() {
			path = filepath.Join(n.Dir, "My "+to.plugin)
			must.NoError(t, os.WriteFile(path, fmt.Appendf(nil, "#!/bin/sh\nexec '%s' plugin serve %s\n", binary, to.plugin), 0o700))
			choosePath(ctx, t, c, n, path)
			must.NoError(t, n.Reload(ctx))
		}
		mustRun(ctx, t, c, "consensus", "status", "--wait-for", path)
		c.Backend = to.name
		l.survivesRestart(ctx, t)
	}
	l.switchTo(ctx, t, backends[0])
	l.finish(ctx, t)
}

var linesToPaste = regexp.MustCompile(`(?m)^consensus:\n(?:  .*\n)+`)

// choosePath puts a path into a node's config file, and then the lines that config validate asks for.
func choosePath(ctx context.Context, t *testing.T, c *lab.Cluster, n *lab.Node, path string) {
	t.Helper()
	set := func(keys map[string]any) {
		must.NoError(t, n.Edit(func(file map[string]any) {
			if section, ok := file["consensus"].(map[string]any); ok {
				maps.Copy(section, keys)
			}
		}))
	}
	set(map[string]any{"backend": path, "external": nil})
	_, complaint, err := c.Run(ctx, "config", "validate", n.ConfigFile())
	if err == nil || !strings.Contains(complaint, "sha256: is required") {
		t.Fatalf("got %v, want a demand for the checksum:\n%s", err, complaint)
	}
	var pasted map[string]map[string]any
	must.NoError(t, yaml.Unmarshal([]byte(linesToPaste.FindString(complaint)), &pasted))
	set(pasted["consensus"])
	mustRun(ctx, t, c, "config", "validate", n.ConfigFile())
}
