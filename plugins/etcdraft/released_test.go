package etcdraft

import (
	"encoding/hex"
	"encoding/json"
	"io"
	"net"
	"testing"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/logstore"
	"github.com/quorate/quorate/consensus/sdk/seglog"
	"github.com/quorate/quorate/test/must"
)

// These are the bytes that replicas of the first release exchange. Rolling upgrades depend on them; changing them
// requires a new peerProtocol and a full cluster stop.
func TestReleasedPeerProtocol(t *testing.T) {
	t.Parallel()
	const (
		hello  = "5152465402000101010000000000000002000000000000006303613a30"                     // from replica 1 to 2 of cluster "c"
		frame  = "1f000000008cd62801000000000000000803100218012003280330043a07100318052201784004" // an append of group 1 in term 3
		answer = "51524654020001000200000000000000"
	)
	b := newBackend(func(code int) { t.Errorf("exit with %d", code) }, seglog.OS())
	if err := b.Start(t.Context(), consensus.StartConfig{
		ClusterID: "c", ReplicaID: 2, DataDir: t.TempDir(), Peer: consensus.PeerEndpoint{Listen: "127.0.0.1:0"},
		Options: json.RawMessage(smallSegments), Timing: patientTiming,
	}); err != nil {
		t.Fatal(err)
	}
	defer b.Stop(t.Context())
	g, err := b.OpenGroup(t.Context(), consensus.GroupSpec{ID: 1, Mode: consensus.OpenJoin})
	if err != nil {
		t.Fatal(err)
	}
	conn, err := net.Dial("tcp", b.BoundPeerAddress())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	sent, _ := hex.DecodeString(hello + frame)
	conn.Write(sent)
	got := make([]byte, len(answer)/2)
	if _, err := io.ReadFull(conn, got); err != nil || hex.EncodeToString(got) != answer {
		t.Fatalf("got the answer %x, %v; want %s", got, err, answer)
	}
	must.Eventually(t, "the append to take effect", func() bool { l, _ := g.Leadership(); return l.Term == 3 && l.Leader == 1 })
}

func TestReleasedSnapshotMetadata(t *testing.T) {
	const stored = `{"config":{"index":0,"voters":[1],"members":null}}`
	mark, err := firstMark(config{Voters: []uint64{1}})
	if err != nil || string(mark.Data) != stored {
		t.Fatalf("got the mark %+v, %v; want %s", mark, err, stored)
	}
	head, err := json.Marshal(snapshotHead{[]byte("m"), logstore.Meta{Config: []byte("{}"), Format: "f", Size: 2, SHA256: []byte("s")}})
	if want := `{"message":"bQ==","meta":{"config":{},"format":"f","size":2,"sha256":"cw=="}}`; err != nil || string(head) != want {
		t.Errorf("got the header %s, %v; want %s", head, err, want)
	}
}
