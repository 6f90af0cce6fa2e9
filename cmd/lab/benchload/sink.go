package benchload

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
)

// sinkVersions lists the requests and versions that a sink accepts: enough for clients to create topics and produce.
var sinkVersions = map[int16][2]int16{
	int16(kmsg.Produce):        {3, 12},
	int16(kmsg.ListOffsets):    {1, 6},
	int16(kmsg.Metadata):       {0, 12},
	int16(kmsg.ApiVersions):    {0, 3},
	int16(kmsg.CreateTopics):   {2, 7},
	int16(kmsg.InitProducerID): {0, 4},
	// Clients create large topics in several steps.
	int16(kmsg.CreatePartitions): {0, 3},
}

// maxSinkRequestBytes bounds a request.
const maxSinkRequestBytes = 100 << 20

// Sink is a broker that acknowledges and discards records, to measure the limits of the client, the
// protocol and the network. It reads every request in full but inspects only its structure. Unless
// Cluster is set, it is the only node, with id 1, and leads every partition of every topic.
type Sink struct {
	// Store, if set before Run, receives the batches of each partition before they are acknowledged.
	Store func(batches []byte) error
	// Send, if set before Run, takes over writing the responses. It must keep their order, and copy any
	// response that it retains.
	Send func(conn net.Conn, response []byte)

	// Cluster lists the sinks that clients are told about, and may be replaced before Run. Partition i is
	// led by Cluster[i % len(Cluster)].
	Cluster []netip.AddrPort
	// Partitions, if set before Run, is the partition count of every topic that was not created on this sink.
	// The sinks of a cluster do not share their topics.
	Partitions int32

	listener net.Listener

	mu     sync.Mutex
	topics map[string]int32      // partition counts
	conns  map[net.Conn]struct{} // nil once the sink is closed
}

// NewSink listens on an address.
func NewSink(addr string) (*Sink, error) {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, err
	}
	self, err := netip.ParseAddrPort(l.Addr().String())
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return &Sink{Cluster: []netip.AddrPort{self}, listener: l, topics: map[string]int32{}, conns: map[net.Conn]struct{}{}}, nil
}

// Addr returns the address that the sink listens on.
func (s *Sink) Addr() string { return s.listener.Addr().String() }

// Run serves until ctx ends.
func (s *Sink) Run(ctx context.Context) error {
	stop := context.AfterFunc(ctx, s.close)
	defer stop()
	var wg sync.WaitGroup
	defer wg.Wait()
	defer s.close()
	for {
		conn, err := s.listener.Accept()
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return fmt.Errorf("accept: %w", err)
		}
		if !s.keep(conn) {
			conn.Close()
			return nil
		}
		wg.Go(func() {
			defer s.drop(conn)
			_ = s.serve(conn) // on an error, the client sees the connection close
		})
	}
}

func (s *Sink) keep(conn net.Conn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.conns == nil {
		return false
	}
	s.conns[conn] = struct{}{}
	return true
}

func (s *Sink) drop(conn net.Conn) {
	conn.Close()
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, conn)
}

func (s *Sink) close() {
	_ = s.listener.Close() // wakes Accept
	s.mu.Lock()
	defer s.mu.Unlock()
	for conn := range s.conns {
		conn.Close()
	}
	s.conns = nil
}

// serve answers one connection's requests, in order.
func (s *Sink) serve(conn net.Conn) error {
	in := bufio.NewReaderSize(conn, 64<<10)
	var frame, out []byte
	for {
		var head [4]byte
		if _, err := io.ReadFull(in, head[:]); err != nil {
			return err
		}
		size := int(binary.BigEndian.Uint32(head[:]))
		if size > maxSinkRequestBytes {
			return fmt.Errorf("request of %d bytes is too large", size)
		}
		if cap(frame) < size {
			frame = make([]byte, size)
		}
		if _, err := io.ReadFull(in, frame[:size]); err != nil {
			return err
		}
		resp, h, err := s.answer(frame[:size])
		if err != nil {
			return err
		}
		if resp == nil {
			continue // acks=0
		}
		out = protocol.AppendResponse(out[:0], h, resp)
		if s.Send != nil {
			s.Send(conn, out)
		} else if _, err := conn.Write(out); err != nil {
			return err
		}
	}
}

// answer returns nil if the client expects no response.
func (s *Sink) answer(frame []byte) (kmsg.Response, protocol.RequestHeader, error) {
	h, body, err := protocol.ParseHeader(frame)
	if err != nil {
		return nil, h, err
	}
	versions, ok := sinkVersions[h.Key]
	if supported := ok && h.Version >= versions[0] && h.Version <= versions[1]; !supported {
		if h.Key == protocol.KeyAPIVersions { // answered as version 0, with an error (KIP-511)
			resp := apiVersions()
			resp.ErrorCode = kerr.UnsupportedVersion.Code
			return resp, h, nil
		}
		return nil, h, fmt.Errorf("%s v%d is not served", kmsg.NameForKey(h.Key), h.Version)
	}
	req := kmsg.RequestForKey(h.Key)
	req.SetVersion(h.Version)
	if err := req.ReadFrom(body); err != nil {
		return nil, h, fmt.Errorf("%s v%d: %w", kmsg.NameForKey(h.Key), h.Version, err)
	}
	resp := s.respond(req)
	if resp != nil {
		resp.SetVersion(h.Version)
	}
	return resp, h, nil
}

func (s *Sink) respond(req kmsg.Request) kmsg.Response {
	switch req := req.(type) {
	case *kmsg.ProduceRequest:
		return s.produce(req)
	case *kmsg.ListOffsetsRequest:
		return listOffsets(req)
	case *kmsg.MetadataRequest:
		return s.metadata(req)
	case *kmsg.CreateTopicsRequest:
		return s.createTopics(req)
	case *kmsg.CreatePartitionsRequest:
		return s.createPartitions(req)
	case *kmsg.InitProducerIDRequest:
		resp := kmsg.NewPtrInitProducerIDResponse()
		resp.ProducerID = 1
		return resp
	default:
		return apiVersions()
	}
}

func apiVersions() *kmsg.ApiVersionsResponse {
	resp := kmsg.NewPtrApiVersionsResponse()
	for key, versions := range sinkVersions {
		k := kmsg.NewApiVersionsResponseApiKey()
		k.ApiKey, k.MinVersion, k.MaxVersion = key, versions[0], versions[1]
		resp.ApiKeys = append(resp.ApiKeys, k)
	}
	return resp
}

// produce acknowledges a request without tracking offsets.
func (s *Sink) produce(req *kmsg.ProduceRequest) kmsg.Response {
	if req.Acks == 0 {
		return nil
	}
	resp := kmsg.NewPtrProduceResponse()
	resp.Topics = make([]kmsg.ProduceResponseTopic, len(req.Topics))
	for i, t := range req.Topics {
		resp.Topics[i].Topic = t.Topic
		resp.Topics[i].Partitions = make([]kmsg.ProduceResponseTopicPartition, len(t.Partitions))
		for j, p := range t.Partitions {
			out := &resp.Topics[i].Partitions[j]
			out.Default()
			out.Partition = p.Partition
			if s.Store != nil && s.Store(p.Records) != nil {
				out.ErrorCode = kerr.UnknownServerError.Code
			}
		}
	}
	return resp
}
