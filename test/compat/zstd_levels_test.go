//go:build integration

package compat

import (
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// From level 20 on, the Java client announces windows of 32 to 128 MiB, however small the batch is.
//
//test:long
func TestJavaZstdLevels(t *testing.T) {
	need(t, "java", installJava)
	jars := javaClient(t)
	c := shared(t, backends[0]) // the leader checks a batch before any mechanism replicates it
	for _, level := range []string{"1", "19", "20", "21", "22"} {
		t.Run(level, func(t *testing.T) {
			ctx := within(t, time.Minute)
			topic := "zstd-level-" + level
			must.NoError(t, c.CreateTopic(ctx, c.Node(1), topic, 1, 3, nil))
			want := numbered(topic, 20)
			_, err := command(ctx, want, "java", "-Xmx256m", "-cp", jars, consoleProducer,
				"--bootstrap-server", c.Node(1).Client, "--topic", topic, "--compression-codec", "zstd",
				"--producer-property", "acks=all", "--producer-property", "compression.zstd.level="+level)
			must.NoError(t, err)
			records, err := lab.ReadPartition(ctx, c.Bootstrap(), topic, 0)
			must.NoError(t, err)
			got := make([]string, len(records))
			for i, r := range records {
				got[i] = string(r.Value)
			}
			same(t, got, want)
		})
	}
}
