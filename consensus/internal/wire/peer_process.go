package wire

import (
	"context"
	"fmt"
	"net"

	"google.golang.org/grpc/credentials"
)

// HostPIDKey names the variable through which a host asks a built-in plugin to accept connections only from the
// process with this id. Such a host sends no certificate.
const HostPIDKey = "QUORATE_PLUGIN_HOST_PID"

// PeerProcess authenticates a Unix socket's other end by its process id, which the kernel vouches for. It encrypts
// nothing: a process that can read such a socket can also read the memory at its ends.
type PeerProcess struct {
	// PID returns the only process to talk to.
	PID func() int
	// Refused, if set, is called when a connection fails the check.
	Refused func()
}

var _ credentials.TransportCredentials = PeerProcess{}

type peerProcessInfo struct{ credentials.CommonAuthInfo }

func (peerProcessInfo) AuthType() string { return "peer-process" }

// ServerHandshake implements credentials.TransportCredentials.
func (p PeerProcess) ServerHandshake(conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	pid, err := PeerPID(conn)
	if err == nil && (pid <= 0 || pid != p.PID()) {
		err = fmt.Errorf("it is process %d, not %d", pid, p.PID())
	}
	if err != nil {
		if p.Refused != nil {
			p.Refused()
		}
		return nil, nil, fmt.Errorf("identify the other end of the plugin's socket: %w", err)
	}
	return conn, peerProcessInfo{credentials.CommonAuthInfo{SecurityLevel: credentials.PrivacyAndIntegrity}}, nil
}

// ClientHandshake implements credentials.TransportCredentials.
func (p PeerProcess) ClientHandshake(_ context.Context, _ string, conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return p.ServerHandshake(conn)
}

// Info implements credentials.TransportCredentials.
func (PeerProcess) Info() credentials.ProtocolInfo {
	return credentials.ProtocolInfo{SecurityProtocol: peerProcessInfo{}.AuthType()}
}

// Clone implements credentials.TransportCredentials.
func (p PeerProcess) Clone() credentials.TransportCredentials { return p }

// OverrideServerName implements credentials.TransportCredentials. There is no name.
func (PeerProcess) OverrideServerName(string) error { return nil }
