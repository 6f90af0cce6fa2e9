//go:build linux

package broker_test

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"flag"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/broker"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/slow"
)

// attack is what a hostile client does with its connection.
type attack struct {
	name string
	do   func(ctx context.Context, conn net.Conn)
}

// drip sends bytes one by one until ctx ends or the broker closes the connection.
func drip(ctx context.Context, conn net.Conn, p []byte, pause time.Duration) {
	for i := range p {
		if _, err := conn.Write(p[i : i+1]); err != nil {
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
	}
}

// hang waits until the broker hangs up or ctx ends.
func hang(ctx context.Context, conn net.Conn) {
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer stop()
	_, _ = io.Copy(io.Discard, conn)
}

// bombBytes is a bomb's declared decompressed size, which exceeds every limit.
const bombBytes = 160 << 20

// snappyBytes is how much of the bomb is present with snappy, which compresses at most twentyfold. It is the most that
// fits into a batch within the size limit.
const snappyBytes = 18 << 20

// bomb returns a batch with one record of zeros that is small only while compressed. No bomb is ever stored; the snappy
// one ends mid-record.
func bomb(t *testing.T, codec record.Codec, xerial bool) []byte {
	t.Helper()
	// Attributes, timestamp, offset, no key, the value, no headers; all prefixed with the length.
	fields := binary.AppendVarint([]byte{0, 0, 0, 1}, bombBytes)
	head := append(binary.AppendVarint(nil, int64(len(fields))+bombBytes+1), fields...)
	var out bytes.Buffer
	var w io.WriteCloser
	switch codec {
	case record.Snappy:
		whole := slices.Concat(head, make([]byte, snappyBytes))
		if !xerial {
			return compressed(codec, snappy.Encode(nil, whole))
		}
		framed, err := record.Compress(nil, codec, whole)
		must.NoError(t, err)
		return compressed(codec, framed)
	case record.LZ4:
		w = lz4.NewWriter(&out)
	case record.Zstd:
		z, err := zstd.NewWriter(&out)
		must.NoError(t, err)
		w = z
	default:
		w = gzip.NewWriter(&out)
	}
	_, err := w.Write(head)
	must.NoError(t, err)
	zeros := make([]byte, 1<<20)
	for range bombBytes / len(zeros) {
		_, err := w.Write(zeros)
		must.NoError(t, err)
	}
	_, err = w.Write([]byte{0})
	must.NoError(t, err)
	must.NoError(t, w.Close())
	return compressed(codec, out.Bytes())
}

// compressed returns a batch with one record.
func compressed(codec record.Codec, records []byte) []byte {
	b := kmsg.RecordBatch{
		PartitionLeaderEpoch: -1, Magic: 2, Attributes: int16(codec), FirstTimestamp: 1, MaxTimestamp: 1,
		ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1, NumRecords: 1, Records: records,
	}
	raw := b.AppendTo(nil)
	binary.BigEndian.PutUint32(raw[8:], uint32(len(raw)-12))
	binary.BigEndian.PutUint32(raw[17:], crc32.Checksum(raw[21:], crc32.MakeTable(crc32.Castagnoli)))
	return raw
}

// bombs has one bomb per codec, with the expected response.
var bombs = []struct {
	name   string
	codec  record.Codec
	xerial bool
	want   protocol.ErrorCode
}{
	{"a gzip bomb", record.Gzip, false, protocol.MessageTooLarge},
	{"a snappy bomb", record.Snappy, false, protocol.InvalidRecord},
	{"a snappy bomb in xerial framing", record.Snappy, true, protocol.InvalidRecord},
	{"an lz4 bomb", record.LZ4, false, protocol.MessageTooLarge},
	{"a zstd bomb", record.Zstd, false, protocol.MessageTooLarge},
}

//test:omit race
func TestBombsRefused(t *testing.T) {
	b := startBroker(t, nil)
	_, err := kadm.NewClient(b.client(t)).CreateTopics(within(t, time.Minute), 1, 1, nil, "orders")
	must.NoError(t, err)
	for _, tt := range bombs {
		t.Run(tt.name, func(t *testing.T) {
			records := bomb(t, tt.codec, tt.xerial)
			resp := raw(t, b.addr, produce("orders", 0, 1, records)).(*kmsg.ProduceResponse)
			if got := protocol.ErrorCode(resp.Topics[0].Partitions[0].ErrorCode); got != tt.want {
				t.Errorf("%d bytes: got %v, want %v", len(records), got, tt.want)
			}
		})
	}
}

// attacks lists the hostile behaviours.
func attacks(t *testing.T) []attack {
	slow := frameOf(&kmsg.MetadataRequest{Version: 9})
	lying := frameOf(produce("orders", 0, 1, make([]byte, 900<<10)))
	binary.BigEndian.PutUint32(lying, 99<<20) // a request of 99 MiB
	// Nearly as many tiny names as a request may hold; each gets a response ten times its size.
	names := kmsg.NewPtrMetadataRequest()
	names.Version, names.Topics = 9, make([]kmsg.MetadataRequestTopic, 250_000)
	for i := range names.Topics {
		names.Topics[i].Topic = new(string(rune(0x4e00+i%20_000)) + string(rune('a'+i/20_000)))
	}
	huge := frameOf(names)[:100_000]
	binary.BigEndian.PutUint32(huge, 99<<20)
	half := frameOf(produce("orders", 0, 1, make([]byte, 900<<10)))
	tags := []byte{0, 0, 0, 0, 0, 3, 0, 9, 0, 0, 0, 1, 0xff, 0xff}
	tags = binary.AppendUvarint(tags, 400_000)
	for i := range 400_000 {
		tags = append(tags, byte(i%120), 0)
	}
	tags = tags[:min(len(tags), 1<<20)]
	binary.BigEndian.PutUint32(tags, uint32(len(tags)-4))
	topics := []byte{0, 0, 0, 0, 0, 1, 0, 12, 0, 0, 0, 1, 0xff, 0xff, 0}
	topics = append(topics, make([]byte, 4+4+4+4+1+4+4)...)
	topics = binary.AppendUvarint(topics, 300_000)
	topics = append(topics, bytes.Repeat([]byte{1, 1, 0}, 300_000)...) // with no name or partitions
	binary.BigEndian.PutUint32(topics, uint32(len(topics)-4))
	send := func(frame []byte) func(context.Context, net.Conn) {
		return func(ctx context.Context, conn net.Conn) {
			if _, err := conn.Write(frame); err == nil {
				hang(ctx, conn)
			}
		}
	}
	again := func(frame []byte) func(context.Context, net.Conn) {
		return func(ctx context.Context, conn net.Conn) {
			for ctx.Err() == nil {
				if _, err := conn.Write(frame); err != nil {
					return
				}
				if _, err := protocol.ReadResponseFrame(conn, 64<<20); err != nil {
					return
				}
			}
		}
	}
	fetch := kmsg.NewPtrFetchRequest()
	fetch.Version, fetch.ReplicaID, fetch.MaxBytes = 11, -1, 1<<30
	fetch.Topics = []kmsg.FetchRequestTopic{{Topic: "orders", Partitions: []kmsg.FetchRequestTopicPartition{{PartitionMaxBytes: 1 << 30, CurrentLeaderEpoch: -1}}}}
	deaf := frameOf(fetch)
	all := []attack{
		{"slowloris", func(ctx context.Context, conn net.Conn) { drip(ctx, conn, slow, 20*time.Millisecond) }},
		{"a length that lies", send(lying[:8<<10])},
		{"half of the records", send(half[:len(half)/2])},
		{"a flood of tags", again(tags)},
		{"a flood of topics", again(topics)},
		{"a huge flood of topics", again(frameOf(names))},
		{"a huge request that never arrives", send(huge)},
		{"a flood of partitions", again(frameOf(manyPartitions("missing", 40_000, make([]byte, record.HeaderSize))))},
		{"a flood of partitions without records", again(frameOf(manyPartitions("missing", 40_000, nil)))},
		{"more partitions than a request may have", again(frameOf(manyPartitions("orders", 300_000, nil)))},
		{"a consumer that does not read", func(ctx context.Context, conn net.Conn) {
			for range 100 {
				if _, err := conn.Write(deaf); err != nil {
					return
				}
			}
			<-ctx.Done()
		}},
		{"random bytes", send(bytes.Repeat([]byte{0, 0, 1, 0, 0, 3, 0, 9}, 1000))},
	}
	for _, b := range bombs {
		all = append(all, attack{b.name, again(frameOf(produce("orders", 0, 1, bomb(t, b.codec, b.xerial))))})
	}
	return all
}

// idleConnections opens connections that identify themselves and then stay silent.
func idleConnections(t *testing.T, addr string, n int) {
	t.Helper()
	hello := frameOf(&kmsg.ApiVersionsRequest{})
	for range n {
		conn, err := net.Dial("tcp", addr)
		must.NoError(t, err)
		t.Cleanup(func() { _ = conn.Close() })
		_, err = conn.Write(hello)
		must.NoError(t, err)
		_, err = protocol.ReadResponseFrame(conn, 1<<20)
		must.NoError(t, err)
	}
}

// pace is how often an honest client produces a record, so that it samples the whole run instead of
// only its start.
const pace = 5 * time.Millisecond

// honest synchronously produces up to n records within half a minute and reads them back. It returns the median and
// 99th percentile latency.
func honest(t *testing.T, b *testBroker, topic string, n int) (p50, p99 time.Duration) {
	t.Helper()
	ctx := within(t, 5*time.Minute)
	client := b.client(t, kgo.DefaultProduceTopic(topic), kgo.ProducerLinger(0))
	var took []time.Duration
	next := time.NewTicker(pace)
	defer next.Stop()
	for i, since := 0, time.Now(); i < n && time.Since(since) < 30*time.Second; i++ {
		<-next.C
		begun := time.Now()
		must.NoError(t, client.ProduceSync(ctx, kgo.StringRecord(fmt.Sprint(i))).FirstErr())
		took = append(took, time.Since(begun))
	}
	n = len(took)
	consumer := b.client(t, kgo.ConsumeTopics(topic))
	for got := 0; got < n; {
		fetches := consumer.PollFetches(ctx)
		must.NoError(t, fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) {
			if string(r.Value) != fmt.Sprint(got) {
				t.Fatalf("got record %q, want %d", r.Value, got)
			}
			got++
		})
	}
	slices.Sort(took)
	return took[n/2], took[n*99/100]
}

var idleFlag = flag.Int("idle", 500, "idle connections of TestHostileClients")

// hostileEnv marks the hostile child process. It holds the target address and the number of idle connections.
const hostileEnv = "QUORATE_TEST_HOSTILE"

// wantedRatio is how much longer the p99 of a well-behaved producer may be alongside hostile clients. It is a goal that
// the test only reports: a busy machine must not fail it.
const wantedRatio = 2

// TestHostileClients checks that well-behaved clients are served and memory stays bounded under attack. The attackers
// run in another process so that their resource usage is not counted. Timings are logged, not asserted.
//
//test:long -idle=5000
func TestHostileClients(t *testing.T) {
	slow.Test(t)
	if _, err := exec.LookPath("chrt"); err != nil {
		t.Skip("SKIPPED, and so not tested: hostile clients (missing chrt, of util-linux)")
	}
	idle := *idleFlag
	var limit syscall.Rlimit
	must.NoError(t, syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit))
	if room := int(limit.Cur)/2 - 500; room < idle {
		t.Logf("only %d idle connections: RLIMIT_NOFILE is %d", room, limit.Cur)
		idle = max(room, 0)
	}
	b := startBroker(t, func(c *broker.Config) { c.Server.ReadTimeout = 2 * time.Second })
	_, err := kadm.NewClient(b.client(t)).CreateTopics(within(t, time.Minute), 1, 1, nil, "orders", "calm", "stormy")
	must.NoError(t, err)
	filler := bytes.Repeat([]byte("0123456789abcdef"), 32<<10)
	for range 40 { // for clients that fetch and do not read
		raw(t, b.addr, versioned(produce("orders", 0, 1, batch(string(filler))), 9))
	}
	const records = 3000
	calm50, calm99 := honest(t, b, "calm", records)

	runtime.GC()
	before := heap()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	endAttack := startAttack(t, b.addr, idle)
	runtime.GC()
	t.Logf("%d idle connections and the first attacks: %d MiB", idle, heap()-before)
	most := make(chan int, 1)
	go func() {
		largest := 0
		for ctx.Err() == nil {
			largest = max(largest, heap())
			select {
			case <-ctx.Done():
			case <-time.After(20 * time.Millisecond):
			}
		}
		most <- largest
	}()
	begun, cpuBefore := time.Now(), cpuTime(t)
	stormy50, stormy99 := honest(t, b, "stormy", records)
	took, cpu := time.Since(begun), cpuTime(t)-cpuBefore
	stop()
	endAttack()
	largest := <-most
	t.Logf("memory: %d MiB before, at most %d", before, largest)
	t.Logf("p50 and p99 of a produce: %v, %v without hostile clients; %v, %v with them; broker and honest client used %.1f CPUs", calm50, calm99, stormy50, stormy99, cpu.Seconds()/took.Seconds())
	verdict := "within"
	if stormy99 > wantedRatio*calm99 {
		verdict = "ABOVE"
	}
	t.Logf("p99 with hostile clients is %.1f times the baseline: %s the target of %d times", stormy99.Seconds()/calm99.Seconds(), verdict, wantedRatio)
	// The normal and the huge request budgets and the idle connections, doubled because the collector lets as much
	// garbage pile up as there is live heap and stack, plus the decoded requests.
	if bound := before + 2*(64+32+idle*20/1024) + 100; largest > bound {
		t.Errorf("%d MiB were in use, want at most %d", largest, bound)
	}
}

// cpuTime returns the CPU time used by this process.
func cpuTime(t *testing.T) time.Duration {
	t.Helper()
	var u syscall.Rusage
	must.NoError(t, syscall.Getrusage(syscall.RUSAGE_SELF, &u))
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// attackReady is how long the hostile process may take to make its bombs and idle
// connections: seconds of CPU with the race detector.
const attackReady = 8 * time.Minute

// startAttack starts the hostile process, and returns once its idle connections are open; the
// attacks continue until end.
func startAttack(t *testing.T, addr string, idle int) (end func()) {
	t.Helper()
	cmd := exec.Command(os.Args[0], "-test.run=^TestHostileProcess$", "-test.v", "-test.timeout=30m")
	cmd.Env = append(os.Environ(), fmt.Sprintf("%s=%s %d", hostileEnv, addr, idle))
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	in, err := cmd.StdinPipe()
	must.NoError(t, err)
	out, err := cmd.StdoutPipe()
	must.NoError(t, err)
	cmd.Stderr = cmd.Stdout
	must.NoError(t, cmd.Start())
	late := time.AfterFunc(attackReady, func() { _ = cmd.Process.Kill() })
	lines := bufio.NewScanner(out)
	ready := false
	for !ready && lines.Scan() {
		ready = lines.Text() == hostileReady
		if strings.Contains(lines.Text(), "hostile_test.go") {
			t.Log(lines.Text())
		}
	}
	if !late.Stop() {
		t.Fatalf("the hostile process was not ready within %v: %v", attackReady, cmd.Wait())
	}
	if !ready {
		t.Fatalf("the hostile process ended: %v", cmd.Wait())
	}
	// Real attackers use their own machines, so from now on this process gets only idle CPU time
	// (SCHED_IDLE).
	must.NoError(t, exec.Command("chrt", "-a", "-i", "-p", "0", strconv.Itoa(cmd.Process.Pid)).Run())
	return func() {
		must.NoError(t, in.Close())
		for lines.Scan() {
			if strings.Contains(lines.Text(), "hostile_test.go") {
				t.Log(strings.TrimSpace(lines.Text()))
			}
		}
		if err := cmd.Wait(); err != nil {
			t.Errorf("the hostile process: %v", err)
		}
	}
}

// hostileReady is the line that the hostile process prints once it is attacking.
const hostileReady = "the attack has begun"

// TestHostileProcess is the process that TestHostileClients starts.
func TestHostileProcess(t *testing.T) {
	var addr string
	var idle int
	if _, err := fmt.Sscan(os.Getenv(hostileEnv), &addr, &idle); err != nil {
		t.Skip("only started by TestHostileClients")
	}
	var dialer net.Dialer // the well-behaved clients have the same address
	const perAttack = 6
	idleConnections(t, addr, idle)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var wg sync.WaitGroup
	all := attacks(t)
	tries := make([]atomic.Int64, len(all))
	for i, a := range all {
		for range perAttack {
			wg.Go(func() {
				for ctx.Err() == nil {
					conn, err := dialer.DialContext(ctx, "tcp", addr)
					if err != nil {
						continue
					}
					tries[i].Add(1)
					closeConn := context.AfterFunc(ctx, func() { _ = conn.Close() })
					a.do(ctx, conn)
					closeConn()
					_ = conn.Close()
				}
			})
		}
	}
	for i := range tries { // wait until every attack has started, however little CPU this process gets
		for tries[i].Load() == 0 {
			time.Sleep(time.Millisecond)
		}
	}
	fmt.Fprintln(os.Stdout, "\n"+hostileReady)
	_, err := io.Copy(io.Discard, os.Stdin) // until the parent is done
	must.NoError(t, err)
	stop()
	wg.Wait()
	for i, a := range all {
		t.Logf("%s: %d connections", a.name, tries[i].Load())
	}
}
