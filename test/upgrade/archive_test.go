//go:build integration

package upgrade

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// The metadata that a released version exported, in both of its forms, is imported into
// another backend, and used to recover a node, without losing anything.
func TestArchives(t *testing.T) {
	t.Parallel()
	for _, backend := range []string{"etcd-raft", "hashicorp-raft"} {
		data := filepath.Join("testdata", firstRelease, backend+"-clean.tar.xz")
		if *record {
			recordArchives(t, data, backend)
			continue
		}
		want := recorded(t, data)
		for _, form := range []string{"export", "qa"} {
			t.Run(fmt.Sprintf("import %s.%s", backend, form), func(t *testing.T) {
				to := map[string]string{"etcd-raft": "hashicorp-raft", "hashicorp-raft": "etcd-raft"}[backend]
				takesArchive(t, data, to, want, "import", "--linger", "0s", "--file", archiveFile(t, backend, form))
			})
		}
		t.Run("recover "+backend, func(t *testing.T) {
			takesArchive(t, data, backend, want, "recover", "--yes", "--i-understand-that-data-may-be-lost",
				"--archive", archiveFile(t, backend, "qa"))
		})
	}
}

func archiveFile(t *testing.T, backend, form string) string {
	t.Helper()
	file, err := filepath.Abs(filepath.Join("testdata", firstRelease, backend+"."+form))
	must.NoError(t, err)
	return file
}

// takesArchive runs a command with an archive on a stopped node, and then starts the node.
func takesArchive(t *testing.T, data, backend string, want contents, command ...string) {
	c := cluster(t, lab.Options{Binary: current, Backend: backend, Nodes: 1, Kafka: map[string]any{"log.retention.hours": -1}})
	n := c.Node(1)
	extract(t, data, n, "data")
	ctx := within(t, time.Minute)
	args := append([]string{"consensus", command[0], "--config", n.ConfigFile()}, command[1:]...)
	if out, errs, err := c.Run(ctx, args...); err != nil {
		t.Fatalf("%s: %v\n%s%s", strings.Join(args, " "), err, out, errs)
	}
	must.NoError(t, c.Start(ctx))
	found, err := read(ctx, n, "orders", "table")
	must.NoError(t, err)
	want.heldBy(t, found)
}

// recordArchives has the released binary write both forms.
func recordArchives(t *testing.T, data, backend string) {
	t.Helper()
	c := startOn(t, released(t, firstRelease), data, backend)
	ctx := within(t, time.Minute)
	run := func(args ...string) {
		t.Helper()
		if out, errs, err := c.Run(ctx, append([]string{"consensus"}, args...)...); err != nil {
			t.Fatalf("%v: %v\n%s%s", args, err, out, errs)
		}
	}
	run("snapshot", "save", archiveFile(t, backend, "qa"))
	must.NoError(t, c.Node(1).Stop(ctx))
	run("export", "--config", c.Node(1).ConfigFile(), "--linger", "0s", "--file", archiveFile(t, backend, "export"))
}
