package host

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensuspb"
	"github.com/quorate/quorate/consensus/internal/wire"
)

// describeAt calls the plugin whose socket is in dir, over a connection of its own.
func describeAt(t *testing.T, dir string, dial ...grpc.DialOption) error {
	t.Helper()
	sockets, _ := filepath.Glob(filepath.Join(dir, "plugin*"))
	if len(sockets) != 1 {
		t.Fatalf("sockets in %s: %v", dir, sockets)
	}
	conn, err := grpc.NewClient("unix:"+sockets[0], dial...)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_, err = consensuspb.NewConsensusClient(conn).Describe(t.Context(), &consensuspb.DescribeRequest{})
	return err
}

func TestAuthenticationByPID(t *testing.T) {
	t.Parallel()
	spec := specIn(t.TempDir())
	spec.AuthenticateByPID = true
	h := launch(t, spec)
	sockets, term := h.first.proc.sockets, leader(t, h, 0).Term
	if err := describeAt(t, sockets, wire.PeerProcess{PID: h.first.proc.PID}.DialOptions()...); err != nil {
		t.Errorf("the host's own process: %v", err)
	}
	wrong := wire.PeerProcess{PID: os.Getpid, Refused: func() { h.spec.pidRefused.Store(true) }}
	if err := describeAt(t, sockets, wrong.DialOptions()...); err == nil {
		t.Error("the host talked to another process than the one it expected")
	}
	propose(t, h, term, 1, orderCrash)
	if r := propose(t, h, leader(t, h, term).Term, 1, "a"); r.Outcome != consensus.Committed {
		t.Errorf("after the restart: %+v", r)
	}
	if err := describeAt(t, sockets, grpc.WithTransportCredentials(insecure.NewCredentials())); err == nil {
		t.Error("the plugin was restarted without TLS after a failed check")
	}
}

func TestPluginRefusesAnotherProcessThanItsHost(t *testing.T) {
	t.Parallel()
	spec, err := specIn(t.TempDir()).complete()
	if err != nil {
		t.Fatal(err)
	}
	dir, err := prepareRunDir(spec.RunDir)
	if err != nil {
		t.Fatal(err)
	}
	defer removeSockets(dir)
	program, err := spec.program(dir, discard())
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), program.Path, program.Args[1:]...)
	cmd.Env = append(Greeting(dir), wire.HostPIDKey+"="+strconv.Itoa(os.Getppid()), "QUORATE_PLUGIN_HOST_FD=")
	handshake, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cmd.Wait() })
	if _, err := handshake.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	if err := describeAt(t, dir, grpc.WithTransportCredentials(insecure.NewCredentials())); err == nil {
		t.Error("the plugin answered")
	}
}
