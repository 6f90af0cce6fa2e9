package wire

import (
	"bytes"
	"context"
	"net"
	"slices"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/test/bufconn"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

// echo connects to a server that answers every call with its request, and reports the content type in a header.
func echo(t *testing.T, server []grpc.ServerOption, dial []grpc.DialOption) *grpc.ClientConn {
	t.Helper()
	s := grpc.NewServer(append(server, grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error {
		var m wrapperspb.BytesValue
		if err := stream.RecvMsg(&m); err != nil {
			return err
		}
		if err := stream.SetHeader(metadata.MD{"received": metadata.ValueFromIncomingContext(stream.Context(), "content-type")}); err != nil {
			return err
		}
		return stream.SendMsg(&m)
	}))...)
	listener, served := bufconn.Listen(1<<20), make(chan error, 1)
	go func() { served <- s.Serve(listener) }()
	conn, err := grpc.NewClient("passthrough:echo", append(dial, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return listener.DialContext(ctx) }))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = conn.Close()
		s.Stop()
		<-served
	})
	return conn
}

// The other end may be any gRPC implementation. Sizes repeat, so that buffers are reused with an earlier message in them.
// The answers are compared at the end, to detect aliased buffers.
func TestTunedEndsSpeakPlainGRPC(t *testing.T) {
	for name, conn := range map[string]*grpc.ClientConn{
		"both":        echo(t, append(ServerOptions(), ServerCodec()), DialOptions()),
		"host only":   echo(t, nil, DialOptions()),
		"plugin only": echo(t, append(ServerOptions(), ServerCodec()), nil),
	} {
		var sent, received []*wrapperspb.BytesValue
		for i, size := range slices.Repeat([]int{3 << 20, 1 << 20, 1<<16 - 4, 40_000, 1 << 14, 1022, 1021, 1, 0}, 3) {
			request, answer := wrapperspb.Bytes(bytes.Repeat([]byte{byte(i + 1)}, size)), new(wrapperspb.BytesValue)
			var header metadata.MD
			if err := conn.Invoke(t.Context(), "/test.Echo/Echo", request, answer, grpc.Header(&header)); err != nil {
				t.Fatalf("%s, %d bytes: %v", name, size, err)
			}
			if got := header["received"]; !slices.Equal(got, []string{"application/grpc"}) {
				t.Fatalf("%s: content type %q, want application/grpc", name, got)
			}
			sent, received = append(sent, request), append(received, answer)
		}
		for i := range sent {
			if !proto.Equal(sent[i], received[i]) {
				t.Errorf("%s: message %d, of %d bytes, came back changed", name, i, len(sent[i].GetValue()))
			}
		}
	}
}

func TestBuffersFit(t *testing.T) {
	var p buffers
	p.Put(new(make([]byte, 1500))) // not from the pool, and too small for the class of 2048
	p.Put(new([]byte))
	for _, length := range []int{0, 1, 2048, 1025, 1024, 33 << 10, 1<<20 + 1} {
		b := p.Get(length)
		if len(*b) != length || cap(*b) > 2*max(length, 1) {
			t.Errorf("Get(%d): length %d, capacity %d", length, len(*b), cap(*b))
		}
		p.Put(b)
	}
}
