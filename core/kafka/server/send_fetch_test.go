package server

import (
	"bytes"
	"errors"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/test/must"
)

// counted wraps records to count their releases and inject read errors.
type counted struct {
	protocol.Bytes
	failAt   int // position at which reads start to fail; 0: never
	released *atomic.Int32
}

func (c counted) ReadAt(p []byte, at int64) (int, error) {
	if c.failAt > 0 && at+int64(len(p)) > int64(c.failAt) {
		return 0, errors.New("disk on fire")
	}
	return c.Bytes.ReadAt(p, at)
}

func (c counted) Release() { c.released.Add(1) }

func fetchOf(partitions int) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	topic := kmsg.NewFetchRequestTopic()
	topic.Topic = "orders"
	for i := range partitions {
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition = int32(i)
		topic.Partitions = append(topic.Partitions, p)
	}
	req.Topics = append(req.Topics, topic)
	return req
}

// TestFetchIsSent compares what arrives with the records, with and without memory for
// the chunks.
func TestFetchIsSent(t *testing.T) {
	t.Parallel()
	for _, memory := range []int64{64 << 20, 4 << 10} {
		h := start(t, func(c *Config) { c.RequestMemory = memory })
		var released atomic.Int32
		var want [][]byte
		for i, size := range []int{0, 1, 70 << 10, 300, 64 << 10, 1 << 20} {
			records := bytes.Repeat([]byte{byte('a' + i), 'x', byte(size)}, size/3+1)[:size]
			want = append(want, records)
			h.handler.records[int32(i)] = func() protocol.Records { return counted{Bytes: records, released: &released} }
		}
		c := h.dial(t, "clients")
		c.send(request(5, fetchOf(len(want)), 12))
		frame, err := protocol.ReadResponseFrame(c, 4<<20)
		if err != nil {
			t.Fatal(err)
		}
		req := kmsg.NewPtrFetchRequest()
		req.Version = 12
		resp, err := protocol.ParseResponse(frame, req)
		if err != nil {
			t.Fatal(err)
		}
		for i, p := range resp.(*kmsg.FetchResponse).Topics[0].Partitions {
			if !bytes.Equal(p.RecordBatches, want[i]) {
				t.Errorf("partition %d: %d bytes, want %d", i, len(p.RecordBatches), len(want[i]))
			}
		}
		must.Eventually(t, "all records released", func() bool { return int(released.Load()) == len(want) })
		wantAllMemory(t, h.memory[Client])
	}
}

// A read error after the response's length was sent must end the connection.
func TestFetchThatCannotBeRead(t *testing.T) {
	t.Parallel()
	h := start(t, nil)
	var released atomic.Int32
	for i := range int32(2) {
		h.handler.records[i] = func() protocol.Records {
			return counted{Bytes: make([]byte, 200<<10), failAt: 100 << 10, released: &released}
		}
	}
	c := h.dial(t, "clients")
	c.send(request(5, fetchOf(2), 12))
	got, err := io.ReadAll(c)
	if err != nil || len(got) == 0 || len(got) > 110<<10 {
		t.Errorf("got %d bytes, %v", len(got), err)
	}
	must.Eventually(t, "all records released", func() bool { return released.Load() == 2 })
	wantAllMemory(t, h.memory[Client])
}

// Responses that are never sent are released too.
func TestUnsentFetchIsReleased(t *testing.T) {
	t.Parallel()
	h := start(t, nil)
	var released atomic.Int32
	h.handler.records[0] = func() protocol.Records { return counted{Bytes: make([]byte, 10), released: &released} }
	h.handler.fail[1] = errors.New("the first answer fails")
	hold := make(chan struct{})
	h.handler.hold[1] = hold
	c := h.dial(t, "clients")
	c.send(request(1, &kmsg.MetadataRequest{}, 9), request(2, fetchOf(1), 12), request(3, fetchOf(1), 12))
	must.Eventually(t, "all begun", func() bool { return h.handler.begunCount() == 3 })
	close(hold)
	c.wantClosed()
	must.Eventually(t, "both released", func() bool { return released.Load() == 2 })
}

// inTemp holds records at an offset in a real file.
type inTemp struct {
	counted
	file *os.File
	at   int64
	size int
}

func (r inTemp) Size() int { return r.size }

func (r inTemp) ReadAt(p []byte, at int64) (int, error) { return r.file.ReadAt(p, r.at+at) }

func (r inTemp) File() (syscall.Conn, int64, bool) { return r.file, r.at, true }

// tempFile returns a file with the given content.
func tempFile(t testing.TB, content []byte) *os.File {
	t.Helper()
	f, err := os.Create(t.TempDir() + "/records")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = f.Close() }) // a test may have closed it
	if _, err := f.Write(content); err != nil {
		t.Fatal(err)
	}
	return f
}

// noise returns bytes without repeating patterns.
func noise(n int) []byte {
	b := make([]byte, n)
	random := rand.New(rand.NewPCG(8, 15))
	for i := range b {
		b[i] = byte(random.Uint32())
	}
	return b
}

// Many connections read the same file at once, in sizes around the sendfile threshold.
func TestFilesAreSent(t *testing.T) {
	t.Parallel()
	t.Run("client", func(t *testing.T) { filesAreSent(t, "clients", sendSizes[Client].minSendfile) })
	t.Run("cluster", func(t *testing.T) { filesAreSent(t, "cluster", sendSizes[Cluster].minSendfile) })
}

func filesAreSent(t *testing.T, listener string, minSendfile int) {
	content := noise(9 << 20)
	file := tempFile(t, content)
	var released atomic.Int32
	sizes := []int{1, minSendfile - 1, minSendfile - 1, minSendfile - 1, minSendfile, 100 << 10, 8 << 20, 0, 77}
	h := start(t, nil)
	for i, size := range sizes {
		h.handler.records[int32(i)] = func() protocol.Records {
			return inTemp{released: &released, file: file, at: int64(100 * i), size: size}
		}
	}
	const readers = 4
	var wg sync.WaitGroup
	for range readers {
		c := h.dial(t, listener)
		wg.Go(func() {
			if _, err := c.Write(request(5, fetchOf(len(sizes)), 12)); err != nil {
				t.Error(err)
				return
			}
			frame, err := protocol.ReadResponseFrame(c, 16<<20)
			if err != nil {
				t.Error(err)
				return
			}
			req := kmsg.NewPtrFetchRequest()
			req.Version = 12
			resp, err := protocol.ParseResponse(frame, req)
			if err != nil {
				t.Error(err)
				return
			}
			for i, p := range resp.(*kmsg.FetchResponse).Topics[0].Partitions {
				if !bytes.Equal(p.RecordBatches, content[100*i:100*i+sizes[i]]) {
					t.Errorf("partition %d: records differ: got %d bytes, want %d", i, len(p.RecordBatches), sizes[i])
				}
			}
		})
	}
	wg.Wait()
	must.Eventually(t, "all released", func() bool { return int(released.Load()) == readers*len(sizes) })
}

// watchedFile counts the requests for its file, each of which would flush a log's write buffer.
type watchedFile struct {
	inTemp
	requests *atomic.Int32
}

func (r watchedFile) File() (syscall.Conn, int64, bool) {
	r.requests.Add(1)
	return r.inTemp.File()
}

func TestOnlyLargeRangesAreSentFromTheirFile(t *testing.T) {
	t.Parallel()
	file := tempFile(t, noise(256<<10))
	for _, tt := range []struct {
		listener string
		size     int
		want     int32
	}{{"clients", 32<<10 - 1, 0}, {"clients", 32 << 10, 1}, {"cluster", 256<<10 - 1, 0}, {"cluster", 256 << 10, 1}} {
		h := start(t, nil)
		var released, requests atomic.Int32
		h.handler.records[0] = func() protocol.Records {
			return watchedFile{inTemp{released: &released, file: file, size: tt.size}, &requests}
		}
		c := h.dial(t, tt.listener)
		c.send(request(5, fetchOf(1), 12))
		if _, err := protocol.ReadResponseFrame(c, 1<<20); err != nil || requests.Load() != tt.want {
			t.Errorf("%d bytes on listener %s: %d requests for the file, want %d; error %v", tt.size, tt.listener, requests.Load(), tt.want, err)
		}
	}
}

// A file that is shorter than announced, or already closed, ends the connection.
func TestShortFileClosesConnection(t *testing.T) {
	t.Parallel()
	for name, spoil := range map[string]func(*os.File) error{
		"truncated": func(f *os.File) error { return f.Truncate(50 << 10) },
		"closed":    func(f *os.File) error { return f.Close() },
	} {
		t.Run(name, func(t *testing.T) {
			h := start(t, nil)
			file := tempFile(t, noise(100<<10))
			var released atomic.Int32
			h.handler.records[0] = func() protocol.Records {
				return inTemp{released: &released, file: file, size: 100 << 10}
			}
			if err := spoil(file); err != nil {
				t.Fatal(err)
			}
			c := h.dial(t, "clients")
			c.send(request(5, fetchOf(1), 12))
			got, err := io.ReadAll(c)
			if err != nil || len(got) > 51<<10 {
				t.Errorf("got %d bytes, %v", len(got), err)
			}
			must.Eventually(t, "released", func() bool { return released.Load() == 1 })
		})
	}
}

// Consumers that do not read hold no memory while their socket buffers are full.
//
//test:omit race:gate
func TestSlowConsumerUsesLittleMemory(t *testing.T) {
	t.Parallel()
	h := start(t, func(c *Config) { c.RequestMemory = 16 << 20 })
	file := tempFile(t, noise(8<<20))
	var released atomic.Int32
	h.handler.records[0] = func() protocol.Records {
		return inTemp{released: &released, file: file, size: 8 << 20}
	}
	for range 20 {
		h.dial(t, "clients").send(request(5, fetchOf(1), 12))
	}
	honest := h.dial(t, "clients")
	honest.send(request(1, produceOf(1<<20), 9))
	if id, _ := honest.answer(); id != 1 {
		t.Errorf("got answer %d, want 1", id)
	}
	m := h.memory[Client]
	must.Eventually(t, "memory for others", func() bool {
		if !m.records.TryAcquire(m.recordsMax) {
			return false
		}
		m.records.Release(m.recordsMax)
		return true
	})
}

// BenchmarkFetchSend sends 8 MiB of a file with sendfile, through the connection's buffer, and
// through a newly allocated buffer.
func BenchmarkFetchSend(b *testing.B) {
	const size = 8 << 20
	file := tempFile(b, noise(size))
	s, err := New(DefaultConfig(), newFakeHandler(), slog.New(slog.DiscardHandler), nil)
	if err != nil {
		b.Fatal(err)
	}
	bound, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	defer func() { _ = bound.Close() }()
	go func() {
		socket, err := net.Dial("tcp", bound.Addr().String())
		if err != nil {
			return
		}
		for p := make([]byte, 1<<20); err == nil; {
			_, err = socket.Read(p)
		}
	}()
	socket, err := bound.Accept()
	if err != nil {
		b.Fatal(err)
	}
	defer closeSocket(socket)
	var released atomic.Int32
	inKernel := inTemp{released: &released, file: file, size: size}
	for _, way := range []struct {
		name    string
		records func() protocol.Records
	}{
		{"sendfile", func() protocol.Records { return inKernel }},
		{"buffer", func() protocol.Records { return struct{ protocol.Records }{inKernel} }},
		{"fresh", func() protocol.Records {
			p := make([]byte, size)
			if _, err := file.ReadAt(p, 0); err != nil {
				b.Fatal(err)
			}
			return protocol.Bytes(p)
		}},
	} {
		b.Run(way.name, func(b *testing.B) {
			c := newConn(&listener{server: s, cfg: ListenerConfig{Name: "clients"}}, socket, netip.AddrPort{})
			b.SetBytes(size)
			b.ReportAllocs()
			var before, after unix.Rusage
			_ = unix.Getrusage(unix.RUSAGE_SELF, &before)
			for b.Loop() {
				part := protocol.NewFetchedPartition(0, 0)
				part.Records = way.records()
				resp := &protocol.FetchResponse{Version: 12, Topics: []protocol.FetchedTopic{{Partitions: []protocol.FetchedPartition{part}}}}
				if _, err := c.sendFetch(&exchange{}, resp); err != nil {
					b.Fatal(err)
				}
			}
			_ = unix.Getrusage(unix.RUSAGE_SELF, &after)
			cpu := float64(after.Utime.Nano()+after.Stime.Nano()-before.Utime.Nano()-before.Stime.Nano()) / 1e9
			b.ReportMetric(cpu/(float64(b.N)*size/1e9), "cpu-s/GB")
		})
	}
}
