package host

import (
	"bytes"
	"net"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensuspb"
	"github.com/quorate/quorate/test/must"
)

func TestStalledSnapshotsEnd(t *testing.T) {
	t.Parallel()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must.NoError(t, err)
	mute := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error {
		<-stream.Context().Done()
		return nil
	}))
	go mute.Serve(listener)
	defer mute.Stop()
	conn, err := grpc.NewClient("passthrough:"+listener.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()), limitSnapshots(50*time.Millisecond))
	must.NoError(t, err)
	defer conn.Close()

	s := &session{rpc: consensuspb.NewConsensusClient(conn)}
	for _, size := range []int{1, 32 << 20} { // the larger one fills the connection's window
		err := s.saveSnapshot(t.Context(), consensus.Metadata, consensus.SnapshotMeta{Index: 1}, bytes.NewReader(make([]byte, size)))
		wantText(t, err, "did not answer SaveSnapshot")
	}
	_, _, err = s.snapshot(t.Context(), consensus.Metadata)
	wantText(t, err, "did not answer FetchSnapshot")
}
