//go:build integration

package backup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/protocol/adminrpc"
	"github.com/quorate/quorate/protocol/adminrpc/backups"
	"github.com/quorate/quorate/test/must"
)

const (
	capital     = 1_000_000
	repartition = "bank-amounts-repartition"
)

// bank moves money between the accounts in two topics, while a Streams application sums it.
type bank struct {
	*site
	classPath string
	transfers atomic.Int64 // known to be committed
	stop      func()
}

func openBank(t *testing.T) *bank {
	b := &bank{classPath: compileBalances(t), site: newSite(t, lab.Options{Backend: "etcd-raft", Nodes: 3})}
	b.run("topic create checking balances -p 3 -r 3")
	b.run("topic create savings -p 3 -r 3 -c quorate.replication=etcd-raft")
	b.produce("checking", fmt.Sprint("0=", capital))
	ctx, cancel := context.WithCancel(t.Context())
	var tellers sync.WaitGroup
	for n := range 4 {
		tellers.Go(func() {
			for ctx.Err() == nil {
				b.work(ctx, fmt.Sprint("teller-", n))
			}
		})
	}
	kill := b.startBalances(b.classPath)
	b.stop = func() { kill(); cancel(); tellers.Wait() }
	t.Cleanup(b.stop)
	b.awaitProgress()
	return b
}

// work makes transfers until one fails. Every tenth is aborted halfway.
func (b *bank) work(ctx context.Context, id string) {
	client := b.client(kgo.TransactionalID(id))
	defer client.Close()
	leg := func(topic string, amount int) error {
		return client.ProduceSync(ctx, &kgo.Record{Topic: topic, Partition: rand.N(int32(3)), Key: fmt.Append(nil, rand.N(20)), Value: fmt.Append(nil, amount)}).FirstErr()
	}
	for sleep.For(ctx, rand.N(40*time.Millisecond)) {
		amount, commit := 1+rand.N(10_000), rand.N(10) > 0
		if client.BeginTransaction() != nil || leg("checking", -amount) != nil || commit && leg("savings", amount) != nil ||
			client.EndTransaction(ctx, kgo.TransactionEndTry(commit)) != nil {
			return
		}
		if commit {
			b.transfers.Add(1)
		}
	}
}

func (b *bank) awaitProgress() {
	b.t.Helper()
	transfers, sums := b.transfers.Load(), len(b.read("balances"))
	await(b.t, "transfers and their sums", func(context.Context) error {
		return unless(b.transfers.Load() > transfers+5 && len(b.read("balances")) > sums, b.transfers.Load(), transfers, sums)
	})
}

func compileBalances(t *testing.T) (classPath string) {
	dir, jars := t.TempDir(), cmp.Or(os.Getenv("QUORATE_JAVA_CLIENT"), "../compat/java/target/dependency")
	if _, err := os.Stat(jars); err != nil {
		t.Skipf("SKIPPED, and so not tested: %v; fetch it with: mvn -f test/compat/java dependency:copy-dependencies", err)
	}
	classPath = dir + ":" + jars + "/*"
	out, err := exec.CommandContext(step(t), "java", "-XX:TieredStopAtLevel=1", "-cp", classPath, "com.sun.tools.javac.Main", "-proc:none", "-d", dir, "testdata/Balances.java").CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return classPath
}

// startBalances starts the application without local state.
func (s *site) startBalances(classPath string) (kill func()) {
	dir := s.t.TempDir()
	cmd := exec.CommandContext(s.t.Context(), "java", "-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Djava.io.tmpdir="+dir,
		"-cp", classPath, "Balances", strings.Join(s.Bootstrap(), ","), dir)
	var log bytes.Buffer
	cmd.Stdout, cmd.Stderr = &log, &log
	must.NoError(s.t, cmd.Start())
	kill = sync.OnceFunc(func() {
		cmd.Process.Kill()
		cmd.Wait()
		if s.t.Failed() {
			s.t.Logf("%s", log.Bytes()[max(0, log.Len()-4000):])
		}
	})
	s.t.Cleanup(kill)
	return kill
}

func (s *site) amount(r *kgo.Record) int {
	n, err := strconv.Atoi(string(r.Value))
	must.NoError(s.t, err)
	return n
}

// latest returns the last amount of each account.
func (s *site) latest(records []*kgo.Record) map[string]int {
	sums := map[string]int{}
	for _, r := range records {
		sums[string(r.Key)] = s.amount(r)
	}
	return sums
}

// audit restores a point, and checks the total, and that the application has taken each amount exactly once or not yet.
func (s *site) audit(point string, transfers int64) error {
	s.t.Helper()
	s.run("backup restore SAFE --all --point " + point)
	defer s.run("topic delete checking savings balances bank-sums-changelog " + repartition)
	positions, amounts, updates := s.committed("bank"), append(s.read("checking"), s.read("savings")...), s.read("balances")
	total, consumed, underway := 0, 0, 0
	for _, r := range amounts {
		if total += s.amount(r); r.Offset < positions[r.Topic][r.Partition].At {
			consumed++
		}
	}
	for _, r := range s.read(repartition) {
		if r.Offset >= positions[r.Topic][r.Partition].At {
			underway++
		}
	}
	switch {
	case total != capital:
		return fmt.Errorf("point %s: %w: %d", point, errTotal, total)
	case int64(len(amounts)) <= 2*transfers:
		return fmt.Errorf("point %s has %d amounts, but %d transfers preceded it", point, len(amounts), transfers)
	case consumed != underway+len(updates):
		return fmt.Errorf("point %s: %d amounts are consumed, but %d are underway and %d summed", point, consumed, underway, len(updates))
	case !maps.Equal(s.latest(updates), s.latest(s.read("bank-sums-changelog"))):
		return fmt.Errorf("point %s: the application's state differs from its output", point)
	}
	return nil
}

var errTotal = errors.New("the total is wrong")

// distant delays the requests of a cut as a slow network would, so that transactions try to commit between them.
func distant(_ string, req kmsg.Request) kmsg.Response {
	if key := kmsg.Key(req.Key()); key == kmsg.ListOffsets || key == kmsg.DescribeProducers {
		time.Sleep(rand.N(100 * time.Millisecond))
	}
	return nil
}

// backUpDuringKill kills a node while a backup runs, and starts it again afterwards.
func (b *bank) backUpDuringKill(topic string) (point string) {
	victim, err := b.Leader(step(b.t), b.Node(1), topic, rand.N(int32(3)))
	must.NoError(b.t, err)
	killed := make(chan error, 1)
	kill := sync.OnceFunc(func() { killed <- victim.Kill() })
	if topic == settings.TransactionsTopic { // in the middle of the hold
		point = b.backUpWith(func(_ string, req kmsg.Request) kmsg.Response {
			if req.Key() == kmsg.DescribeProducers.Int16() {
				kill()
			}
			return nil
		}).ID
	} else {
		time.AfterFunc(rand.N(400*time.Millisecond), kill)
		point = b.backUp()
	}
	must.NoError(b.t, <-killed, lab.StartNodes(step(b.t), victim))
	must.NoError(b.t, b.AwaitPartitions(step(b.t), "all replicas in sync", func(p lab.Partition) bool { return len(p.ISR) == 3 }))
	return point
}

//test:long
func TestBank(t *testing.T) {
	t.Parallel()
	b := openBank(t)
	victims := []string{settings.TransactionsTopic, "checking", settings.OffsetsTopic, "savings", settings.TransactionsTopic}
	points := map[string]int64{}
	for n := range 20 {
		if before := b.transfers.Load(); n%4 == 1 {
			points[b.backUpDuringKill(victims[n/4])] = before
		} else if n%4 == 3 {
			points[b.backUpWith(distant).ID] = before
		} else {
			points[b.backUp()] = before
		}
		b.awaitProgress()
	}
	b.stop()
	for _, n := range b.Nodes() {
		must.NoError(t, n.End(), os.RemoveAll(n.DataDir()))
	}
	b.run("backup verify SAFE")

	next := b.successor(lab.Options{Backend: "hashicorp-raft"})
	for point, transfers := range points {
		must.NoError(t, next.audit(point, transfers))
	}
	next.run("backup prune SAFE --keep 0s", "deleted 19 points")
	next.run("backup restore SAFE --all", "1 replica instead of 3")
	next.produce("checking", "1=-5")
	next.produce("savings", "2=5")
	amounts, want := append(next.read("checking"), next.read("savings")...), map[string]int{}
	for _, r := range amounts {
		want[string(r.Key)] += next.amount(r)
	}
	t.Logf("the application continues after %d of %d amounts", len(next.read("balances")), len(amounts))
	next.startBalances(b.classPath)
	await(t, "the exact balances", func(context.Context) error {
		updates := next.read("balances")
		return unless(len(updates) == len(amounts) && maps.Equal(next.latest(updates), want), len(updates), next.latest(updates), len(amounts), want)
	})
}

//test:long
func TestBankFailsWithoutTheHold(t *testing.T) {
	t.Parallel()
	b := openBank(t)
	next := b.successor(lab.Options{})
	for range 200 {
		point := b.backUpWith(func(call string, req kmsg.Request) kmsg.Response {
			if call == string(backups.Hold) || call == string(backups.Release) {
				return adminrpc.Response(0, []byte("{}"))
			}
			return distant(call, req)
		})
		if err := next.audit(point.ID, 0); errors.Is(err, errTotal) {
			t.Log(err)
			return
		}
	}
	t.Error("every point has the right total, so TestBank does not show that the hold works")
}
