//go:build integration

package backup

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/ops/backup/clusterclient"
	"github.com/quorate/quorate/core/ops/backup/restore"
	"github.com/quorate/quorate/test/must"
)

// killWhen runs a command until a condition holds.
func (s *site) killWhen(line string, reached func() bool) {
	s.t.Helper()
	cmd := s.command(line)
	must.NoError(s.t, cmd.Start())
	await(s.t, "the progress of "+line, func(context.Context) error { return unless(reached()) })
	must.NoError(s.t, cmd.Process.Kill(), unless(cmd.Wait() != nil, "it had finished"))
}

//test:long
func TestKilledCommandsContinue(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Backend: "hashicorp-raft", Nodes: 3, Kafka: map[string]any{"delete.topic.enable": false}})
	s.run("topic create small -p 1 -r 2")
	s.run("topic create large -p 1 -r 3 -c quorate.replication=hashicorp-raft")
	s.produce("small", "k=0")
	s.fill("large", 1, 7000)
	s.run("topic trim large --partition 0 --before-offset 7")
	want := s.read("large")

	s.killWhen("backup create SAFE --throttle 20kB", func() bool { return len(s.objects("points/*.partial")) > 0 })
	s.exits(1, "backup restore SAFE --all", "no complete point")
	point := s.backUp()
	s.run("backup prune SAFE --keep 1d")
	must.NoError(t, unless(len(s.objects("chunks/*/*/"+strings.Repeat("0", 20)+"*")) == 1 && len(s.objects("chunks/*/*/.*")) == 0, s.objects("chunks/*/*/*")))

	for _, name := range []string{"copy", "abandoned"} {
		s.killWhen("backup restore SAFE large --throttle 1kB --as "+name, func() bool { return len(s.read(name)) > 0 })
	}
	s.exits(1, "produce copy more", "POLICY_VIOLATION")
	s.exits(1, "mirror promote copy --force")
	s.run("topic describe copy", "incomplete and read-only")
	s.exits(1, "topic delete small", "deletion is disabled")
	s.run("topic delete abandoned")
	s.fill("large", 1, 1)
	s.backUp("topic copy is left out", `copied 1\.?\d* [kK]`)

	// The repetition meets a full disk, and then loses its leader.
	leader, err := s.Leader(step(t), s.Node(1), "copy", 0)
	must.NoError(t, err)
	var cluster *clusterclient.Cluster
	sent := 0
	cluster, at := s.inProcess(func(_ string, req kmsg.Request) kmsg.Response {
		if req.Key() != kmsg.Produce.Int16() {
			return nil
		}
		switch sent++; sent {
		case 1:
			full := kmsg.ProduceResponseTopicPartition{ErrorCode: kerr.NotEnoughReplicas.Code, ErrorMessage: new("the disk is full")}
			return &kmsg.ProduceResponse{Topics: []kmsg.ProduceResponseTopic{{Partitions: []kmsg.ProduceResponseTopicPartition{full}}}}
		case 2:
			why := cluster.Meter.Report().Waiting
			must.NoError(t, unless(strings.Contains(fmt.Sprint(why), "the disk is full"), why), leader.Kill())
		}
		return nil
	})
	result, err := restore.Run(step(t), cluster, at, restore.Options{Topics: []string{"large"}, As: "copy"})
	must.NoError(t, err, unless(result.Point == point, result.Point))
	s.wantRecords("copy", want)
	s.run("backup restore SAFE large --as copy --point "+point, "already restored")
	s.exits(1, "backup restore SAFE large --as copy", "overwrites nothing")
	must.NoError(t, lab.StartNodes(step(t), leader), s.AwaitReplication(step(t), "hashicorp-raft", "copy"))
	s.produce("copy", "k=more")
	s.run("backup verify SAFE")
}
