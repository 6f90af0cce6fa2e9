package node

import "github.com/quorate/quorate/consensus/host"

// SocketDir creates a temporary directory for a plugin's socket, which the caller must remove.
func SocketDir(prefix string) (string, error) { return host.SocketDir(prefix) }
