//go:build !linux

package wire

import (
	"errors"
	"net"
)

// HasPeerProcess reports whether PeerProcess works on this operating system.
const HasPeerProcess = false

// PeerPID returns the id of the process at the other end of a Unix socket.
func PeerPID(net.Conn) (int, error) { return 0, errors.ErrUnsupported }
