package host

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strconv"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/go-plugin"
	"github.com/hashicorp/go-plugin/runner"
	"google.golang.org/grpc"

	"github.com/quorate/quorate/consensus/internal/wire"
)

// serverName is the name in the certificates of hosts and plugins.
const serverName = "localhost"

// connection is go-plugin's client of a process. It is attached to a process that runs already, because go-plugin's
// own start waits without a limit for pipes that a helper may hold.
type connection struct {
	conn     *grpc.ClientConn
	plugin   *plugin.Client
	released chan struct{}
	// go-plugin leads a plugin's os.Stdout and os.Stderr to a gRPC stream, which ends in these. The SDK undoes that at
	// the first call, but its earlier releases do not.
	relayedStdout, relayedStderr *printed
}

func (p *process) connect(spec Spec, h handshake, extra []grpc.DialOption) error {
	dial := append(wire.DialOptions(), grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, h.address.Network(), h.address.String())
		if err == nil {
			pid, _ := wire.PeerPID(conn) // 0 if the system does not tell
			p.Serving(pid)
		}
		return conn, err
	}))
	var secure *tls.Config
	if p.identity == nil {
		dial = append(dial, wire.PeerProcess{PID: p.PID, Refused: func() { spec.pidRefused.Store(true) }}.DialOptions()...)
	} else {
		secure = p.identity.clientConfig(h.roots)
	}
	p.released = make(chan struct{})
	p.relayedStdout, p.relayedStderr = p.stderr.stdout(), p.stderr.relayed()
	p.plugin = plugin.NewClient(&plugin.ClientConfig{
		Reattach: &plugin.ReattachConfig{
			Protocol: plugin.ProtocolGRPC, Addr: h.address,
			ReattachFunc: func() (runner.AttachedRunner, error) { return attached{p}, nil },
		},
		TLSConfig:       secure,
		GRPCDialOptions: append(dial, extra...),
		Logger:          hclog.NewNullLogger(),
		SyncStdout:      p.relayedStdout,
		SyncStderr:      p.relayedStderr,
	})
	client, err := p.plugin.Client()
	if err != nil {
		return err
	}
	rpc, ok := client.(*plugin.GRPCClient)
	if !ok {
		return fmt.Errorf("go-plugin returned a %T", client)
	}
	p.conn = rpc.Conn
	return nil
}

// disconnect closes the connection to a process that has ended.
func (c *connection) disconnect() {
	if c.plugin != nil {
		close(c.released)
		c.plugin.Kill()
		_, _ = c.relayedStdout.Close(), c.relayedStderr.Close() // they only log
	}
}

// attached is a process as go-plugin sees it.
type attached struct{ p *process }

var errNoBroker = errors.New("the contract has no connections besides the first")

// Wait implements runner.AttachedRunner. If it returned during connect, go-plugin would leak the connection.
func (a attached) Wait(context.Context) error {
	<-a.p.released
	return nil
}

// Kill implements runner.AttachedRunner.
func (a attached) Kill(context.Context) error {
	a.p.Kill()
	return nil
}

// ID implements runner.AttachedRunner.
func (a attached) ID() string { return strconv.Itoa(a.p.PID()) }

// PluginToHost implements runner.AttachedRunner.
func (attached) PluginToHost(_, _ string) (string, string, error) { return "", "", errNoBroker }

// HostToPlugin implements runner.AttachedRunner.
func (attached) HostToPlugin(_, _ string) (string, string, error) { return "", "", errNoBroker }
